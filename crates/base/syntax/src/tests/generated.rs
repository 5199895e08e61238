//! Properties of generated contents, whose keys are known without parsing them.

use crate::Format::{self, Json, Properties, Toml, Xml, Yaml};
use proptest::{
    collection::btree_map,
    prelude::*,
    sample::{Index, select},
};
use std::collections::{BTreeMap, BTreeSet};

/// Values by dotted path.
type Model = BTreeMap<String, String>;

fn model() -> impl Strategy<Value = Model> {
    btree_map("([ab]\\.){0,2}(x|y|pwd)", "[v价]{1,2}", 1..8)
}

/// The lines of a content. Each value has a comment if the format allows it.
fn lines(format: Format, model: &Model, indent: &str, path: &str) -> Vec<String> {
    let below = model.keys().filter_map(|key| key.strip_prefix(path)?.split('.').next());
    let names: BTreeSet<&str> = below.collect();
    let mut all = Vec::new();
    for name in names.iter().rev() {
        let key = format!("{path}{name}");
        let comma = if Some(name) == names.first() { "" } else { "," };
        let inner = || {
            lines(format, model, indent, &format!("{key}."))
                .join("\n")
                .replace('\n', &format!("\n{indent}"))
        };
        all.push(match (format, model.get(&key)) {
            (Yaml, Some(value)) => format!("# {key}\n{name}: {value}"),
            (Yaml, None) => format!("{name}:\n{indent}{}", inner()),
            (Json, Some(value)) => format!("\"{name}\": \"{value}\"{comma}"),
            (Json, None) => format!("\"{name}\": {{\n{indent}{}\n}}{comma}", inner()),
            (Toml, Some(value)) => format!("{name} = '{value}' # {key}"),
            (Toml, None) => format!("[{key}]\n{}", inner()),
            (Xml, Some(value)) => format!("<{name}>{value}</{name}>"),
            (Xml, None) => format!("<{name}>\n{indent}{}\n</{name}>", inner()),
            (Properties, Some(value)) => format!("# {key}\n{key}={value}"),
            (Properties, None) => inner(),
        });
    }
    all
}

fn write(format: Format, model: &Model, indent: &str) -> String {
    let text = lines(format, model, indent, "").join("\n");
    match format {
        Json => format!("{{\n{text}\n}}"),
        Xml => format!("<root>\n{text}\n</root>"),
        _ => text + "\n",
    }
}

fn name(key: &str) -> String {
    key.trim_start_matches("root.").to_owned()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_choice_of_plain_keys_is_promoted(old in model(), new in model(), chosen in model()) {
        let mut expected = old.clone();
        expected.retain(|key, _| !chosen.contains_key(key));
        expected.extend(new.clone().into_iter().filter(|(key, _)| chosen.contains_key(key)));
        for format in [Yaml, Json, Toml, Xml, Properties] {
            let texts = [write(format, &old, "    ").replace('\n', "\r\n"), write(format, &new, " ")];
            let [target, source] = texts.each_ref().map(|it| format.keys(it).expect("valid"));
            let keys = target.changes(&source).into_iter().map(|change| change.key);
            let keys = keys.filter(|key| chosen.contains_key(&name(key))).collect();
            let text = target.promote(&source, &keys);
            prop_assert!(text.is_ok(), "{texts:?}: {text:?}");
            let text = text?;
            let result = format.keys(&text)?;
            let found = result.entries().iter().map(|it| (name(&it.key), it.value.clone()));
            prop_assert_eq!(&found.collect::<Model>(), &expected);
            prop_assert!(!text.replace("\r\n", "").contains(['\r', '\n']), "{text:?}");
            for comment in expected.keys().map(|key| format!("# {key}\r")) {
                prop_assert!(text.contains(&comment) || !texts[0].contains(&comment), "{text:?}");
            }
        }
    }

    #[test]
    fn documents_are_promoted_as_one_set_of_keys(
        old in [model(), model()],
        new in [model(), model(), model()],
        mut chosen in model(),
    ) {
        // A key that both sides have must repeat equally often.
        chosen.retain(|key, _| {
            let count = |side: &[Model]| side.iter().filter(|it| it.contains_key(key)).count();
            count(&old) == 0 || count(&new) == 0 || count(&old) == count(&new)
        });
        let kept = old.iter().flatten().filter(|(key, _)| !chosen.contains_key(*key));
        let taken = new.iter().flatten().filter(|(key, _)| chosen.contains_key(*key));
        let expected: BTreeMap<_, _> = kept.chain(taken).collect();
        let document = |model| "---\n".to_owned() + &write(Yaml, model, " ");
        let texts: [String; 2] = [&old[..], &new[..]].map(|it| it.iter().map(document).collect());
        let [target, source] = texts.each_ref().map(|it| Yaml.keys(it).expect("valid"));
        let text = target.promote(&source, &chosen.keys().map(String::as_str).collect())?;
        let result = Yaml.keys(&text)?;
        let found = result.entries().iter().filter(|it| it.overridden_by.is_none());
        prop_assert_eq!(found.map(|it| (&it.key, &it.value)).collect::<BTreeMap<_, _>>(), expected);
    }

    #[test]
    fn exactly_the_secret_values_are_masked(model in model()) {
        let secrets = model.iter().rev().filter(|(key, _)| key.ends_with("pwd"));
        let secrets: Vec<&str> = secrets.map(|(_, value)| &**value).collect();
        for format in [Yaml, Json, Toml, Xml, Properties] {
            let text = write(format, &model, " ");
            let keys = format.keys(&text)?;
            let masked = keys.secrets().iter().map(|it| text[it.clone()].trim_matches(['"', '\'']));
            prop_assert_eq!(&masked.collect::<Vec<_>>(), &secrets);
        }
    }

    #[test]
    fn promotion_of_damaged_contents_never_panics(
        format in select(&[Yaml, Json, Toml, Xml, Properties]),
        models in [model(), model()],
        at in any::<Index>(),
        damage in r#"[-é \n\r\u{85}\u{feff}:=,.#|&\\"\[\]{}]{1,3}"#,
    ) {
        let [mut damaged, intact] = models.map(|model| write(format, &model, " "));
        let offsets: Vec<usize> = damaged.char_indices().map(|(offset, _)| offset).collect();
        damaged.insert_str(*at.get(&offsets), &damage);
        let Ok(damaged) = format.keys(&damaged) else { return Ok(()) };
        let intact = format.keys(&intact)?;
        let keys = damaged.changes(&intact).iter().map(|it| it.key).step_by(2).collect();
        let _ = damaged.promote(&intact, &keys);
        let _ = intact.promote(&damaged, &keys);
    }
}

//! The settings file, and suggestions for unknown keys.

use crate::{
    Flags, SettingsError, limit_table,
    row::{Row, SECTIONS},
    table::ROWS,
};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, IntoDeserializer, Visitor};
use std::{collections::BTreeMap, fmt, path::Path, sync::LazyLock};

/// Valid keys by section. The keys at the top include the names of the sections.
static KEYS: LazyLock<BTreeMap<&str, Vec<&str>>> = LazyLock::new(|| {
    let sections = SECTIONS.map(|section| ("", section));
    let limits = limit_table::keys().map(|key| ("limits", key));
    let mut keys = BTreeMap::<_, Vec<_>>::new();
    for (section, key) in ROWS.iter().map(Row::key).chain(sections).chain(limits) {
        keys.entry(section).or_default().push(key);
    }
    keys
});

/// Reads a settings file into the settings that `flags` lacks.
///
/// # Errors
/// If it cannot be read, or contains an invalid value or an unknown key.
pub(super) fn fill(flags: &mut Flags, path: &Path) -> Result<(), SettingsError> {
    let failed = |problem: String, suggestion: String| SettingsError::File {
        path: path.to_owned(),
        problem,
        suggestion,
    };
    let text = files::read_to_string(path).map_err(|e| failed(e.to_string(), String::new()))?;
    if let Some(line) = text.lines().find(|line| is_of_nacos(line)) {
        // The error names only the key, because the value can be a secret.
        let key = line.split(['=', ':', ' ']).find(|part| !part.is_empty()).unwrap_or_default();
        let problem = format!("`{key}` is a setting of Nacos\n");
        return Err(failed(
            problem,
            "rename the file: its name must end with `.properties`".into(),
        ));
    }
    let read = |file| Section { name: "", flags }.deserialize(file);
    toml::Deserializer::parse(&text).and_then(read).map_err(|error| {
        let suggestion = unknown_key(error.message()).and_then(suggest).unwrap_or_default();
        failed(error.to_string(), suggestion)
    })
}

/// Whether the line looks like a setting from a Nacos `application.properties` file.
fn is_of_nacos(line: &str) -> bool {
    let prefixes = ["nacos.", "spring.", "server.", "management.", "db.", "naming."];
    prefixes.iter().any(|prefix| line.trim_start().starts_with(prefix))
}

/// Reads a section, or the whole file if `name` is empty.
struct Section<'a> {
    name: &'static str,
    flags: &'a mut Flags,
}

impl<'de> DeserializeSeed<'de> for Section<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<(), D::Error> {
        source.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Section<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the section [{}]", self.name)
    }

    fn visit_map<A: de::MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key_seed(KeyOf(self.name))? {
            match ROWS.iter().find(|row| row.key() == (self.name, key)) {
                Some(row) => self.flags.fill(row, &mut map)?,
                None if self.name == "limits" => self.flags.limits.fill(key, map.next_value()?),
                None if key == "webhooks" => self.flags.webhooks = map.next_value()?,
                None => map.next_value_seed(Section { name: key, flags: self.flags })?,
            }
        }
        Ok(())
    }
}

/// Reads a key of this section. An unknown key fails here, so that the error has its line and
/// column.
struct KeyOf(&'static str);

impl<'de> DeserializeSeed<'de> for KeyOf {
    type Value = &'static str;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<&'static str, D::Error> {
        let (key, known) = (String::deserialize(source)?, &KEYS[self.0]);
        let found = known.iter().copied().find(|known| *known == key);
        found.ok_or_else(|| match self.0 {
            // The message begins like that of serde, because `unknown_key` extracts the key from
            // it.
            "limits" => de::Error::custom(format!(
                "unknown field `{key}`: docs/reference/limits.md lists all limits"
            )),
            _ => de::Error::unknown_field(&key, known),
        })
    }
}

/// Value of a setting. Where an enum is expected, other types are read as text, so the error for
/// `auth = true` lists the valid names.
pub(super) struct FileValue<T>(pub(super) T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for FileValue<T> {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        T::deserialize(EnumsAsText(source)).map(Self)
    }
}

struct EnumsAsText<D>(D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for EnumsAsText<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &str,
        _variants: &[&str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let text = match toml::Value::deserialize(self.0)? {
            toml::Value::String(text) => text,
            other => other.to_string(),
        };
        visitor.visit_enum(text.into_deserializer())
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

/// Extracts the unknown key from an error message of serde.
fn unknown_key(message: &str) -> Option<&str> {
    message.strip_prefix("unknown field `")?.split('`').next()
}

/// Advice for an unknown or misplaced key: names the right section, or the most similar key.
fn suggest(key: &str) -> Option<String> {
    let keys = KEYS.iter().flat_map(|(section, keys)| keys.iter().map(move |key| (*section, *key)));
    let score = |known: &str| strsim::jaro_winkler(key, known);
    let (section, best) = keys.max_by(|(_, a), (_, b)| score(a).total_cmp(&score(b)))?;
    match (section, best) {
        ("", best) if best == key => {
            Some(format!("`{key}` belongs to no section: move it above the first line with `[`"))
        }
        (section, best) if best == key => {
            Some(format!("`{key}` belongs to another section: move it below `[{section}]`"))
        }
        (_, best) if score(best) > 0.7 => Some(format!("did you mean `{best}`?")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> Result<Flags, String> {
        fill_from(Flags::default(), text)
    }

    fn fill_from(mut flags: Flags, text: &str) -> Result<Flags, String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), text).expect("written");
        fill(&mut flags, file.path()).map(|()| flags).map_err(|error| error.to_string())
    }

    #[test]
    fn flags_override_the_file() {
        let flags = Flags { cache_stores: Some(2), ..Flags::default() };
        let filled = fill_from(flags.clone(), "expect = 5\n[cache]\nstores = 3").expect("valid");
        assert_eq!((filled.cache_stores, filled.expect), (Some(2), Some(5)));
        let limits = fill_from(file("[limits]\ncalls = 7").expect("valid"), "[limits]\ncalls = 9");
        let limits = limit_table::resolve(&limits.expect("valid").limits).expect("valid");
        assert_eq!(limits.calls_max, 7);
        assert!(fill_from(flags, "[cache]\nstores = 'x'").is_err(), "the file is still checked");
    }

    #[test]
    fn unknown_key_is_reported_with_line_and_suggestion() {
        let error = file("data = \"d\"\n[listen]\napo = \"x\"\n").expect_err("unknown key");
        assert!(error.contains("line 3"), "{error}");
        assert!(error.ends_with("did you mean `api`?"), "{error}");
    }

    #[test]
    fn unknown_limit_is_reported_with_line_and_suggestion() {
        let error = file("[limits]\ncalls = 7\nconfig_contents = \"1MiB\"\n").expect_err("unknown");
        assert!(error.contains("line 3"), "{error}");
        assert!(
            error.contains("`config_contents`: docs/reference/limits.md lists all limits"),
            "{error}"
        );
        assert!(error.ends_with("did you mean `config_content`?"), "{error}");
    }

    #[test]
    fn boolean_instead_of_word_is_answered_with_the_words() {
        for (line, word) in [("auth = true", "`on`"), ("[log]\nlevel = 3", "`info`")] {
            let error = file(line).expect_err("no word");
            assert!(error.contains("expected one of") && error.contains(word), "{error}");
        }
    }

    #[test]
    fn properties_of_nacos_in_other_file_are_recognized() {
        let error = file("# a\nnacos.core.auth.enabled=true\n").expect_err("no TOML");
        assert!(error.contains("must end with `.properties`"), "{error}");
    }

    /// In TOML, a key that is appended to the file lands in the last section, so this mistake is
    /// easy to make.
    #[test]
    fn key_in_wrong_section_is_reported_with_right_one() {
        let error = file("[tls]\ncert = \"c\"\nauth = \"warn\"\n").expect_err("unknown key");
        assert!(error.ends_with("move it above the first line with `[`"), "{error}");
        let error = file("plaintext = \"refuse\"\n").expect_err("unknown key");
        assert!(error.ends_with("move it below `[tls]`"), "{error}");
    }
}

//! Compares this crate's keys with those that Java reads. `tests/loaders/run` provides the input.

use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    process::ExitCode,
};
use syntax::{Format, Keys};

/// Maximum share of the files that Java loads and this crate rejects.
const STRICTER_PERCENT_MAX: usize = 8;

fn main() -> ExitCode {
    let [mut equal, mut invalid, mut stricter, mut wrong] = [0; 4];
    for line in std::io::stdin().lines() {
        let case: Value = serde_json::from_str(&line.expect("a line")).expect("JSON");
        let format = case["type"].as_str().and_then(Format::of_type).expect("a format");
        let text = case["text"].as_str().expect("a text");
        let difference = match (format.keys(text), case["error"].as_str()) {
            (Ok(keys), None) if format == Format::Yaml => compare_yaml(&keys, &case),
            (Ok(keys), None) => compare_properties(&keys, text, &case),
            (Ok(keys), Some(error)) if is_about_tagged_mapping(&keys, error) => continue,
            // Within a list, Spring fails on a key that is no string. Other applications do not.
            (Ok(_), Some(error)) if error.contains("cast to class java.lang.String") => continue,
            (Ok(_), Some(error)) => Some(format!("Java rejects it: {error:?}")),
            (Err(_), Some(_)) => {
                invalid += 1;
                continue;
            }
            // A document that is one scalar is valid, but has no keys.
            (Err(_), None) if format.check(text).is_ok() => continue,
            (Err(_), None) => {
                stricter += 1;
                continue;
            }
        };
        if let Some(difference) = difference {
            println!("{format} {text:?}\n  {difference}");
            wrong += 1;
        } else {
            equal += 1;
        }
    }
    println!("{equal} equal, {invalid} invalid, {stricter} rejected only by Trine, {wrong} wrong");
    let passed = wrong == 0 && stricter * 100 < equal * STRICTER_PERCENT_MAX;
    if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Such tags are accepted on purpose, for ShardingSphere.
fn is_about_tagged_mapping(keys: &Keys<'_>, error: &str) -> bool {
    let tag = error.lines().next().and_then(|line| line.split_once("constructor for the tag "));
    tag.is_some_and(|(_, tag)| {
        let segment = format!("[{}]", tag.replace("tag:yaml.org,2002:", "!!"));
        keys.entries().iter().any(|entry| entry.key.contains(&segment))
    })
}

/// Java's documents are written as JSON, which is YAML without any of its ambiguities.
fn compare_yaml(keys: &Keys<'_>, case: &Value) -> Option<String> {
    let documents = case["documents"].as_array().expect("documents");
    let text: String = documents.iter().map(|document| format!("--- {document}\n")).collect();
    let escape =
        |c| if syntax::is_invisible(c) { format!("\\U{:08x}", u32::from(c)) } else { c.into() };
    let text: String = text.chars().map(escape).collect();
    let expected = match Format::Yaml.keys(&text) {
        Ok(expected) => expected,
        Err(error) => return Some(format!("Java reads {text:?}: {error}")),
    };
    // JSON has no name for a key that is a collection, and Java has dropped the types.
    let has_names = !text.contains("(collection)");
    let pairs = |keys: &Keys<'_>| -> BTreeSet<_> {
        let untyped = |value: &str| value.replace("!!str ", "").replace('"', "");
        keys.entries()
            .iter()
            .map(|it| (has_names.then(|| it.key.clone()), untyped(&it.value)))
            .collect()
    };
    difference(&pairs(keys), &pairs(&expected))
}

/// Compares with `java.util.Properties`, and then with Spring's own loader.
fn compare_properties(keys: &Keys<'_>, text: &str, case: &Value) -> Option<String> {
    let names = syntax::properties::parse(text).map(|property| property.key);
    let found: Value = names.zip(keys.entries()).map(|(name, it)| (name, &*it.value)).collect();
    if found != case["properties"] {
        return Some(format!("Trine reads {found}, Java {}", case["properties"]));
    }
    // Spring reads bytes as Latin-1. It trims a key, and ignores a blank one.
    let ascii = |text: &str| text.replace(|c: char| !c.is_ascii(), "");
    let mut documents = BTreeSet::new();
    let mut values = BTreeMap::new();
    for (property, entry) in syntax::properties::parse(text).zip(keys.entries()) {
        // Spring splits such a value at its commas. Trine shows it as it is written.
        if property.key.ends_with("[]") {
            return None;
        }
        let key = property.key.trim_matches(|c| c <= ' ');
        if !key.is_empty() {
            documents.insert(property.document);
            values.insert((documents.len(), key.to_owned()), ascii(&entry.value));
        }
    }
    let ours =
        values.into_iter().map(|((number, key), value)| (number, ascii(&key), value)).collect();
    let mut spring = BTreeSet::new();
    for (document, number) in case["documents"].as_array().expect("documents").iter().zip(1..) {
        for (key, value) in document.as_object().expect("properties") {
            spring.insert((number, ascii(key), ascii(value.as_str().expect("a string"))));
        }
    }
    difference(&ours, &spring)
}

fn difference<T: Ord + std::fmt::Debug>(ours: &BTreeSet<T>, java: &BTreeSet<T>) -> Option<String> {
    let only_ours: Vec<_> = ours.difference(java).collect();
    let only_java: Vec<_> = java.difference(ours).collect();
    (ours != java).then(|| format!("Trine reads {only_ours:?}, Java {only_java:?}"))
}

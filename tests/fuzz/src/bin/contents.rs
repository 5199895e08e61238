//! Contents of configs in all formats: checks, keys, and a promotion across a null character.
#![no_main]
#![forbid(unsafe_code)]

use std::ops::Range;
use syntax::{
    Format::{self, Json, Properties, Toml, Xml, Yaml},
    Keys,
};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let text = String::from_utf8_lossy(data);
    let (target, source) = text.split_once('\0').unwrap_or(("", &text));
    for format in [Yaml, Json, Toml, Xml, Properties] {
        let _ = format.check(&text);
        if let Some((target, source)) = read(format, target).zip(read(format, source)) {
            for step in [1, 2] {
                let keys = target.changes(&source).into_iter().map(|change| change.key);
                let _ = target.promote(&source, &keys.step_by(step).collect());
            }
        }
    }
});

fn read(format: Format, text: &str) -> Option<Keys<'_>> {
    let keys = format.keys(text).ok()?;
    assert_parts(text, keys.secrets());
    for entry in keys.entries() {
        assert_eq!(keys.get(&entry.key), Some(entry), "keys are unique");
        assert!(text.get(entry.span.clone()).is_some());
        assert_parts(&entry.value, &entry.secrets);
    }
    Some(keys)
}

fn assert_parts(text: &str, parts: &[Range<usize>]) {
    assert!(parts.iter().all(|part| text.get(part.clone()).is_some()));
    assert!(parts.is_sorted_by(|first, second| first.end <= second.start));
}

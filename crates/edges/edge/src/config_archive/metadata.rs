//! Metadata file of an archive: `.metadata.yml`, or `.meta.yml` in older archives.
//!
//! `.metadata.yml` is a list of flat maps of strings. Anchors, aliases and nesting are refused, so
//! a small file cannot expand to a large one.

use archive::ARCHIVE_FILES_MAX;
use config::Entry;
use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, Span};
use std::{cell::Cell, collections::BTreeMap, sync::Arc};

/// Name of the metadata file. Older archives contain `OLD_METADATA` instead.
pub(crate) const METADATA: &str = ".metadata.yml";
pub(crate) const OLD_METADATA: &str = ".meta.yml";

/// Maximum number of characters that the parser may read for one event. Within brackets, it buffers
/// all tokens, which take far more memory than their text.
const EVENT_CHARS_MAX: usize = 256 << 10;
/// Maximum number of fields of one config. Exports have up to seven.
const FIELDS_MAX: usize = 32;

/// Metadata of one config.
#[derive(Debug)]
pub(crate) struct ConfigDescription {
    pub(crate) line: usize,
    fields: BTreeMap<String, String>,
}

impl ConfigDescription {
    /// Value of a field, by Nacos's name for it. Empty if it is missing or null.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }
}

/// A mistake in a metadata file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub(crate) struct Mistake {
    line: usize,
    reason: String,
}

impl Mistake {
    pub(crate) fn new(line: usize, reason: impl Into<String>) -> Self {
        Self { line, reason: reason.into() }
    }
}

/// Encodes the metadata file. It contains the key of each encrypted config, without which the
/// content would be lost. Nacos does not write this field and ignores it.
pub(crate) fn write(entries: &[Arc<Entry>]) -> String {
    let mut text = String::from("metadata:\n");
    for entry in entries {
        let (key, details) = (&entry.key, &entry.details);
        let lines = [
            ("appName", &details.app_name),
            ("configTags", &details.tags),
            ("dataId", &key.data_id),
            ("desc", &details.description),
            ("encryptedDataKey", &details.encrypted_data_key),
            ("group", &key.group),
            ("type", &details.content_type),
        ];
        let fields = lines.into_iter().filter(|(_, value)| !value.is_empty());
        for (number, (name, value)) in fields.enumerate() {
            text.push_str(if number == 0 { "- " } else { "  " });
            text.extend([name, ": "]);
            push_quoted(&mut text, value);
            text.push('\n');
        }
    }
    text
}

/// Encodes a string as JSON. This is also valid YAML, after escaping some control characters that
/// JSON allows.
fn push_quoted(text: &mut String, value: &str) {
    let json = serde_json::to_string(value).expect("a string is valid JSON");
    for c in json.chars() {
        match c {
            '\u{7f}'..='\u{9f}'
            | '\u{2028}'
            | '\u{2029}'
            | '\u{feff}'
            | '\u{fffe}'
            | '\u{ffff}' => {
                text.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            c => text.push(c),
        }
    }
}

/// Parses the metadata file.
pub(crate) fn read(text: &str) -> Result<Vec<ConfigDescription>, Mistake> {
    let chars_read = Cell::new(0);
    let input = text.chars().take_while(|_| {
        chars_read.set(chars_read.get() + 1);
        chars_read.get() <= EVENT_CHARS_MAX
    });
    Reader { parser: Parser::new_from_iter(input), chars_read: &chars_read, line: 1 }.document()
}

struct Reader<'a, P> {
    parser: P,
    /// Number of characters that the parser has read since its last event.
    chars_read: &'a Cell<usize>,
    /// Line of the last event.
    line: usize,
}

impl<'a, P: Iterator<Item = Result<(Event<'a>, Span), ScanError>>> Reader<'_, P> {
    fn document(&mut self) -> Result<Vec<ConfigDescription>, Mistake> {
        let has_heading = matches!(self.event()?, Event::MappingStart(..))
            && matches!(self.event()?, Event::Scalar(name, ..) if name == "metadata");
        if !has_heading {
            return Err(self.mistake("the file must begin with `metadata:`"));
        }
        let descriptions = match self.event()? {
            Event::SequenceStart(..) => self.list()?,
            Event::Scalar(text, style, ..) if is_null(&text, style) => Vec::new(),
            _ => return Err(self.mistake("`metadata` must be a list")),
        };
        if self.event()? != Event::MappingEnd || self.event()? != Event::StreamEnd {
            return Err(self.mistake("nothing may follow the list"));
        }
        Ok(descriptions)
    }

    fn list(&mut self) -> Result<Vec<ConfigDescription>, Mistake> {
        let mut descriptions = Vec::new();
        loop {
            match self.event()? {
                Event::SequenceEnd => return Ok(descriptions),
                _ if descriptions.len() == ARCHIVE_FILES_MAX => {
                    return Err(self.mistake("the list has more items than an archive has files"));
                }
                Event::MappingStart(..) => descriptions.push(self.description()?),
                _ => return Err(self.mistake("an item must have fields, such as `dataId: NAME`")),
            }
        }
    }

    fn description(&mut self) -> Result<ConfigDescription, Mistake> {
        let mut description = ConfigDescription { line: self.line, fields: BTreeMap::new() };
        loop {
            let name = match self.event()? {
                Event::MappingEnd => return Ok(description),
                _ if description.fields.len() == FIELDS_MAX => {
                    return Err(self.mistake("the item has too many fields"));
                }
                Event::Scalar(name, ..) => name,
                _ => return Err(self.mistake("the name of a field must be a text")),
            };
            let value = match self.event()? {
                Event::Scalar(text, style, ..) if is_null(&text, style) => String::new(),
                Event::Scalar(text, ..) => text.into_owned(),
                _ => return Err(self.mistake(format!("`{name:.40}` must be a text"))),
            };
            if description.fields.insert(name.to_string(), value).is_some() {
                return Err(self.mistake(format!("the item has `{name:.40}` twice")));
            }
        }
    }

    /// Next event that begins or ends a value, or ends the text.
    fn event(&mut self) -> Result<Event<'a>, Mistake> {
        loop {
            let parsed = self.parser.next();
            // The parser has then seen only a part of the text, so its result means nothing.
            if self.chars_read.replace(0) > EVENT_CHARS_MAX {
                return Err(self.mistake("the next value is too long"));
            }
            let Some(parsed) = parsed else { return Ok(Event::StreamEnd) };
            let (event, span) = parsed.map_err(|it| Mistake::new(it.marker().line(), it.info()))?;
            self.line = span.start.line();
            match event {
                Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd => {}
                Event::Scalar(_, _, 0, None)
                | Event::SequenceStart(0, None)
                | Event::MappingStart(0, None)
                | Event::SequenceEnd
                | Event::MappingEnd
                | Event::StreamEnd => return Ok(event),
                _ => return Err(self.mistake("anchors, aliases and tags are not supported")),
            }
        }
    }

    fn mistake(&self, reason: impl Into<String>) -> Mistake {
        Mistake::new(self.line, reason)
    }
}

fn is_null(text: &str, style: ScalarStyle) -> bool {
    style == ScalarStyle::Plain && matches!(text, "" | "~" | "null" | "Null" | "NULL")
}

/// Parses the older format: lines such as `group.dataId.app=name`. Returns the values by the part
/// before the first `=`.
pub(crate) fn read_old(text: &str) -> Result<BTreeMap<String, String>, Mistake> {
    let mut values = BTreeMap::new();
    let lines = text.lines().flat_map(|line| line.split('\r')).map(str::trim);
    for (line, number) in lines.zip(1..).filter(|(line, _)| !line.is_empty()) {
        let pair = line.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
        let (name, value) = pair
            .filter(|(name, value)| !name.is_empty() && !value.is_empty())
            .ok_or_else(|| Mistake::new(number, "it must be GROUP.DATA_ID.app=NAME"))?;
        values.insert(name.to_owned(), value.to_owned());
    }
    Ok(values)
}

/// Encodes the older format, which only contains application names.
pub(crate) fn write_old(entries: &[Arc<Entry>]) -> String {
    let with_app = entries.iter().filter(|entry| !entry.details.app_name.is_empty());
    let line = |entry: &Arc<Entry>| {
        let name = old_name(&entry.key.group, &entry.key.data_id);
        format!("{name}={}\r\n", entry.details.app_name)
    };
    with_app.map(line).collect()
}

/// Key for the application name of a config in the older format. The last dot of the data id
/// becomes `~`.
pub(crate) fn old_name(group: &str, data_id: &str) -> String {
    let data_id = match data_id.rsplit_once('.') {
        Some((front, end)) => format!("{front}~{end}"),
        None => data_id.to_owned(),
    };
    format!("{group}.{data_id}.app")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    type Fields = BTreeMap<String, String>;

    fn description(pairs: &[(&str, &str)]) -> Fields {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn fields(text: &str) -> Vec<Fields> {
        read(text).unwrap().into_iter().map(|description| description.fields).collect()
    }

    /// Output of the YAML library that Nacos uses: sorted names, no indent before the dash, long
    /// texts folded.
    #[test]
    fn metadata_written_by_nacos_is_parsed() {
        let text = "metadata:\n- appName: app\n  configTags: a,b\n  dataId: fx.yaml\n  desc: 'it''s: a\n    long text'\n  \
            group: DEFAULT_GROUP\n  type: yaml\n- dataId: \"q\\\"\\n\\u503c\\\n    \\ x\"\n  desc: a plain one\n    that goes on\n  \
            group: G\n  appName: null\n  type: ''\n- dataId: n\n  desc: 'a\n\n    b'\n  group: 12\n  type: text\n";
        let expected = [
            description(&[
                ("appName", "app"),
                ("configTags", "a,b"),
                ("dataId", "fx.yaml"),
                ("desc", "it's: a long text"),
                ("group", "DEFAULT_GROUP"),
                ("type", "yaml"),
            ]),
            description(&[
                ("dataId", "q\"\n值 x"),
                ("desc", "a plain one that goes on"),
                ("group", "G"),
                ("appName", ""),
                ("type", ""),
            ]),
            description(&[("dataId", "n"), ("desc", "a\nb"), ("group", "12"), ("type", "text")]),
        ];
        assert_eq!(fields(text), expected);
        assert_eq!(fields(&text.replace('\n', "\r\n")), expected);
    }

    #[test]
    fn every_yaml_notation_gives_the_same_fields() {
        for text in [
            "metadata:\n- dataId: a\n  desc: |-\n    one\n    two\n",
            "metadata:\r\n- dataId: a\r\n  desc: |-\r\n    one\r\n    two",
            "metadata:\n- dataId: a\n  desc: >-\n    one\n\n    two\n",
            "# Export\n---\nmetadata:\n\n  - dataId: a # the first\n    desc: \"one\\ntwo\"\n...\n",
            r#"{"metadata": [{"dataId": "a", "desc": "one\ntwo"}]}"#,
        ] {
            assert_eq!(fields(text), [description(&[("dataId", "a"), ("desc", "one\ntwo")])]);
        }
        for text in ["metadata:\n", "metadata: []\n"] {
            assert_eq!(fields(text), []);
        }
    }

    #[test]
    fn mistake_is_named_with_its_line() {
        for (items, expected) in [
            ("- dataId: &a x\n", "line 2: anchors, aliases and tags are not supported"),
            ("- !!java.net.URL [x]\n", "line 2: anchors, aliases and tags are not supported"),
            ("- dataId: a\n  desc: [a]\n", "line 3: `desc` must be a text"),
            ("- dataId:\n    deeper: x\n", "line 3: `dataId` must be a text"),
            ("- dataId: a\n  dataId: b\n", "line 3: the item has `dataId` twice"),
            ("- a\n", "line 2: an item must have fields, such as `dataId: NAME`"),
            ("  dataId: a\n", "line 2: `metadata` must be a list"),
            ("- dataId: a\nmetadata:\n- dataId: b\n", "line 3: nothing may follow the list"),
            ("- dataId: a\n---\nmetadata:\n- dataId: b\n", "line 4: nothing may follow the list"),
            (
                "- dataId: a\n  desc: a: b\n",
                "line 3: mapping values are not allowed in this context",
            ),
        ] {
            let mistake = read(&format!("metadata:\n{items}")).unwrap_err();
            assert_eq!(mistake.to_string(), expected, "{items}");
        }
        for text in ["", "metadata", "other:\n- dataId: a\n"] {
            assert_eq!(read(text).unwrap_err().reason, "the file must begin with `metadata:`");
        }
    }

    #[test]
    fn metadata_that_needs_much_memory_is_refused() {
        let many_fields: String = (0..=FIELDS_MAX).map(|it| format!("  f{it}: x\n")).collect();
        for (items, reason) in [
            (format!("- [{}", "a,".repeat(EVENT_CHARS_MAX)), "the next value is too long"),
            (format!("- desc: {}", "a".repeat(2 * EVENT_CHARS_MAX)), "the next value is too long"),
            (format!("-\n{many_fields}"), "the item has too many fields"),
            ("- {}\n".repeat(ARCHIVE_FILES_MAX + 1), "the list has more items"),
            (format!("- {}", "[".repeat(100_000)), "recursion limit exceeded"),
            ("- a: &a x\n  b: [*a, *a]".to_owned(), "anchors"),
        ] {
            let mistake = read(&format!("metadata:\n{items}")).unwrap_err();
            assert!(mistake.reason.starts_with(reason), "{reason}: {mistake}");
        }
    }

    #[test]
    fn old_metadata_contains_application_names() {
        let read = read_old("G.fx~yaml.app=shop\r\nG.plain.app=other\n").unwrap();
        assert_eq!(read[&old_name("G", "fx.yaml")], "shop");
        assert_eq!(read[&old_name("G", "plain")], "other");
        assert_eq!(old_name("G", "a.b.yaml"), "G.a.b~yaml.app");
        for text in ["x", "x=", "=x"] {
            assert_eq!(read_old(&format!("a=b\r\n{text}")).unwrap_err().line, 2, "{text}");
        }
        assert_eq!(read_old("a=b=c").unwrap()["a"], "b=c");
        assert_eq!(read_old("").unwrap().len(), 0);
    }

    proptest! {
        #[test]
        fn written_metadata_is_parsed_unchanged(texts in proptest::collection::vec((any::<String>(), any::<String>()), 0..4)) {
            let entry = |(number, (app, description)): (usize, &(String, String))| {
                let details = config::Details {
                    app_name: app.as_str().into(),
                    description: description.as_str().into(),
                    content_type: "yaml".into(),
                    ..config::Details::default()
                };
                let key = config::ConfigKey {
                    namespace: "public".into(),
                    group: "G".into(),
                    data_id: number.to_string().into(),
                };
                let zero = base::Revision(0);
                let none = Arc::from("");
                Arc::new(Entry {
                    key, content: Arc::clone(&none), md5: none, details, revision: zero, created: zero,
                    created_ms: 0, modified_ms: 0, author: config::Author::default(),
                })
            };
            let entries: Vec<Arc<Entry>> = texts.iter().enumerate().map(entry).collect();
            let read = read(&write(&entries)).expect("our own format");
            prop_assert_eq!(read.len(), entries.len());
            for (description, entry) in read.iter().zip(&entries) {
                prop_assert_eq!(description.get("appName"), &*entry.details.app_name);
                prop_assert_eq!(description.get("desc"), &*entry.details.description);
                prop_assert_eq!(description.get("dataId"), &*entry.key.data_id);
            }
        }

        #[test]
        fn random_metadata_never_panics(text in any::<String>(), lines in "(metadata:\n)?([ -]{0,3}[a-z]{0,2}:? ?['\"\\\\a-z|>{\\[#\t值]{0,4}\n){0,8}") {
            let _ = read(&text);
            let _ = read(&lines);
            let _ = read_old(&text);
        }
    }
}

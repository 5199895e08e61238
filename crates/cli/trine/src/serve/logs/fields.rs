//! The fields of an event or a span. Each value is encoded as JSON once, and then only copied.

use serde::Serialize;
use std::fmt::Debug;
use tracing::field::{Field, Visit};
use tracing_subscriber::field::RecordFields;

/// Room for the fields of a typical audit line.
const USUAL_BYTES: usize = 512;
const USUAL_COUNT: usize = 16;

pub(super) struct Fields {
    message: String,
    /// One line `name=value` for each other field. JSON escapes the line breaks of a value.
    lines: Vec<u8>,
}

impl Fields {
    pub(super) fn of(source: &impl RecordFields) -> Self {
        let mut fields = Self { message: String::new(), lines: Vec::with_capacity(USUAL_BYTES) };
        source.record(&mut fields);
        fields
    }

    pub(super) fn message(&self) -> &str {
        &self.message
    }

    /// The names in order, with their values as JSON. Of equal names, the one added first wins.
    pub(super) fn sorted(&self) -> Vec<(&str, &str)> {
        let lines = str::from_utf8(&self.lines).expect("names and JSON are UTF-8");
        let mut fields: Vec<(&str, &str)> = Vec::with_capacity(USUAL_COUNT);
        fields.extend(lines.split_terminator('\n').filter_map(|line| line.split_once('=')));
        fields.sort_by_key(|(name, _)| *name);
        fields.dedup_by_key(|(name, _)| *name);
        fields
    }

    /// The text in which a span keeps its fields.
    pub(super) fn to_stored(&self) -> String {
        self.sorted().into_iter().flat_map(|(name, value)| [name, "=", value, "\n"]).collect()
    }

    /// Adds the result of [`Self::to_stored`].
    pub(super) fn add_stored(&mut self, stored: &str) {
        self.lines.extend_from_slice(stored.as_bytes());
    }

    fn add(&mut self, field: &Field, value: impl Serialize) {
        self.lines.extend_from_slice(field.name().as_bytes());
        self.lines.push(b'=');
        serde_json::to_writer(&mut self.lines, &value).expect("a scalar is valid JSON");
        self.lines.push(b'\n');
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "message" {
            value.clone_into(&mut self.message);
        } else if value.is_ascii() {
            self.add(field, value);
        } else {
            let json = serde_json::to_string(value).expect("any text is valid JSON");
            let line = format!("{}={}\n", field.name(), cli::escape_json_controls(&json));
            self.lines.extend_from_slice(line.as_bytes());
        }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field, value);
    }
}

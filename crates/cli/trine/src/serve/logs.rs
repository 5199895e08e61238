//! Writes the log to standard error, one line per event, as JSON or as readable text. Control
//! characters are escaped, because logged names and ids can come from clients.

use super::systemd::priority_prefix;
use serde_json::{Map, Value};
use server::{LineKind, LogFormat, LogLevel, LogQueue};
use std::{
    fmt::{self, Debug, Write},
    io::IsTerminal,
    sync::{Arc, LazyLock},
    time::Duration,
};
use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
    level_filters::LevelFilter,
    span::Record,
};
use tracing_subscriber::{
    field::RecordFields,
    filter::Targets,
    fmt::{
        FmtContext, FormatEvent, FormatFields, FormattedFields,
        format::Writer,
        time::{FormatTime, SystemTime},
        writer::MakeWriterExt,
    },
    layer::SubscriberExt,
    registry::LookupSpan,
    reload,
    util::SubscriberInitExt,
};

/// Targets that log at the configured level. Libraries log only warnings and errors, because their
/// lower levels may contain data of clients.
const OURS: [&str; 3] = ["trine", "server", "host"];

/// Longest wait for standard error at the end of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

static QUEUE: LazyLock<Arc<LogQueue>> = LazyLock::new(Arc::default);

/// Starts the thread that writes the lines. Until then, they wait.
pub(super) fn start_writer() -> std::io::Result<()> {
    QUEUE.start(std::io::stderr())
}

/// Waits for the lines that are not written yet. Returns false if standard error is blocked.
pub(super) fn flush() -> bool {
    QUEUE.drain(FLUSH_TIMEOUT)
}

/// Prints a message for people to standard error, at once and whatever the format of the log is.
pub(super) fn print(level: Level, message: &str) {
    for line in message.lines() {
        eprintln!("{}{line}", priority_prefix(level));
    }
}

/// Starts to log. Returns a function that changes the level.
pub(super) fn start(format: LogFormat, level: LogLevel) -> impl Fn(LogLevel) + Send + Sync {
    let json = match format {
        LogFormat::Json => true,
        LogFormat::Pretty => false,
        LogFormat::Auto => {
            super::IS_JSON.load(std::sync::atomic::Ordering::Relaxed)
                || !std::io::stderr().is_terminal()
        }
    };
    let (levels, handle) = reload::Layer::new(levels(level));
    let writer_of = |kind| move || QUEUE.writer(kind);
    let writer = writer_of(LineKind::Audit)
        .with_filter(|event| LineKind::of(event) == LineKind::Audit)
        .or_else(writer_of(LineKind::Other));
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        .fmt_fields(SpanFields)
        .event_format(LineFormat { json });
    tracing_subscriber::registry().with(lines).with(levels).init();
    move |level| {
        // The error is ignored, because it only means that the subscriber no longer exists.
        let _ = handle.reload(self::levels(level));
    }
}

fn levels(level: LogLevel) -> Targets {
    let level = match level {
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    };
    let others = level.min(LevelFilter::WARN);
    OURS.into_iter().fold(Targets::new().with_default(others), |levels, target| {
        levels.with_target(target, level)
    })
}

struct LineFormat {
    json: bool,
}

impl<S, N> FormatEvent<S, N> for LineFormat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut ts = String::new();
        SystemTime.format_time(&mut Writer::new(&mut ts))?;
        let mut fields = Fields::default();
        event.record(&mut fields);
        for span in context.event_scope().into_iter().flatten() {
            let extensions = span.extensions();
            fields.add_span(
                extensions
                    .get::<FormattedFields<N>>()
                    .map_or("", |span_fields| span_fields.as_str()),
            );
        }
        let (level, target) = (event.metadata().level(), event.metadata().target());
        let line = if self.json {
            fields.json(&ts, level, target)
        } else {
            fields.pretty(&ts, level, target)
        };
        writeln!(writer, "{}{line}", priority_prefix(*level))
    }
}

/// Stores the fields of a span as JSON, so that `LineFormat` can add them to each event in that
/// span.
struct SpanFields;

impl<'w> FormatFields<'w> for SpanFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'w>, fields: R) -> fmt::Result {
        let mut own = Fields::default();
        fields.record(&mut own);
        write!(writer, "{}", Value::Object(own.others))
    }

    /// Replaces the fields that are recorded again. The default would append a second JSON object.
    fn add_fields(
        &self,
        current: &'w mut FormattedFields<Self>,
        fields: &Record<'_>,
    ) -> fmt::Result {
        let mut own = Fields::default();
        fields.record(&mut own);
        own.add_span(&current.fields);
        current.fields = Value::Object(own.others).to_string();
        Ok(())
    }
}

#[derive(Default)]
struct Fields {
    message: String,
    others: Map<String, Value>,
}

impl Fields {
    /// Adds the fields of a surrounding span. Fields closer to the event take precedence.
    fn add_span(&mut self, span_fields: &str) {
        let Ok(span_fields) = serde_json::from_str::<Map<String, Value>>(span_fields) else {
            return;
        };
        for (name, value) in span_fields {
            self.others.entry(name).or_insert(value);
        }
    }

    fn json(self, ts: &str, level: &Level, target: &str) -> String {
        let text = |text: &str| Value::from(text).to_string();
        let mut line = format!(
            "{{\"ts\":{},\"level\":{},\"msg\":{},\"target\":{}",
            text(ts),
            text(&level.as_str().to_ascii_lowercase()),
            text(&self.message),
            text(target)
        );
        for (name, value) in self.others {
            line.push_str(&format!(",{}:{value}", text(&name)));
        }
        line.push('}');
        line
    }

    fn pretty(self, ts: &str, level: &Level, target: &str) -> String {
        let mut line = format!("{ts} {level:>5} {}", self.message.escape_debug());
        for (name, value) in self.others {
            // `value` needs no escaping here, because it prints as JSON, which quotes and escapes
            // strings.
            line.push_str(&format!(" {name}={value}"));
        }
        line.push_str(&format!("  ({target})"));
        line
    }

    fn insert(&mut self, field: &Field, value: Value) {
        match (field.name(), value) {
            ("message", Value::String(message)) => self.message = message,
            (name, value) => {
                self.others.insert(name.to_owned(), value);
            }
        }
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let mut text = String::new();
        write!(text, "{value:?}").expect("a string takes all text");
        self.insert(field, text.into());
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.insert(field, value.into());
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.insert(field, value.into());
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.insert(field, value.into());
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.insert(field, value.into());
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.insert(field, value.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    #[derive(Clone, Default)]
    struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

    impl std::io::Write for SharedBuffer {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().expect("whole").extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    fn lines(json: bool, log: impl FnOnce()) -> String {
        let buffer = SharedBuffer::default();
        let writer = buffer.clone();
        let layer = tracing_subscriber::fmt::layer()
            .with_writer(move || writer.clone())
            .fmt_fields(SpanFields)
            .event_format(LineFormat { json });
        tracing::subscriber::with_default(tracing_subscriber::registry().with(layer), log);
        let bytes = buffer.0.lock().expect("whole").clone();
        String::from_utf8(bytes).expect("UTF-8")
    }

    #[test]
    fn control_characters_in_log_fields_are_escaped() {
        let id = "a\x1b[2J\r\n{\"level\":\"error\"}";
        for json in [true, false] {
            let text = lines(json, || {
                tracing::warn!(id, by_display = %id, by_debug = ?id, size_b = 7, "look {id}");
            });
            let has_control_characters = text.trim_end_matches('\n').chars().any(char::is_control);
            assert!(!has_control_characters && text.lines().count() == 1, "{text:?}");
        }
        let text = lines(false, || {
            let span = tracing::error_span!("node", node = id);
            span.in_scope(|| tracing::warn!("look"));
        });
        assert!(!text.trim_end_matches('\n').chars().any(char::is_control), "{text:?}");
        let text = lines(true, || tracing::warn!(id, size_b = 7, "look"));
        let line: Value = serde_json::from_str(&text).expect("one JSON object");
        assert_eq!(
            (&line["msg"], &line["id"], &line["size_b"]),
            (&"look".into(), &id.into(), &7.into())
        );
        assert_eq!(
            (&line["level"], line["ts"].as_str().map(|ts| ts.len() > 20)),
            (&"warn".into(), Some(true))
        );
    }

    #[test]
    fn log_line_contains_fields_of_its_spans() {
        for (json, expected) in [(true, "\"node\":\"n7\""), (false, " node=\"n7\"")] {
            let text = lines(json, || {
                let outer = tracing::error_span!("node", node = "n7", peer = 1);
                let within = || tracing::warn!(peer = 2, "look");
                outer.in_scope(|| tracing::error_span!("nothing").in_scope(within));
            });
            assert!(text.contains(expected) && text.matches("peer").count() == 1, "{text}");
            assert!(text.contains("peer\":2") || text.contains("peer=2"), "{text}");
        }
    }
}

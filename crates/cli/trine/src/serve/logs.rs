//! Writes the log to standard error, one line per event, as JSON or as readable text. Control
//! characters are escaped, because logged names and ids can come from clients.

mod fields;

use super::systemd::priority_prefix;
use fields::Fields;
use server::{LineKind, LogFormat, LogLevel, LogQueue};
use std::{
    fmt,
    io::IsTerminal,
    sync::{Arc, LazyLock},
    time::Duration,
};
use tracing::{Event, Level, Metadata, Subscriber, level_filters::LevelFilter, span::Record};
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
const OURS: [&str; 4] = ["trine", "server", "identity", "host"];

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
        let mut fields = Fields::of(event);
        for span in context.event_scope().into_iter().flatten() {
            if let Some(stored) = span.extensions().get::<FormattedFields<N>>() {
                fields.add_stored(&stored.fields);
            }
        }
        writer.write_str(priority_prefix(*event.metadata().level()))?;
        if self.json {
            write_json(&mut writer, event.metadata(), &fields)
        } else {
            write_pretty(&mut writer, event.metadata(), &fields)
        }
    }
}

/// Every config write has an audit line, so this avoids the cost of `write!`. Targets and the names
/// of fields come from the source code, and need no escaping.
fn write_json(writer: &mut Writer<'_>, event: &Metadata<'_>, fields: &Fields) -> fmt::Result {
    let level = event.level().as_str().to_ascii_lowercase();
    let message = serde_json::to_string(fields.message()).expect("any text is valid JSON");
    writer.write_str(r#"{"ts":""#)?;
    SystemTime.format_time(writer)?;
    write_all(writer, &[r#"","level":""#, &level, r#"","msg":"#, &message])?;
    write_all(writer, &[r#","target":""#, event.target(), "\""])?;
    for (name, value) in fields.sorted() {
        write_all(writer, &[",\"", name, "\":", value])?;
    }
    writer.write_str("}\n")
}

fn write_pretty(writer: &mut Writer<'_>, event: &Metadata<'_>, fields: &Fields) -> fmt::Result {
    SystemTime.format_time(writer)?;
    write!(writer, " {:>5} {}", event.level(), fields.message().escape_debug())?;
    for (name, value) in fields.sorted() {
        write_all(writer, &[" ", name, "=", value])?;
    }
    writeln!(writer, "  ({})", event.target())
}

fn write_all(writer: &mut Writer<'_>, parts: &[&str]) -> fmt::Result {
    parts.iter().try_for_each(|part| writer.write_str(part))
}

/// Stores the fields of a span, so that `LineFormat` can add them to each event in that span.
struct SpanFields;

impl<'w> FormatFields<'w> for SpanFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'w>, fields: R) -> fmt::Result {
        writer.write_str(&Fields::of(&fields).to_stored())
    }

    /// Replaces the fields that are recorded again. The default would append them.
    fn add_fields(
        &self,
        current: &'w mut FormattedFields<Self>,
        fields: &Record<'_>,
    ) -> fmt::Result {
        let mut own = Fields::of(fields);
        own.add_stored(&current.fields);
        current.fields = own.to_stored();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;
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
    fn fields_are_sorted_and_have_their_newest_values() {
        let log = || {
            let span = tracing::error_span!("node", node = "old", id = 7);
            span.record("node", "new");
            span.in_scope(|| tracing::warn!(target: "t", ok = true, detail = "a=\n", "look"));
        };
        let json = r#"Z","level":"warn","msg":"look","target":"t","detail":"a=\n","id":7,"node":"new","ok":true}"#;
        let pretty = r#"Z  WARN look detail="a=\n" id=7 node="new" ok=true  (t)"#;
        for (text, expected) in [(lines(true, log), json), (lines(false, log), pretty)] {
            assert!(text.ends_with(&format!("{expected}\n")), "{text}");
        }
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

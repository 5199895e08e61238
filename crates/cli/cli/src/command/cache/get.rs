//! `trine cache get`.

use super::keys::{KeyArgs, expiry};
use crate::{
    client::{Call, Client},
    output::{self, Rows},
    problem::{Exit, Failure},
};
use api_types::{CacheKey, key_text, rfc3339, text_bytes};
use http::Method;
use std::io::IsTerminal;

const NOT_READ: &str = "the value was not read";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    key: KeyArgs,
    /// Show the page of a collection that an earlier page has named
    #[arg(long)]
    cursor: Option<u64>,
    /// Show the whole text of the element at this position in the page, from 0
    #[arg(long, value_name = "POSITION")]
    element: Option<usize>,
    /// Print only the string or the element, of any length; a pipe gets it byte for byte
    #[arg(long)]
    raw: bool,
}

pub(super) async fn run(client: &Client, args: &Args) -> Result<(), Failure> {
    let call =
        args.key.call(Method::GET, &[]).with("cursor", args.cursor).with("element", args.element);
    let found: CacheKey = client.call(call.clone()).await?;
    if !args.raw {
        output::write(output::format(), &found, || rows(&found, args));
        return Ok(());
    }
    let value = whole_value(client, &call, found).await?;
    match str::from_utf8(&value) {
        _ if !std::io::stdout().is_terminal() => output::bytes(&value),
        Ok(text) => output::content(text),
        Err(_) => output::line(&key_text(&value)),
    }
    Ok(())
}

/// Reads the parts after the first one. Fails rather than join parts of different values.
async fn whole_value(client: &Client, call: &Call, first: CacheKey) -> Result<Vec<u8>, Failure> {
    let Some(text) = &first.value else {
        let why = format!("the key is a {}", first.kind);
        return Err(Failure::usage("--raw needs one text", why, "choose one with --element"));
    };
    let (mut value, mut next) = (text_bytes(text), first.next_start);
    while let Some(start) = next {
        let part: CacheKey = client.call(call.clone().with("start", Some(start))).await?;
        if (&part.etag, part.bytes, &part.elements) != (&first.etag, first.bytes, &first.elements) {
            let why = "it has changed while its parts were read";
            return Err(Failure::new(Exit::Conflict, "conflict", NOT_READ, why, "try again"));
        }
        value.extend(text_bytes(&part.value.unwrap_or_default()));
        next = part.next_start;
    }
    // A node of 0.4.0 cuts a string off, and replaces bytes that are not UTF-8. It sends no etag.
    let is_lossy = first.etag.is_none() && first.next_start.is_none() && first.kind == "string";
    if is_lossy && (value.len() != first.length || text.contains('\u{fffd}')) {
        let (why, next) = ("its node runs an older release", "use a Redis client");
        return Err(Failure::new(Exit::Conflict, "old-node", NOT_READ, why, next));
    }
    Ok(value)
}

/// A value on one line, with escapes for its control characters.
fn one_line(value: &str) -> String {
    key_text(&text_bytes(value))
}

/// Like [`one_line`], for a text that may end with the mark of a cut.
fn element_line(text: &str, is_cut: bool) -> String {
    match text.strip_suffix('…').filter(|_| is_cut) {
        Some(beginning) => one_line(beginning) + "…",
        None => one_line(text),
    }
}

fn rows(key: &CacheKey, args: &Args) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    let unit = if key.kind == "string" { "B" } else { "elements" };
    row("key", key.key.clone());
    if key.db != 0 {
        row("database", key.db.to_string());
    }
    row("type", key.kind.clone());
    row("length", format!("{} {unit}", key.length));
    row("memory", format!("{} B", key.bytes));
    row("slot", key.slot.to_string());
    row("store", key.store.clone());
    let time = key.expires_at.map(|time| format!(", at {}", rfc3339(time.unix_ms)));
    row("expires", expiry(key.ttl_ms) + &time.unwrap_or_default());
    if let Some(etag) = &key.etag {
        row("etag", etag.clone());
    }
    for (position, element) in key.elements.iter().enumerate() {
        let mut line = element_line(&element.name, element.cut);
        if let Some(value) = &element.value {
            line = format!("{line}: {}", element_line(value, element.cut));
        }
        if element.cut && args.element.is_none() {
            line = format!("{line} (--element {position})");
        }
        row("element", line);
    }
    if let Some(value) = &key.value {
        row("value", one_line(value));
    }
    if let Some(shown) = key.next_start {
        row("more", format!("these are the first {shown} B; --raw prints all"));
    }
    if let Some(next) = key.next.as_ref().filter(|_| args.element.is_none()) {
        row("more", format!("--cursor {next}"));
    }
    rows
}

//! Masks the secrets in plans, comparisons and previews, because pipelines log their output.

use api_types::{ComparedBy, ContentDiff, KeyChange, SecretRange};
use std::ops::Range;
use syntax::Format;

const MASK: &str = "(secret)";

#[derive(clap::Args, Debug)]
pub(crate) struct SecretsOption {
    /// Print passwords and other secret values instead of masking them
    #[arg(long)]
    pub(super) show_secrets: bool,
}

pub(super) fn mask_diff(diff: &mut ContentDiff) {
    for change in &mut diff.keys {
        if diff.compared_by == ComparedBy::Keys {
            mask_key(change);
        } else {
            for line in [&mut change.before, &mut change.after].into_iter().flatten() {
                *line = masked(line, secrets_in_line(line));
            }
        }
    }
}

/// Also removes the positions of the secrets, which would reveal their lengths.
pub(super) fn mask_key(change: &mut KeyChange) {
    let KeyChange { before, after, before_secrets, after_secrets, .. } = change;
    for (value, secrets) in [(before, before_secrets), (after, after_secrets)] {
        let Some(value) = value else { continue };
        let offset = |chars| value.char_indices().nth(chars).map_or(value.len(), |(at, _)| at);
        let bytes = |SecretRange { start, end }| offset(start)..offset(end);
        *value = masked(value, secrets.drain(..).map(bytes).collect());
    }
}

/// Masks a whole content. Its keys reveal values that span lines, and its lines those in comments.
pub(super) fn masked_content(data_id: &str, content: &str) -> String {
    let format = config::type_by_ending(data_id).and_then(Format::of_type);
    let keys = format.and_then(|format| format.keys(content).ok());
    let mut secrets = keys.map(|keys| keys.secrets().to_vec()).unwrap_or_default();
    for line in syntax::lines(None, content) {
        secrets.extend(shifted(secrets_in_line(line.text), line.start));
    }
    masked(content, secrets)
}

/// The line may be `KEY=VALUE` or `KEY: VALUE`, whose value can contain spaces.
fn secrets_in_line(line: &str) -> Vec<Range<usize>> {
    let mut secrets = syntax::secret_parts("", line);
    if let Some((key, value)) = line.split_once([':', '=']) {
        let value = value.trim_start();
        secrets.extend(shifted(syntax::secret_parts(key, value), line.len() - value.len()));
    }
    secrets
}

fn shifted(ranges: Vec<Range<usize>>, offset: usize) -> impl Iterator<Item = Range<usize>> {
    ranges.into_iter().map(move |range| range.start + offset..range.end + offset)
}

/// Replaces these byte ranges, which may overlap.
fn masked(text: &str, mut secrets: Vec<Range<usize>>) -> String {
    secrets.sort_by_key(|secret| secret.start);
    let mut shown = String::new();
    let mut end = 0;
    for secret in secrets {
        if secret.start >= end {
            shown.extend([&text[end..secret.start], MASK]);
        }
        end = end.max(secret.end);
    }
    shown + &text[end..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_is_masked_by_its_keys_and_by_its_lines() {
        for (data_id, content, expected) in [
            ("a.env", "A=1\nDB_PASSWORD=two words\n", "A=1\nDB_PASSWORD=(secret)\n"),
            ("a.txt", "库 redis://u:pw@host:1", "库 redis://u:(secret)@host:1"),
            (
                "a.yaml",
                "# password: old\nsecrets:\n  db: x\n",
                "# password: (secret)\nsecrets:\n  db: (secret)\n",
            ),
            ("a.yaml", "private-key: |\n  one\n  two\nb: 1\n", "private-key: (secret)\nb: 1\n"),
        ] {
            assert_eq!(masked_content(data_id, content), expected);
        }
    }
}

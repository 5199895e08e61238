//! Masks the secrets in plans, comparisons and previews, because pipelines log their output.

use api_types::{ComparedBy, ContentDiff, KeyChange, SecretRange};
use std::ops::Range;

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

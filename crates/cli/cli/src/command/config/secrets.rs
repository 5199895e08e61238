//! Masks the secrets in plans, comparisons and previews, because pipelines log their output.

use api_types::{ComparedBy, ContentDiff, KeyChange, SecretRange};
use std::ops::Range;

const MASK: &str = "(secret)";
const HIDDEN_LINE: &str = "(see --show-secrets)";

#[derive(clap::Args, Debug)]
pub(crate) struct SecretsOption {
    /// Print passwords and other secret values instead of masking them
    #[arg(long)]
    pub(super) show_secrets: bool,
}

/// Hides all text of a comparison by lines: a line alone does not show whether it is secret.
pub(super) fn mask_diff(diff: &mut ContentDiff) {
    for change in &mut diff.keys {
        if diff.compared_by == ComparedBy::Keys {
            mask_key(change);
        } else {
            for line in [&mut change.before, &mut change.after].into_iter().flatten() {
                HIDDEN_LINE.clone_into(line);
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

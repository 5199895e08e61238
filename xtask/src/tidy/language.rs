//! Limits how often three kinds of unclear text occur: doc comments that begin with a question word, doc comments of
//! one or two words, and long test names.

use super::Finding;
use super::private_names;
use super::samples::{Sample, Samples};
use super::workspace::Workspace;

/// Words with which a comment must not begin, because it would read like a question. "Whether" is allowed, for a
/// `bool`.
const QUESTION_WORDS: &[&str] = &[
    "how", "what", "whatever", "when", "where", "which", "who", "whoever", "whom", "whose", "why",
];

const TEST_NAME_CHARS_MAX: usize = 60;

/// One kind of unclear text, with its limit.
struct Sign {
    name: &'static str,
    /// Selects the texts to check: doc comments or test names.
    samples: fn(&Samples) -> &[Sample],
    is_unclear: fn(&str) -> bool,
    /// Maximum share of unclear texts.
    percent_max: usize,
    why: &'static str,
    what_to_do: &'static str,
}

const SIGNS: [Sign; 3] = [
    Sign {
        name: "question words",
        samples: |samples| &samples.doc_comments,
        is_unclear: |text| QUESTION_WORDS.contains(&first_word(text).as_str()),
        percent_max: 3,
        why: "a question does not say what something is",
        what_to_do: "begin with a noun, or a verb in the third person",
    },
    Sign {
        name: "short comments",
        samples: |samples| &samples.doc_comments,
        // A short comment that starts with a back-tick is allowed, because it gives the protocol's term for the item.
        is_unclear: |text| {
            text.split_whitespace().count() <= 2 && !text.trim_start().starts_with('`')
        },
        percent_max: 1,
        why: "a comment of one or two words repeats the name",
        what_to_do: "delete it, or add what the name does not say",
    },
    Sign {
        name: "long test names",
        samples: |samples| &samples.tests,
        is_unclear: |name| name.len() > TEST_NAME_CHARS_MAX,
        percent_max: 1,
        why: "names of more than 60 characters are not read",
        what_to_do: "name subject, condition and outcome, and tell the story in a comment",
    },
];

impl Sign {
    /// Returns the unclear texts of this kind in the workspace, and how many are allowed.
    fn count(&self, workspace: &Workspace) -> (Vec<Finding>, usize) {
        let (mut findings, mut total) = (Vec::new(), 0);
        for source in workspace.sources.iter().filter(|source| !source.generated) {
            let samples = (self.samples)(&source.samples);
            total += samples.len();
            let unclear = samples.iter().filter(|sample| (self.is_unclear)(&sample.text));
            findings.extend(unclear.map(|Sample { line, text }| Finding {
                path: source.path.clone(),
                line: *line,
                what: format!("`{}` is one of too many {}", first_line(text), self.name),
                why: self.why,
                what_to_do: self.what_to_do,
            }));
        }
        (findings, total * self.percent_max / 100)
    }
}

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let counts = SIGNS.iter().map(|sign| sign.count(workspace));
    counts
        .filter(|(findings, max)| findings.len() > *max)
        .flat_map(|(findings, _)| findings)
        .collect()
}

/// Formats one line per kind of unclear text, with its count and limit. A last line counts the findings of
/// `private_names`.
pub fn counts(workspace: &Workspace) -> String {
    let line = |name: &str, (findings, max): (Vec<Finding>, usize)| {
        format!("{name:20} {:4}, at most {max}\n", findings.len())
    };
    let signs: String = SIGNS.iter().map(|sign| line(sign.name, sign.count(workspace))).collect();
    signs + &line("private names", (private_names::check(workspace), 0))
}

fn first_line(text: &str) -> &str {
    text.trim().lines().next().unwrap_or_default()
}

fn first_word(text: &str) -> String {
    let word = text.split_whitespace().next().unwrap_or_default();
    word.trim_matches(|letter: char| !letter.is_alphabetic()).to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    const MANIFEST: (&str, &str) = ("crates/a/Cargo.toml", "[package]\nname = \"a\"");

    /// Number of findings in a file that contains `text` `count` times, besides 100 clear samples of each kind.
    fn findings(text: &str, count: usize) -> usize {
        let clear: String = (0..100)
            .map(|n| format!("/// Clear text number {n}.\n#[test]\nfn clear_{n}() {{}}\n"))
            .collect();
        let file = clear + &text.repeat(count);
        found(check, &[MANIFEST, ("crates/a/src/lib.rs", &file)]).len()
    }

    #[test]
    fn question_words_above_three_percent_are_found() {
        assert_eq!(findings("/// What this is for.\nfn f() {}\n", 3), 0);
        assert_eq!(findings("/// What this is for.\nfn f() {}\n", 4), 4);
        assert_eq!(findings("/// Whether it is open.\nfn f() {}\n", 100), 0);
    }

    #[test]
    fn short_comments_above_one_percent_are_found() {
        assert_eq!(findings("/// The kind.\nfn f() {}\n", 1), 0);
        assert_eq!(findings("/// The kind.\nfn f() {}\n", 2), 2);
        assert_eq!(findings("/// `KEEPTTL`\nfn f() {}\n", 100), 0);
    }

    #[test]
    fn long_test_names_above_one_percent_are_found() {
        let test = |chars| format!("#[test]\nfn {}() {{}}\n", "x".repeat(chars));
        assert_eq!(findings(&test(61), 1), 0);
        assert_eq!(findings(&test(61), 2), 2);
        assert_eq!(findings(&test(60), 2), 0);
    }
}

//! The words of a step, read from left to right.

use crate::{play::TIME_MAX, trace::Node};
use base::Duration;
use std::ops::RangeInclusive;

/// Maximum length of a name, key or value. Longer ones would not fit into the panels.
const NAME_BYTES_MAX: usize = 24;

pub(super) struct Words<'a>(std::vec::IntoIter<&'a str>);

/// The valid word that is most similar to a wrong one.
pub(crate) fn nearest<'a>(word: &str, valid: impl IntoIterator<Item = &'a str>) -> &'a str {
    let score = |valid: &&str| strsim::jaro_winkler(&word.to_lowercase(), &valid.to_lowercase());
    valid.into_iter().min_by(|a, b| score(b).total_cmp(&score(a))).unwrap_or_default()
}

impl<'a> Words<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self(text.split_whitespace().collect::<Vec<_>>().into_iter())
    }

    pub(super) fn peek(&self) -> Option<&'a str> {
        self.0.as_slice().first().copied()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Takes the next word if it is this one.
    pub(super) fn skip(&mut self, word: &str) -> bool {
        self.peek() == Some(word) && self.0.next().is_some()
    }

    /// Takes the last two words if the first of them is this one. Returns the second.
    pub(super) fn take_suffix(&mut self, word: &str) -> Option<&'a str> {
        let [.., before, last] = *self.0.as_slice() else { return None };
        (before == word && self.0.nth_back(1).is_some()).then_some(last)
    }

    /// Reads a part that may be missing at the end of the step.
    pub(super) fn optional<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        self.peek().map(|_| read(self)).transpose()
    }

    pub(super) fn next(&mut self, what: &str) -> Result<&'a str, String> {
        self.0.next().ok_or_else(|| format!("the step ends too early: add {what}"))
    }

    pub(super) fn end(mut self) -> Result<(), String> {
        self.0.next().map_or(Ok(()), |word| Err(format!("`{word}` is too much here: remove it")))
    }

    pub(super) fn one_of<'v>(&mut self, what: &str, valid: &[&'v str]) -> Result<&'v str, String> {
        let all = if valid.len() > 30 { String::new() } else { format!(" ({})", valid.join(", ")) };
        let word = self.next(&format!("{what}{all}"))?;
        valid.iter().copied().find(|valid| *valid == word).ok_or_else(|| {
            let nearest = nearest(word, valid.iter().copied());
            format!("`{word}` is not {what}{all}: did you mean `{nearest}`?")
        })
    }

    pub(super) fn node(&mut self, nodes: &[Node]) -> Result<Node, String> {
        let names: Vec<String> = nodes.iter().map(Node::to_string).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let name = self.one_of("a node", &names)?;
        Ok(nodes[names.iter().position(|known| *known == name).expect("it is one of them")])
    }

    /// Reads all further words as nodes, at least one.
    pub(super) fn nodes(&mut self, nodes: &[Node]) -> Result<Vec<Node>, String> {
        (0..self.len().max(1)).map(|_| self.node(nodes)).collect()
    }

    /// Reads a word that needs no escaping in a URL, in JSON and in a command of Redis.
    pub(super) fn name(&mut self, what: &str) -> Result<String, String> {
        let word = self.next(what)?;
        let is_plain =
            word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte));
        if !is_plain || word.len() > NAME_BYTES_MAX {
            let rule = format!("at most {NAME_BYTES_MAX} ASCII letters, digits and `-_.:`");
            return Err(format!("`{word}` is not {what}: use {rule}"));
        }
        Ok(word.to_owned())
    }

    pub(super) fn number(&mut self, what: &str, range: RangeInclusive<u64>) -> Result<u64, String> {
        number(self.next(what)?, what, range)
    }

    pub(super) fn duration(&mut self, range: RangeInclusive<Duration>) -> Result<Duration, String> {
        duration(self.next("a time such as `20ms` or `1.5s`")?, range)
    }
}

pub(super) fn number(word: &str, what: &str, range: RangeInclusive<u64>) -> Result<u64, String> {
    word.parse().ok().filter(|number| range.contains(number)).ok_or_else(|| {
        format!("`{word}` is not {what}: use a number from {} to {}", range.start(), range.end())
    })
}

/// Any time that fits into a run.
pub(super) const ANY_TIME: RangeInclusive<Duration> = Duration::ZERO..=TIME_MAX;

pub(super) fn duration(word: &str, range: RangeInclusive<Duration>) -> Result<Duration, String> {
    let (digits, nanos) =
        word.strip_suffix("ms").map_or((word.strip_suffix('s'), 1e9), |ms| (Some(ms), 1e6));
    let number = digits.and_then(|digits| digits.parse::<f64>().ok()).filter(|it| *it >= 0.0);
    let Some(time) = number.map(|number| Duration::from_nanos((number * nanos).round() as u64))
    else {
        return Err(format!("`{word}` is not a time: write it like `20ms` or `1.5s`"));
    };
    if !range.contains(&time) {
        return Err(format!(
            "`{word}` is out of range: use {:?} to {:?}",
            range.start(),
            range.end()
        ));
    }
    Ok(time)
}

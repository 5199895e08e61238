//! The story file: a conversation script with captions.
//!
//! ```text
//! #en The title            a second pair is the short form for menus
//! #zh 标题
//! > cluster raft 3         a step
//! > write n2 tom
//! > until answer
//! n2 ok                    its recorded output
//! #en A caption            it ends a passage; a second pair is its note
//! #zh 说明
//! ```

mod setup;
mod step;
mod words;

pub(crate) use setup::{CacheConsistency, Detail, Setup};
pub(crate) use step::{Fault, Goal, Operation, ProcessChange, Request, Resilience, Step};
pub(crate) use words::nearest;

use crate::trace::{Protocol, Text};
use base::{Duration, Engine};

/// Maximum size of a story file.
pub const TEXT_BYTES_MAX: usize = 64 << 10;

/// Time for which a replay waits for an event, which another engine may never have. It covers two
/// elections.
const EVENT_PATIENCE: Duration = Duration::from_secs(5);
/// Time for which a replay waits for answers or for agreement.
const OUTCOME_PATIENCE: Duration = Duration::from_secs(30);

/// A story without mistakes.
#[derive(Clone, Debug)]
pub struct Story {
    pub(crate) name: String,
    pub(crate) setup: Setup,
    /// Comments before the first step.
    pub(crate) head: Comments,
    pub(crate) lines: Vec<Line>,
}

/// A step, and the lines of the file between it and the next one.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) number: usize,
    /// The step as written, with its `> `.
    pub(crate) text: String,
    pub(crate) step: Step,
    pub(crate) recorded: Vec<String>,
    pub(crate) comments: Comments,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Comments {
    /// All comments and empty lines, as written.
    pub(crate) lines: Vec<String>,
    /// At most two: a caption and its note.
    pub(crate) captions: Vec<Text>,
}

/// A mistake in a story.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
pub struct StoryError {
    /// Counts from 1.
    pub line: usize,
    pub why: String,
}

impl Story {
    /// Reads the text of a story.
    ///
    /// # Errors
    /// The first mistake. For a wrong word, it names the nearest valid one.
    pub fn parse(name: &str, text: &str) -> Result<Self, StoryError> {
        if text.len() > TEXT_BYTES_MAX {
            let why = format!("a story has at most {TEXT_BYTES_MAX} bytes: shorten it");
            return Err(StoryError { line: 1, why });
        }
        let (name, head) = (name.to_owned(), Comments::default());
        let mut story = Self { name, setup: Setup::default(), head, lines: Vec::new() };
        for (index, line) in text.trim_start_matches('\u{feff}').lines().enumerate() {
            story.add(index + 1, line.trim()).map_err(|why| StoryError { line: index + 1, why })?;
        }
        if story.setup.nodes.is_empty() {
            return Err(StoryError { line: 1, why: setup::NO_CLUSTER.to_owned() });
        }
        Ok(story)
    }

    fn add(&mut self, number: usize, line: &str) -> Result<(), String> {
        if let Some(words) = line.strip_prefix('>') {
            let step = Step::parse(words, &mut self.setup)?;
            let (recorded, comments) = Default::default();
            self.lines.push(Line { number, text: line.to_owned(), step, recorded, comments });
        } else if line.is_empty() || line.starts_with('#') {
            self.lines.last_mut().map_or(&mut self.head, |last| &mut last.comments).add(line)?;
        } else {
            let last = self
                .lines
                .last_mut()
                .filter(|last| last.step.has_output() && !Step::is_forgotten(line, &self.setup));
            let why = "this is no output of the step before it: a step begins with `> `";
            last.ok_or(why)?.recorded.push(line.to_owned());
        }
        Ok(())
    }

    /// Replaces the seed of the story.
    #[must_use]
    pub fn with_seed(mut self, seed: u64) -> Self {
        if seed != self.setup.seed {
            self.setup.seed = seed;
            // The text of a trace must reproduce it.
            let text = format!("> set seed {seed}");
            match self.lines.iter_mut().rfind(|line| line.step == Step::SetSeed) {
                Some(line) => line.text = text,
                None => {
                    let (step, recorded, comments) =
                        (Step::SetSeed, Vec::new(), Comments::default());
                    self.lines.insert(0, Line { number: 1, text, step, recorded, comments });
                }
            }
        }
        self
    }

    /// The consensus engine; `None` in a story about another protocol.
    #[must_use]
    pub fn engine(&self) -> Option<Engine> {
        if let Protocol::Consensus(engine) = self.setup.protocol { Some(engine) } else { None }
    }

    /// The same steps with this engine. Captions and recorded outputs are dropped, and each `until`
    /// may give up, because they describe one run of one engine. So only the checkers judge the
    /// replay.
    ///
    /// # Errors
    /// If the story is not about consensus.
    pub fn replayed_with(&self, engine: Engine) -> Result<Self, StoryError> {
        let mut text = format!("#en {0}: {1}\n#zh {0}：{1}\n", engine.title(), self.name);
        for line in &self.lines {
            let words: Vec<&str> = line.text[1..].split_whitespace().collect();
            text += &match (&words[..], &line.step) {
                (["cluster", protocol, _], _) if self.engine().is_none() => {
                    let why = format!("`cluster {protocol}` is not about consensus");
                    return Err(StoryError { line: line.number, why });
                }
                (["set", "detail", _], _) => continue,
                (["cluster", _, size], _) => format!("> cluster {engine} {size}\n"),
                (_, Step::Until(Goal::Milestone { .. }, None)) => {
                    format!("{} or {EVENT_PATIENCE:?}\n", line.text)
                }
                (_, Step::Until(Goal::Answer(_) | Goal::Agreement, None)) => {
                    format!("{} or {OUTCOME_PATIENCE:?}\n", line.text)
                }
                _ => format!("{}\n", line.text),
            };
        }
        Self::parse(&self.name, &text)
    }

    /// Drops the recorded outputs, so that a run compares nothing.
    #[must_use]
    pub fn without_outcomes(mut self) -> Self {
        self.lines.iter_mut().for_each(|line| line.recorded.clear());
        self
    }

    pub(crate) fn title(&self) -> Text {
        self.head.captions.first().cloned().unwrap_or_else(|| Text::new(&self.name, &self.name))
    }

    /// Short form of the title.
    pub(crate) fn topic(&self) -> Option<Text> {
        self.head.captions.get(1).cloned()
    }

    /// The text of the first steps, one for each list of outputs.
    pub(crate) fn transcript<'a>(&self, outputs: impl Iterator<Item = &'a Vec<String>>) -> String {
        let mut lines: Vec<&String> = self.head.lines.iter().collect();
        for (line, outputs) in self.lines.iter().zip(outputs) {
            lines.extend([&line.text].into_iter().chain(outputs).chain(&line.comments.lines));
        }
        lines.into_iter().flat_map(|line| [line, "\n"]).collect()
    }
}

impl Comments {
    fn add(&mut self, line: &str) -> Result<(), String> {
        // A Chinese input method types a wide space.
        let after = |marker: &str| line.strip_prefix(marker)?.strip_prefix(char::is_whitespace);
        if let Some(english) = after("#en") {
            if self.captions.len() == 2 {
                return Err("a third caption: a step has at most a caption and a note".to_owned());
            }
            self.captions.push(Text::new(english, english));
        } else if let Some(chinese) = after("#zh") {
            let caption = self.captions.last_mut().ok_or("`#zh` needs an `#en` line before it")?;
            chinese.clone_into(&mut caption.zh);
        }
        self.lines.push(line.to_owned());
        Ok(())
    }
}

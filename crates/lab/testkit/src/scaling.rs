//! A case for every Redis command, at any size. The head of `scaling.txt` explains the notation.

use std::fmt;

/// A size that a client chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dimension {
    /// Length of the names of keys, channels, groups and consumers.
    Name,
    /// Length of values, fields and members.
    Value,
    /// Number of arguments, or a count that an argument gives.
    Arguments,
    /// Number of stored elements or keys.
    Stored,
    /// Number of clients that wait or listen.
    Clients,
}

/// A size for each dimension.
#[derive(Clone, Copy, Debug)]
pub struct Sizes([usize; 5]);

impl Sizes {
    /// The smallest sizes at which every case works.
    pub const SMALL: Self = Self([8, 8, 2, 2, 1]);

    /// Replaces one size.
    #[must_use]
    pub fn with(mut self, dimension: Dimension, size: usize) -> Self {
        self.0[dimension as usize] = size;
        self
    }

    /// One size.
    #[must_use]
    pub fn of(self, dimension: Dimension) -> usize {
        self.0[dimension as usize]
    }
}

/// Three templates of commands, which run in this order.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// Commands that create the data.
    pub setup: &'static str,
    /// Commands of each other client.
    pub others: &'static str,
    /// The commands whose cost is of interest.
    pub measured: &'static str,
    /// Whether all repetitions of an argument are equal.
    pub has_duplicates: bool,
}

/// All cases, in the order of the file.
#[must_use]
pub fn all() -> Vec<Case> {
    let lines = include_str!("scaling.txt").lines();
    let mut cases = Vec::new();
    let mut setup = "";
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(commands) = line.strip_prefix("given:") {
            setup = commands;
            continue;
        }
        for text in line.split(" | ") {
            let (others, measured) = text.split_once(" => ").unwrap_or(("", text));
            let case = Case { setup, others, measured, has_duplicates: false };
            cases.push(case);
            if text.contains("( ") && text.contains('#') {
                cases.push(Case { has_duplicates: true, ..case });
            }
        }
    }
    cases
}

impl Case {
    /// The dimensions that the templates use.
    pub fn dimensions(&self) -> impl Iterator<Item = Dimension> {
        let uses = |initials: &[char]| {
            let mut words = [self.setup, self.others, self.measured]
                .into_iter()
                .flat_map(str::split_whitespace);
            words.any(|word| word.starts_with(initials))
        };
        let used = [
            uses(&['K', 'D', 'G']).then_some(Dimension::Name),
            uses(&['V']).then_some(Dimension::Value),
            uses(&['(', 'N']).then_some(Dimension::Arguments),
            uses(&['[']).then_some(Dimension::Stored),
            (!self.others.is_empty()).then_some(Dimension::Clients),
        ];
        used.into_iter().flatten()
    }

    /// Whether the measured commands create a key.
    #[must_use]
    pub fn has_new_key(&self) -> bool {
        self.measured.contains(" D")
    }

    /// The commands of one of the three templates, each as its words.
    #[must_use]
    pub fn expand(&self, template: &str, sizes: Sizes) -> Vec<Vec<String>> {
        let mut words = Vec::new();
        let mut rest = template.split_whitespace();
        while let Some(word) = rest.next() {
            let (end, dimension) = match word {
                "(" => (")", Dimension::Arguments),
                "[" => ("]", Dimension::Stored),
                _ => {
                    words.push(expand_word(word, 1, sizes));
                    continue;
                }
            };
            let repeated: Vec<_> = rest.by_ref().take_while(|word| *word != end).collect();
            for number in 1..=sizes.of(dimension) {
                let number = if self.has_duplicates && dimension == Dimension::Arguments {
                    1
                } else {
                    number
                };
                words.extend(repeated.iter().map(|word| expand_word(word, number, sizes)));
            }
        }
        let commands = words.split(|word| word == ";").filter(|words| !words.is_empty());
        commands.map(<[String]>::to_vec).collect()
    }
}

const LIBRARY: &str = "#!lua name=l\nredis.register_function{function_name='echo', flags={'no-writes'}, \
                       callback=function(_, args) return args end}";

fn expand_word(word: &str, number: usize, sizes: Sizes) -> String {
    let padded = |dimension| {
        let start = format!("{}{}", &word[..1], if word.ends_with('#') { number } else { 1 });
        let padding = "_".repeat(sizes.of(dimension) - start.len());
        start + &padding
    };
    match word {
        "K" | "K#" | "D" | "D#" | "G" | "G#" => padded(Dimension::Name),
        "V" | "V#" => padded(Dimension::Value),
        "N" => sizes.of(Dimension::Arguments).to_string(),
        "N-" => format!("-{}", sizes.of(Dimension::Arguments)),
        "LIBRARY" => LIBRARY.to_owned(),
        "''" => String::new(),
        _ => word.replace('#', &number.to_string()).replace('~', " "),
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.others.is_empty() {
            write!(f, "{} => ", self.others)?;
        }
        write!(f, "{}{}", self.measured, if self.has_duplicates { ", with duplicates" } else { "" })
    }
}

//! How much the checkers have required. A checker whose exemptions cover a whole run passes
//! whatever the cluster does.

use std::{collections::BTreeMap, fmt};

/// The cases to which a checker's guarantee applies, such as reads or service lists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Cases in which a wrong answer is a violation.
    pub required: usize,
    /// Cases that a fault, a grace period or an unknown outcome exempts.
    pub excused: usize,
}

impl Counts {
    pub(super) fn require_unless(&mut self, is_excused: bool) {
        if is_excused {
            self.excused += 1;
        } else {
            self.required += 1;
        }
    }
}

/// The counts of one run or of a sweep, by checker.
#[derive(Clone, Debug, Default)]
pub struct Coverage(BTreeMap<&'static str, Counts>);

impl Coverage {
    pub(crate) fn add(&mut self, checker: &'static str, counts: Counts) {
        let sum = self.0.entry(checker).or_default();
        sum.required += counts.required;
        sum.excused += counts.excused;
    }

    pub fn merge(&mut self, other: &Self) {
        for (checker, counts) in &other.0 {
            self.add(checker, *counts);
        }
    }

    /// The checkers that have required nothing.
    pub(crate) fn idle(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().filter(|(_, counts)| counts.required == 0).map(|(checker, _)| *checker)
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "required";
        for (checker, Counts { required, excused }) in &self.0 {
            write!(f, "{separator} {checker} {required}")?;
            if *excused > 0 {
                write!(f, " ({excused} excused)")?;
            }
            separator = ",";
        }
        Ok(())
    }
}

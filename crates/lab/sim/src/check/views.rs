//! Checks that the views which a quiet node has published equal views built from scratch.

use super::{Findings, History, seconds};
use crate::history::Event;
use std::collections::BTreeSet;

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("views");
    let mut reported = BTreeSet::new();
    for (at, event) in history {
        let Event::Audited { machine, outdated } = event else { continue };
        findings.counts.required += 1;
        // An outdated view usually stays so, and is found again by each later comparison.
        if !outdated.is_empty() && reported.insert(machine) {
            let outdated = outdated.join(", and ");
            findings.violations.push(format!("{}: m{machine} {outdated:.8000}", seconds(*at)));
        }
    }
    findings
}

//! Checks that acknowledged writes exist at the end of the run. A single machine is also checked
//! after each restart, before any client can write.

use super::{Findings, History, requests::epochs, seconds};
use crate::history::Event;

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("durable");
    let keys = epochs(history);
    for (at, event) in history {
        let Event::Scanned { configs, .. } = event else { continue };
        for (key, found) in configs {
            let epoch = keys
                .get(key.as_str())
                .and_then(|epochs| epochs.iter().rev().find(|epoch| epoch.since <= *at));
            let possible = epoch.map_or_else(|| [None].into(), |epoch| epoch.possible(*at));
            // A key that may be missing cannot show that data was lost.
            findings.counts.require_unless(possible.contains(&None));
            if !possible.contains(&found.as_deref()) {
                let found = found.as_deref().map(|content| content.chars().take(20).collect());
                let found: String = found.unwrap_or_else(|| "nothing".to_owned());
                findings.violations.push(format!(
                    "{key} contains {found:?} at {}, which contradicts the acknowledged writes",
                    seconds(*at)
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{at, configs};
    use std::collections::BTreeMap;

    /// Whether the checker reports a violation if a scan at 10 s returns `found`.
    fn lost(script: &str, found: Option<&str>, restored: Option<u64>) -> bool {
        let mut history = configs(script);
        if let Some(as_of) = restored {
            history.push((at(9), Event::DiskRestored { machine: 0, as_of: at(as_of) }));
        }
        let configs = BTreeMap::from([("k".to_owned(), found.map(str::to_owned))]);
        history.push((at(10), Event::Scanned { machine: 0, configs, lists: Vec::new() }));
        !check(&history).violations.is_empty()
    }

    #[test]
    fn lost_acknowledged_write_is_reported() {
        for (script, found, is_lost) in [
            ("1-2 set a", Some("a"), false),
            ("1-2 set a", None, true),
            ("1-2 set a", Some("b"), true),
            ("1-2 set a; 3-4 set b", Some("a"), true),
            ("1-3 set a; 2-4 set b", Some("a"), false),
            ("1-2 set a; 3-- set b", Some("a"), false),
            ("1-2 set a; 3-- set b", Some("b"), false),
            ("1-2 set a; 3-- set b", None, true),
            ("1-2 set a; 3-4 remove", None, false),
            ("1-2 set a; 3-4 remove", Some("a"), true),
            ("1-- set a", None, false),
        ] {
            assert_eq!(lost(script, found, None), is_lost, "{script}: {found:?}");
        }
    }

    #[test]
    fn restored_disk_keeps_writes_before_the_copy() {
        let script = "1-2 set a; 3-4 set b; 5-6 set c";
        for (found, is_lost) in [(Some("a"), true), (Some("b"), false), (Some("c"), false)] {
            assert_eq!(lost(script, found, Some(4)), is_lost, "{found:?}");
        }
    }
}

//! An operator who purges configs and changes the retention while faults happen, and the check of
//! the resulting histories.

use crate::{clients::md5_of, world::World};
use base::{Duration, Rng};
use http::{Method, StatusCode};
use serde_json::Value;
use std::collections::BTreeSet;

const TIMEOUT: Duration = Duration::from_secs(2);
/// Longest time of one action: a pause and two requests.
const ACTION_TIME: Duration = Duration::from_secs(6);

impl World {
    /// Like [`World::run`], with the operator. Returns the revisions that acknowledged purges have
    /// removed.
    pub(crate) fn run_with_purges(&mut self, duration: Duration, mut rng: Rng) -> BTreeSet<u64> {
        let end = self.now.after(duration);
        let keys = Vec::from_iter(self.keys.clone());
        let mut purged = BTreeSet::new();
        while !keys.is_empty() && self.now.after(ACTION_TIME) < end {
            self.run(TIMEOUT);
            let machine = rng.below(self.machines.len() as u64) as usize;
            if rng.below(3) == 0 {
                let versions = [2, 5, 100][rng.below(3) as usize];
                let body = format!(r#"{{"max_versions": {versions}, "max_bytes": 1048576}}"#);
                self.operate(machine, Method::PATCH, "/v1/config-retention", &body);
                continue;
            }
            let key = &keys[rng.below(keys.len() as u64) as usize];
            let Some(revisions) = self.read_history(machine, key) else { continue };
            if self.operate(machine, Method::DELETE, &history_path(key), "").is_some() {
                // The newest version may still be the current one.
                purged.extend(revisions.into_iter().skip(1));
            }
        }
        self.run(end.since(self.now));
        purged
    }

    /// Checks that all machines of a recovered cluster can read the same histories, within the
    /// limits and without the purged revisions.
    pub(crate) fn check_histories(&mut self, purged: &BTreeSet<u64>) {
        let retention = self.operate(0, Method::GET, "/v1/config-retention", "");
        let Some(versions_max) = retention.and_then(|it| it["max_versions"].as_u64()) else {
            return self.violations.push("history: m0 does not show the retention".to_owned());
        };
        for key in self.keys.clone() {
            let machines = 0..self.machines.len();
            let all: Vec<_> = machines.map(|machine| self.read_history(machine, &key)).collect();
            let problem = match &all[0] {
                None => "is unreadable",
                Some(_) if all.iter().any(|other| *other != all[0]) => "differs between nodes",
                Some(found) if found.len() as u64 > versions_max => "has too many versions",
                Some(found) if found.iter().any(|it| purged.contains(it)) => "has purged versions",
                Some(_) => continue,
            };
            self.violations.push(format!("history: {key} {problem}: {all:?}"));
        }
    }

    /// Reads the revisions of a config, newest first, and checks their contents.
    fn read_history(&mut self, machine: usize, key: &str) -> Option<Vec<u64>> {
        let path = format!("{}?content=true&limit=100", history_path(key));
        let history = self.operate(machine, Method::GET, &path, "")?;
        let mut revisions = Vec::new();
        for change in history["changes"].as_array()? {
            let revision = change["revision"].as_u64()?;
            if change["md5"] != md5_of(change["content"].as_str()?) {
                self.violations.push(format!(
                    "history: m{machine} has a wrong content for {key} at {revision}"
                ));
            }
            revisions.push(revision);
        }
        Some(revisions)
    }

    /// Returns the body of a successful response.
    fn operate(&mut self, machine: usize, method: Method, path: &str, body: &str) -> Option<Value> {
        if self.machines[machine].paused_until > self.now {
            return None;
        }
        let reply = self.request_json(machine, method, path, body, TIMEOUT);
        serde_json::from_str(&reply.filter(|reply| reply.status == StatusCode::OK)?.text).ok()
    }
}

fn history_path(key: &str) -> String {
    format!("/v1/configs/{key}/history")
}

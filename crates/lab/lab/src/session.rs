//! A sandbox session: a cluster, and the actions that a reader has taken at certain times.
//!
//! The server keeps no session. The page holds it in its URL, and has it replayed after each
//! action. Runs are deterministic, so the past stays as the reader saw it.
//!
//! Anybody can send a link, and opening it starts a run. So a session is much more limited than a
//! story file: an action neither waits nor repeats itself.

use crate::{
    Story, TIME_MAX, Trace,
    story::{Operation, Request, Step},
};
use serde::Deserialize;

/// Maximum virtual time of a session, in milliseconds.
const TIME_MS_MAX: f64 = 120_000.0;
const ACTIONS_MAX: usize = 100;
const ACTION_BYTES_MAX: usize = 80;
/// The steps that can be actions.
const VERBS: [&str; 17] = [
    "write",
    "read",
    "register",
    "deregister",
    "list",
    "announce",
    "kill",
    "power-off",
    "start",
    "pause",
    "split",
    "cut",
    "heal",
    "slow",
    "slow-disk",
    "drop",
    "timeout",
];
/// With this latency, a message is visible at a speed at which the election timers visibly move.
const LATENCY: &str = "20ms";
const NO_SUCH_CLUSTER: &str = "the sandbox has no such cluster: use raft, paxos, zab or distro with 1 to 7 nodes, \
                               gossip with 2 to 9, slots or auto with 6 or 8, or linearizable with 3 to 7";

/// Body of `POST /v1/lab/sessions`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Session {
    /// As in the step `cluster`, or `linearizable` for one shard of a linearizable cache.
    pub protocol: String,
    /// In a cache, each store counts as a node.
    pub nodes: usize,
    pub seed: u64,
    /// Sorted by time.
    pub actions: Vec<Action>,
    /// End of the run, in virtual milliseconds.
    pub until: f64,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// In virtual milliseconds.
    pub at: f64,
    /// A step of a story, without its `>`.
    pub line: String,
}

impl Session {
    /// Plays the session, but fails as soon as nobody wants the result any more. The text of the
    /// trace is a story with the same run.
    ///
    /// # Errors
    /// If the session exceeds a limit, or an action is invalid or impossible at its time.
    /// Violations of safety are not errors; the trace lists them.
    pub fn play_while(&self, is_wanted: &dyn Fn() -> bool) -> Result<Trace, String> {
        let story = self.story()?;
        let run = story.run(TIME_MAX, is_wanted);
        if run.played.len() < story.lines.len() {
            return Err(run.trace.failures.join("; "));
        }
        Ok(run.trace)
    }

    fn story(&self) -> Result<Story, String> {
        if !(0.0..=TIME_MS_MAX).contains(&self.until) {
            return Err(format!("a session lasts from 0 to {TIME_MS_MAX} ms"));
        }
        if self.actions.len() > ACTIONS_MAX {
            return Err(format!("a session has at most {ACTIONS_MAX} actions"));
        }
        let mut steps = self.cluster_steps()?;
        steps.push(format!("set seed {}", self.seed));
        steps.push(format!("set latency {LATENCY}"));
        let mut previous = 0.0;
        for Action { at, line } in &self.actions {
            check_line(line)?;
            if !(previous..=self.until).contains(at) {
                return Err(format!(
                    "the time of `{line}` must be from {previous} to {} ms",
                    self.until
                ));
            }
            previous = *at;
            steps.push(format!("until {at:.3}ms"));
            steps.push(line.clone());
        }
        steps.push(format!("until {:.3}ms", self.until));
        let text: String = steps.iter().flat_map(|step| ["> ", step, "\n"]).collect();
        let mut story = Story::parse("sandbox", &text)
            .map_err(|error| format!("`{}`: {}", steps[error.line - 1], error.why))?;
        check_single_config(&story)?;
        story.setup.is_session = true;
        Ok(story)
    }

    fn cluster_steps(&self) -> Result<Vec<String>, String> {
        let Self { protocol, nodes, .. } = self;
        let shards = nodes / 2;
        Ok(match (protocol.as_str(), nodes) {
            ("raft" | "paxos" | "zab" | "distro", 1..=7) => {
                vec![format!("cluster {protocol} {nodes}")]
            }
            ("gossip", 2..=9) => {
                vec![format!("cluster gossip {nodes}"), "set detail high".to_owned()]
            }
            ("slots", 6 | 8) => vec![format!("cluster slots {shards}+{shards}")],
            ("auto", 6 | 8) => vec![format!("cluster auto {shards}")],
            ("linearizable", 3..=7) => {
                vec![format!("cluster shard {nodes}"), "set consistency linearizable".to_owned()]
            }
            _ => return Err(NO_SUCH_CLUSTER.to_owned()),
        })
    }
}

fn check_line(line: &str) -> Result<(), String> {
    if line.len() > ACTION_BYTES_MAX || line.contains(char::is_control) {
        return Err(format!("an action is one line of at most {ACTION_BYTES_MAX} bytes"));
    }
    let verb = line.split_whitespace().next().unwrap_or_default();
    if !VERBS.contains(&verb) {
        return Err(format!("`{verb}` is not an action of the sandbox: use {}", VERBS.join(", ")));
    }
    Ok(())
}

/// The linearizability checker cannot be cancelled, and its limit applies to each config
/// separately.
fn check_single_config(story: &Story) -> Result<(), String> {
    for line in &story.lines {
        if let Step::Request(Request { operation: Operation::Write(changes), .. }) = &line.step
            && story.setup.protocol.is_consensus()
            && (changes.len() > 1 || changes[0].0 != story.setup.key())
        {
            return Err("a session has only one config: use `write NODE VALUE`".to_owned());
        }
    }
    Ok(())
}

//! The comparison: one register in each protocol, under the same faults.
//!
//! Each cell is a story (`compare/faults.rs`), played with several seeds. All figures come from
//! what its clients were told, and from its trace (`compare/measures.rs`).

mod contenders;
mod faults;
mod measures;
mod results;
mod summary;
mod traffic;

pub use results::{Costs, Effects, Results, Side, Span, Spread, Trouble};
pub use traffic::{Rate, Traffic};

use crate::{
    Story,
    play::{Run, TIME_MAX},
    trace::{Text, Trace},
};
use base::Duration;
use contenders::{CONTENDERS, Contender};
use faults::Scenario;
use serde::Serialize;
use std::{collections::BTreeMap, sync::Mutex};

/// The size and network of the comparison whose results ship with the program.
const RECORDED: (usize, Network) = (5, Network::Lan);
const SEEDS: [u64; 3] = [1, 2, 3];
/// A run lasts at least this long. The fault lasts from `FROM` to `UNTIL`.
const LENGTH: Duration = Duration::from_secs(14);
const FROM: Duration = Duration::from_secs(2);
const UNTIL: Duration = Duration::from_secs(9);
/// Each client writes and reads at this interval.
const INTERVAL: Duration = Duration::from_millis(250);

/// Number of simulated runs that have ended, out of all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Progress {
    pub done: usize,
    pub total: usize,
}

/// Called before the first run and after each one, by one thread at a time.
type Report<'a> = &'a (dyn Fn(Progress) + Sync);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Network {
    /// A message takes 0.5 ms.
    Lan,
    /// A message takes 30 ms.
    Wan,
}

/// Times are in seconds, unless a field says otherwise.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Comparison {
    pub source: &'static str,
    pub nodes: usize,
    pub network: Network,
    pub seeds: Vec<u64>,
    pub length: f64,
    /// Begin and end of each fault.
    pub from: f64,
    pub until: f64,
    pub protocols: Vec<Column>,
    pub faults: Vec<Row>,
    /// The recorded traffic of idle clusters, by size. It does not depend on `nodes` or `network`.
    pub traffic: Vec<Traffic>,
    /// Failures of the runs.
    pub failures: Vec<String>,
    /// The measurements alone, for recording.
    #[serde(skip)]
    pub results: Results,
}

/// A protocol with its settings.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Column {
    pub id: &'static str,
    pub name: Text,
    pub detail: Text,
    /// Whether reads fall back to stale data. That is a feature of Trine, not of the protocol, so
    /// it is shown only on request.
    pub is_stale_fallback: bool,
    #[serde(flatten)]
    pub costs: Costs,
}

/// A fault. Its nodes count from 0, and the first one is in charge of the register.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Row {
    pub id: &'static str,
    pub name: Text,
    pub detail: Text,
    pub note: Text,
    pub dead: Vec<usize>,
    pub slow: Vec<usize>,
    pub cut: Vec<(usize, usize)>,
    /// Each side has one client.
    pub sides: Vec<Text>,
    /// By the ids of the protocols.
    pub runs: BTreeMap<&'static str, Cell>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cell {
    #[serde(flatten)]
    pub effects: Effects,
    pub say: Text,
    /// Name and text of the story of the first seed.
    pub story: String,
    pub text: String,
}

impl Comparison {
    /// The comparison that ships with the program, if it has this size and network.
    #[must_use]
    pub fn recorded(nodes: usize, network: Network) -> Option<Self> {
        ((nodes, network) == RECORDED)
            .then(|| Self::describe(nodes, network, Results::recorded(), Vec::new()))
    }

    /// Runs the comparison on all cores.
    ///
    /// # Errors
    /// Unless `nodes` is 3, 5 or 7.
    pub fn run(nodes: usize, network: Network, report: Report<'_>) -> Result<Self, String> {
        if ![3, 5, 7].contains(&nodes) {
            return Err(format!("a comparison has 3, 5 or 7 nodes, not {nodes}"));
        }
        let scenarios = faults::scenarios(nodes);
        let costs = CONTENDERS.iter().map(|it| faults::cost_story(it, nodes, network));
        let cells = scenarios.iter().flat_map(|scenario| {
            CONTENDERS
                .iter()
                .map(|it| parse(&scenario.story_name(it), &scenario.story_text(it, nodes, network)))
        });
        let stories =
            costs.chain(cells).flat_map(|story| SEEDS.map(|seed| story.clone().with_seed(seed)));
        let runs = play_all(&stories.collect::<Vec<_>>(), report);

        let mut results = Results::default();
        let mut by_story = runs.chunks(SEEDS.len());
        for runs in by_story.by_ref().take(CONTENDERS.len()) {
            results.costs.insert(runs[0].trace.story.clone(), measures::costs(runs));
        }
        for runs in by_story {
            results.effects.insert(runs[0].trace.story.clone(), measures::effects(runs));
        }
        let failures = runs.iter().flat_map(|run| {
            let Trace { story, seed, failures, .. } = &run.trace;
            failures.iter().map(move |failure| format!("{story}, seed {seed}: {failure}"))
        });
        Ok(Self::describe(nodes, network, results, failures.collect()))
    }

    /// Plays the story of each cell.
    #[must_use]
    pub fn traces(&self, report: Report<'_>) -> Vec<Trace> {
        let cells = self.faults.iter().flat_map(|row| row.runs.values());
        let stories: Vec<Story> = cells.map(|cell| parse(&cell.story, &cell.text)).collect();
        play_all(&stories, report).into_iter().map(|run| run.trace).collect()
    }

    /// Adds names, summaries and stories to the measurements.
    fn describe(nodes: usize, network: Network, results: Results, failures: Vec<String>) -> Self {
        const COMPLETE: &str = "each story has results; record them again after adding one";
        let column = |contender: &Contender| Column {
            id: contender.id,
            name: text(contender.name),
            detail: text(contender.detail),
            is_stale_fallback: contender.is_stale_fallback,
            costs: *results.costs.get(contender.id).expect(COMPLETE),
        };
        let cell = |scenario: &Scenario, contender: &Contender| {
            let story = scenario.story_name(contender);
            let effects = results.effects.get(&story).expect(COMPLETE).clone();
            let say = summary::summary(&scenario.locations, &effects);
            Cell { effects, say, story, text: scenario.story_text(contender, nodes, network) }
        };
        let row = |scenario: Scenario| {
            let runs = CONTENDERS.iter().map(|it| (it.id, cell(&scenario, it))).collect();
            Row { runs, ..scenario.row }
        };
        Self {
            source: "simulator",
            nodes,
            network,
            seeds: SEEDS.to_vec(),
            length: LENGTH.as_secs_f64(),
            from: FROM.as_secs_f64(),
            until: UNTIL.as_secs_f64(),
            protocols: CONTENDERS.iter().map(column).collect(),
            faults: faults::scenarios(nodes).into_iter().map(row).collect(),
            traffic: Traffic::recorded(),
            failures,
            results,
        }
    }
}

fn text([en, zh]: [&str; 2]) -> Text {
    Text::new(en, zh)
}

fn parse(name: &str, text: &str) -> Story {
    Story::parse(name, text).expect("the comparison writes valid stories")
}

/// The runs are in the order of the stories, and do not depend on the threads.
fn play_all(stories: &[Story], report: Report<'_>) -> Vec<Run> {
    let total = stories.len();
    report(Progress { done: 0, total });
    let waiting = Mutex::new(stories.iter().enumerate());
    let ended = Mutex::new(BTreeMap::new());
    let next = || waiting.lock().expect("no thread panics with the lock").next();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some((position, story)) = next() {
                    let run = story.run(TIME_MAX, &|| true);
                    let mut ended = ended.lock().expect("no thread panics with the lock");
                    ended.insert(position, run);
                    report(Progress { done: ended.len(), total });
                }
            });
        }
    });
    ended.into_inner().expect("no thread has panicked").into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_counts_each_run_in_order() {
        let stories = ["a", "b", "c"].map(|name| parse(name, "> cluster gossip 2\n"));
        let reports = Mutex::new(Vec::new());
        let runs = play_all(&stories, &|it| reports.lock().unwrap().push((it.done, it.total)));
        assert_eq!(reports.into_inner().unwrap(), [(0, 3), (1, 3), (2, 3), (3, 3)]);
        assert!(runs.iter().map(|run| run.trace.story.as_str()).eq(["a", "b", "c"]));
    }
}

//! The comparison: one register in each protocol, under the same faults.
//!
//! Each cell is a story (`compare/faults.rs`), played with several seeds. All figures come from what its clients were told, and
//! from its trace (`compare/measures.rs`).

mod faults;
mod measures;

use crate::{
    Story,
    play::{Run, TIME_MAX},
    trace::{Protocol, Text, Trace},
};
use base::{Duration, Engine};
use faults::Scenario;
use serde::Serialize;
use std::sync::Mutex;

const SEEDS: [u64; 3] = [1, 2, 3];
/// A run lasts at least this long. The fault lasts from `FROM` to `UNTIL`.
const LENGTH: Duration = Duration::from_secs(14);
const FROM: Duration = Duration::from_secs(2);
const UNTIL: Duration = Duration::from_secs(9);
/// Each client writes and reads at this interval.
const INTERVAL: Duration = Duration::from_millis(250);

/// A protocol in the comparison.
struct Contender {
    id: Protocol,
    /// Its word in `cluster`.
    word: &'static str,
    name: &'static str,
    holds: [&'static str; 2],
    /// A key that `n1` is in charge of, in clusters of all sizes.
    key: &'static str,
}

impl Contender {
    const fn consensus(engine: Engine) -> Self {
        Self {
            id: Protocol::Consensus(engine),
            word: engine.name(),
            name: engine.title(),
            holds: ["a config", "一项配置"],
            key: "value",
        }
    }
}

const CONTENDERS: [Contender; 6] = [
    Contender::consensus(Engine::Raft),
    Contender::consensus(Engine::Paxos),
    Contender::consensus(Engine::Zab),
    Contender {
        id: Protocol::Distro,
        word: "distro",
        name: "Distro",
        holds: ["an instance", "一个实例"],
        key: "X",
    },
    Contender {
        id: Protocol::Slots,
        word: "slots",
        name: "Slots",
        holds: ["a cache key", "一个缓存键"],
        key: "hello",
    },
    Contender {
        id: Protocol::Auto,
        word: "auto",
        name: "Auto",
        holds: ["a cache key", "一个缓存键"],
        key: "hello",
    },
];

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
    /// Failures of the runs.
    pub failures: Vec<String>,
}

/// A protocol, and the costs of one write at the node in charge, without faults.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Column {
    pub id: Protocol,
    pub name: &'static str,
    pub holds: Text,
    /// In milliseconds.
    pub latency: Spread,
    /// Between nodes, without periodic ones. `bytes` is their size, without TCP and TLS.
    pub messages: Spread,
    pub bytes: Spread,
    /// On all nodes together.
    pub fsyncs: Spread,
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
    pub runs: std::collections::BTreeMap<Protocol, Cell>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cell {
    pub sides: Vec<Side>,
    /// Acknowledged writes that never reached the node whose data prevails after the fault.
    pub lost: Spread,
    /// Time from the end of the fault until all nodes agree; `None` if they did not in some run.
    pub agree: Option<Spread>,
    pub say: Text,
    /// Name and text of the story of the first seed.
    pub story: String,
    pub text: String,
    #[serde(skip)]
    pub trace: Trace,
}

/// From, until, and `refused` or `stale`.
pub type Span = (f64, f64, &'static str);

/// What the client of one side has seen.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Side {
    /// The troubles of the first seed. *Refused* is a pause in which no request succeeds.
    pub write: Vec<Span>,
    pub read: Vec<Span>,
    /// Shares of the time of the fault: writes succeed, reads succeed, reads return a replaced value.
    pub writes: Spread,
    pub reads: Spread,
    pub stale: Spread,
    /// Longest time for which the value that a read returned had been replaced.
    pub staleness: Spread,
}

/// A figure of several seeds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Spread {
    pub median: f64,
    pub min: f64,
    pub max: f64,
}

impl Spread {
    fn of(values: impl IntoIterator<Item = f64>) -> Self {
        let mut values: Vec<f64> = values.into_iter().map(rounded).collect();
        values.sort_by(f64::total_cmp);
        let at = |position: usize| values.get(position).copied().unwrap_or(f64::NAN);
        Self { median: at(values.len() / 2), min: at(0), max: at(values.len().saturating_sub(1)) }
    }
}

fn rounded(value: f64) -> f64 {
    // Adding zero turns a negative zero into a positive one.
    (value * 1000.0).round() / 1000.0 + 0.0
}

/// Runs the comparison on all cores.
///
/// # Errors
/// Unless `nodes` is 3, 5 or 7.
pub fn compare(nodes: usize, network: Network) -> Result<Comparison, String> {
    if ![3, 5, 7].contains(&nodes) {
        return Err(format!("a comparison has 3, 5 or 7 nodes, not {nodes}"));
    }
    let scenarios = faults::scenarios(nodes);
    let costs = CONTENDERS.iter().map(|contender| faults::cost_story(contender, nodes, network));
    let cells = scenarios
        .iter()
        .flat_map(|it| CONTENDERS.iter().map(|contender| it.story(contender, nodes, network)));
    let stories =
        costs.chain(cells).flat_map(|story| SEEDS.map(|seed| story.clone().with_seed(seed)));
    let runs = play_all(&stories.collect::<Vec<_>>());
    let failures = runs.iter().map(|run| &run.trace).flat_map(|trace| {
        trace
            .failures
            .iter()
            .map(|failure| format!("{}, seed {}: {failure}", trace.story, trace.seed))
    });
    let mut seeded = runs.chunks(SEEDS.len());
    let mut next = || seeded.next().expect("each story has run");
    let protocols = CONTENDERS.iter().map(|contender| measures::costs(contender, next())).collect();
    let row = |Scenario { row, .. }: Scenario| {
        let runs =
            CONTENDERS.iter().map(|contender| (contender.id, measures::cell(&row.sides, next())));
        Row { runs: runs.collect(), ..row }
    };
    Ok(Comparison {
        source: "simulator",
        nodes,
        network,
        seeds: SEEDS.to_vec(),
        length: LENGTH.as_secs_f64(),
        from: FROM.as_secs_f64(),
        until: UNTIL.as_secs_f64(),
        protocols,
        faults: scenarios.into_iter().map(row).collect(),
        failures: failures.collect(),
    })
}

/// The runs are in the order of the stories, and do not depend on the threads.
fn play_all(stories: &[Story]) -> Vec<Run> {
    let mut runs: Vec<Option<Run>> = stories.iter().map(|_| None).collect();
    let work = Mutex::new(stories.iter().zip(&mut runs));
    let next = || work.lock().expect("no thread panics with the lock").next();
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                std::iter::from_fn(next)
                    .for_each(|(story, run)| *run = Some(story.run(TIME_MAX, &|| true)))
            });
        }
    });
    runs.into_iter().flatten().collect()
}

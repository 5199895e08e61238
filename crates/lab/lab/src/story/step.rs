//! The steps of a story, and their grammar.

use super::{
    CacheConsistency, Detail, Setup,
    setup::{LATENCY, NO_CLUSTER},
    words::{self, ANY_TIME, Words},
};
use crate::{
    play::{EVENTS_MAX, MILESTONES, TIME_MAX},
    trace::{Client, Node, Protocol},
};
use base::Duration;

/// Shortest interval of `every`.
const INTERVAL_MIN: Duration = Duration::from_millis(20);
/// Maximum number of configs in one `write`.
const WRITES_MAX: usize = 4;
/// Maximum number of nodes in all clusters of a `sweep` together. Memory and time grow with the
/// square of a size.
const SWEEP_NODES_MAX: u64 = 1500;
const SWEEP_SIZE_MAX: u64 = 1000;

const COMMON: [&str; 15] = [
    "cluster",
    "set",
    "until",
    "show",
    "measure",
    "split",
    "cut",
    "heal",
    "slow",
    "stop",
    "kill",
    "power-off",
    "start",
    "pause",
    "drop",
];
const OF_CLIENTS: [&str; 6] = ["client", "write", "read", "every", "count", "slow-disk"];
const OF_REGISTRY: [&str; 5] = ["register", "deregister", "list", "call", "crash"];
const OF_CONSENSUS: [&str; 1] = ["timeout"];
const OF_SLOTS: [&str; 1] = ["assign"];
const OF_AUTO: [&str; 3] = ["move", "load", "configure"];
const OF_GOSSIP: [&str; 2] = ["announce", "sweep"];

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// `cluster`, `set` or `client`. It has taken effect in the [`Setup`].
    Setup,
    SetSeed,
    /// Changes the setting of all nodes, from their next start on.
    Configure(CacheConsistency),
    Fault(Fault),
    Request(Request),
    /// Repeats a request at an interval.
    Every(Duration, Request),
    EveryOff,
    Wait(Duration),
    /// With a time, the step gives up after it, and the story goes on.
    Until(Goal, Option<Duration>),
    /// Prints the state of each node.
    Show,
    /// Prints the time, messages and fsyncs since the last `Measure`.
    Measure,
    /// Prints the outcomes of the repeated requests since the last `Count`.
    Count,
    /// Spreads one piece of news in separate clusters of these sizes.
    Sweep(Vec<usize>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Fault {
    /// Cuts these nodes from the others.
    Split(Vec<Node>),
    Cut {
        from: Node,
        to: Node,
        both_ways: bool,
    },
    /// Mends one link.
    Mend(Node, Node),
    /// Ends all cuts and delays.
    Heal,
    /// Changes the latency of the links of one node, or of all links.
    Slow(Option<Node>, Duration),
    SlowDisk(Node, Duration),
    Process(Vec<Node>, ProcessChange),
    /// Loses one message in flight. `ordinal` counts from 1, among those with these ends and this
    /// name, oldest first.
    Drop {
        from: Node,
        to: Node,
        name: String,
        ordinal: usize,
    },
    /// The election timers of these nodes expire.
    Timeout(Vec<Node>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProcessChange {
    Stop,
    /// The process dies. Its machine closes its connections and refuses new ones, so peers notice
    /// at once.
    Kill,
    /// The machine dies, and loses what it has not fsynced. Peers notice only its silence.
    PowerOff,
    Start,
    Pause(Duration),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Request {
    pub(crate) client: Client,
    pub(crate) operation: Operation,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Operation {
    /// Writes keys and values at once. A missing value is numbered: `v1`, `v2` and so on.
    Write(Vec<(String, Option<String>)>),
    Read {
        key: String,
        consistency: Option<String>,
    },
    Register {
        instance: String,
        value: Option<String>,
    },
    Deregister(String),
    /// An instance dies: it sends no more beats, and calls to it fail.
    Crash(String),
    List,
    /// Looks up the service, and calls one of its instances.
    Call(Resilience),
    /// A node changes its own record, which gossip then spreads.
    Announce,
    /// An operator gives these slots, first and last, to the store of the client.
    Assign((u16, u16)),
    /// An operator moves these slots, first and last, to the shard of a store.
    Move {
        slots: (u16, u16),
        to: Node,
    },
    /// From now on, reads of a key take this share of a core.
    Load {
        key: String,
        percent: u64,
    },
}

impl Operation {
    /// Whether it goes to the registry in every cluster.
    pub(crate) fn is_for_registry(&self) -> bool {
        matches!(
            self,
            Self::Register { .. }
                | Self::Deregister(_)
                | Self::Crash(_)
                | Self::List
                | Self::Call(_)
        )
    }
}

/// What a caller does about failures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Resilience {
    /// It uses its last list while it gets no new one.
    pub(crate) cache: bool,
    /// It tries the next instance after a failed call.
    pub(crate) retry: bool,
    /// It avoids an instance for some time after a failed call.
    pub(crate) breaker: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Goal {
    /// This time since the start.
    Time(Duration),
    /// No request of this client, or of any, is pending.
    Answer(Option<String>),
    Agreement,
    /// The end of the current round of gossip.
    Round,
    /// The next event that `word` of [`MILESTONES`] describes.
    Milestone {
        word: &'static str,
        subject: Option<String>,
        node: Option<Node>,
    },
}

impl Step {
    /// Reads a step without its `>`. Steps that describe the cluster change `setup`.
    pub(super) fn parse(text: &str, setup: &mut Setup) -> Result<Self, String> {
        let mut words = Words::new(text);
        let step = match words.peek().and_then(|word| word.strip_prefix('+')) {
            Some(time) => {
                words.next("a time").and(words::duration(time, ANY_TIME).map(Self::Wait))?
            }
            None => Self::read(read_verb(&mut words, setup)?, &mut words, setup)?,
        };
        words.end()?;
        if let Self::Request(request) | Self::Every(_, request) = &step {
            setup.count_names(&request.operation)?;
        }
        setup.has_begun |= !matches!(step, Self::Setup | Self::SetSeed);
        if setup.has_begun && setup.nodes.is_empty() {
            return Err(NO_CLUSTER.to_owned());
        }
        Ok(step)
    }

    fn read(verb: &str, words: &mut Words<'_>, setup: &mut Setup) -> Result<Self, String> {
        Ok(match verb {
            "cluster" => setup.read_cluster(words).map(|()| Self::Setup)?,
            "set" if setup.read_setting(words)? == "seed" => Self::SetSeed,
            "set" => Self::Setup,
            _ if setup.nodes.is_empty() => return Err(NO_CLUSTER.to_owned()),
            "client" => setup.read_client(words).map(|()| Self::Setup)?,
            "until" => Self::read_until(words, setup)?,
            "configure" => {
                words.one_of("a setting", &["consistency"])?;
                Self::Configure(CacheConsistency::read(words)?)
            }
            "show" => Self::Show,
            "measure" => Self::Measure,
            "count" => Self::Count,
            "sweep" => Self::read_sweep(words, setup)?,
            "every" if words.skip("off") => Self::EveryOff,
            "every" => {
                let interval = words.duration(INTERVAL_MIN..=TIME_MAX)?;
                let mut verbs = verbs(setup);
                verbs.retain(|verb| ["write", "read", "list", "call"].contains(verb));
                let verb = words.one_of("a request", &verbs)?;
                Self::Every(interval, Request::read(verb, words, setup)?)
            }
            "write" | "read" | "announce" | "assign" => {
                Self::Request(Request::read(verb, words, setup)?)
            }
            _ if OF_REGISTRY.contains(&verb) || OF_AUTO.contains(&verb) => {
                Self::Request(Request::read(verb, words, setup)?)
            }
            _ => Self::Fault(Fault::read(verb, words, &setup.nodes)?),
        })
    }

    fn read_until(words: &mut Words<'_>, setup: &Setup) -> Result<Self, String> {
        let patience = words.take_suffix("or").map(|time| words::duration(time, ANY_TIME));
        match (Goal::read(words, setup)?, patience.transpose()?) {
            (Goal::Time(_) | Goal::Round, Some(_)) => {
                Err("this time always comes: remove `or` and the time after it".to_owned())
            }
            (goal, patience) => Ok(Self::Until(goal, patience)),
        }
    }

    fn read_sweep(words: &mut Words<'_>, setup: &mut Setup) -> Result<Self, String> {
        let sizes = (0..words.len().max(1)).map(|_| words.number("a size", 2..=SWEEP_SIZE_MAX));
        let sizes = sizes.collect::<Result<Vec<_>, _>>()?;
        if std::mem::replace(&mut setup.has_sweep, true)
            || sizes.iter().sum::<u64>() > SWEEP_NODES_MAX
        {
            return Err(format!(
                "a story has one sweep, with at most {SWEEP_NODES_MAX} nodes in all"
            ));
        }
        Ok(Self::Sweep(sizes.into_iter().map(|size| size as usize).collect()))
    }

    /// Whether a line without `>` begins like a step. No output does, unless a client has such a
    /// name.
    pub(super) fn is_forgotten(line: &str, setup: &Setup) -> bool {
        let word = line.split(' ').next().unwrap_or_default();
        (word.starts_with('+') || verbs(setup).contains(&word))
            && setup.callers().all(|it| it.id != word)
    }

    pub(crate) fn has_output(&self) -> bool {
        matches!(self, Self::Until(..) | Self::Show | Self::Measure | Self::Count | Self::Sweep(_))
    }
}

fn verbs(setup: &Setup) -> Vec<&'static str> {
    match setup.protocol {
        Protocol::Consensus(_) => [&COMMON[..], &OF_CLIENTS, &OF_REGISTRY, &OF_CONSENSUS].concat(),
        Protocol::Distro => [&COMMON[..], &OF_CLIENTS, &OF_REGISTRY].concat(),
        Protocol::Slots if setup.detail == Detail::Keys => {
            [&COMMON[..], &OF_CLIENTS, &OF_SLOTS, &OF_REGISTRY].concat()
        }
        Protocol::Slots => [&COMMON[..], &OF_CLIENTS, &OF_SLOTS].concat(),
        Protocol::Auto => [&COMMON[..], &OF_CLIENTS, &OF_AUTO].concat(),
        Protocol::Gossip => [&COMMON[..], &OF_GOSSIP].concat(),
    }
}

fn read_verb(words: &mut Words<'_>, setup: &Setup) -> Result<&'static str, String> {
    words.one_of("a step of this cluster", &verbs(setup))
}

impl Fault {
    fn read(verb: &str, words: &mut Words<'_>, nodes: &[Node]) -> Result<Self, String> {
        let other_than = |node| nodes.iter().copied().filter(|it| *it != node).collect::<Vec<_>>();
        Ok(match verb {
            "split" => Self::Split(words.nodes(nodes)?),
            "cut" => {
                let (from, both_ways) = (words.node(nodes)?, !words.skip("->"));
                Self::Cut { from, to: words.node(&other_than(from))?, both_ways }
            }
            "heal" => match words.optional(|words| words.node(nodes))? {
                Some(node) => Self::Mend(node, words.node(&other_than(node))?),
                None => Self::Heal,
            },
            "slow" => {
                let node = (words.len() > 1).then(|| words.node(nodes)).transpose()?;
                Self::Slow(node, words.duration(LATENCY)?)
            }
            "slow-disk" => Self::SlowDisk(words.node(nodes)?, words.duration(ANY_TIME)?),
            "stop" => Self::Process(words.nodes(nodes)?, ProcessChange::Stop),
            "kill" => Self::Process(words.nodes(nodes)?, ProcessChange::Kill),
            "power-off" => Self::Process(words.nodes(nodes)?, ProcessChange::PowerOff),
            "start" => Self::Process(words.nodes(nodes)?, ProcessChange::Start),
            "timeout" => Self::Timeout(words.nodes(nodes)?),
            "drop" => {
                let from = words.node(nodes)?;
                let to = words.node(&other_than(from))?;
                let name = words.name("a type of message")?;
                let ordinal =
                    words.optional(|words| words.number("a position", 1..=EVENTS_MAX as u64))?;
                Self::Drop { from, to, name, ordinal: ordinal.unwrap_or(1) as usize }
            }
            "pause" => {
                let node = words.node(nodes)?;
                Self::Process(vec![node], ProcessChange::Pause(words.duration(ANY_TIME)?))
            }
            _ => unreachable!("`{verb}` is in no list of verbs"),
        })
    }
}

fn read_client(words: &mut Words<'_>, setup: &Setup) -> Result<Client, String> {
    let callers: Vec<Client> = setup.callers().collect();
    let names: Vec<&str> = callers.iter().map(|client| client.id.as_str()).collect();
    let name = words.one_of("a client or a node", &names)?;
    Ok(callers.iter().find(|client| client.id == name).expect("it is one of them").clone())
}

impl Request {
    fn read(verb: &str, words: &mut Words<'_>, setup: &Setup) -> Result<Self, String> {
        if verb == "crash" {
            let instance = words.name("an instance")?;
            let client = Client { id: instance.clone(), node: setup.nodes[0] };
            return Ok(Self { client, operation: Operation::Crash(instance) });
        }
        if verb == "load" {
            let (key, share) = (words.name("a key")?, words.next("a share such as `20%`")?);
            let percent = words::number(share.trim_end_matches('%'), "a percentage", 0..=100)?;
            let client = Client { id: key.clone(), node: setup.nodes[0] };
            return Ok(Self { client, operation: Operation::Load { key, percent } });
        }
        let client = read_client(words, setup)?;
        let instance = |words: &mut Words<'_>| {
            let name = words.optional(|words| words.name("an instance"))?;
            Ok::<_, String>(name.unwrap_or_else(|| client.id.clone()))
        };
        let operation = match verb {
            "write" => read_write(words, setup)?,
            "read" => read_read(words, setup)?,
            "register" => Operation::Register {
                instance: instance(words)?,
                value: words.optional(|words| words.name("a value"))?,
            },
            "deregister" => Operation::Deregister(instance(words)?),
            "list" => Operation::List,
            "call" => {
                let means = (0..words.len())
                    .map(|_| words.one_of("a means", &["cache", "retry", "breaker"]));
                let means = means.collect::<Result<Vec<_>, _>>()?;
                let [cache, retry, breaker] =
                    ["cache", "retry", "breaker"].map(|it| means.contains(&it));
                Operation::Call(Resilience { cache, retry, breaker })
            }
            "announce" => Operation::Announce,
            "assign" => Operation::Assign(read_slots(words)?),
            "move" => Operation::Move { slots: read_slots(words)?, to: words.node(&setup.nodes)? },
            _ => unreachable!("`{verb}` is in no list of verbs"),
        };
        Ok(Self { client, operation })
    }
}

/// Reads `SLOT` or `FIRST-LAST`.
fn read_slots(words: &mut Words<'_>) -> Result<(u16, u16), String> {
    let range = words.next("slots such as `0-99`")?;
    let (first, last) = range.split_once('-').unwrap_or((range, range));
    let slot = |word, min| words::number(word, "a slot", min..=u64::from(shards::SLOTS - 1));
    let first = slot(first, 0)?;
    Ok((first as u16, slot(last, first)? as u16))
}

/// Reads `[VALUE]` or `KEY VALUE…`.
fn read_write(words: &mut Words<'_>, setup: &Setup) -> Result<Operation, String> {
    if words.len() < 2 {
        let value = words.optional(|words| words.name("a value"))?;
        return Ok(Operation::Write(vec![(setup.key().to_owned(), value)]));
    }
    // Only the log can change several keys at once.
    let len_max = if setup.protocol.is_consensus() { WRITES_MAX } else { 1 };
    let pairs = (0..words.len().div_ceil(2).min(len_max))
        .map(|_| Ok((words.name("a key")?, Some(words.name("a value")?))));
    pairs.collect::<Result<_, String>>().map(Operation::Write)
}

/// Reads `[KEY] [consistency=LEVEL]`.
fn read_read(words: &mut Words<'_>, setup: &Setup) -> Result<Operation, String> {
    const LEVEL: &str = "consistency=";
    let has_key = words.peek().is_some_and(|word| !word.contains('='));
    let key = if has_key { words.name("a key")? } else { setup.key().to_owned() };
    let consistency = words.optional(|words| {
        let word = words.next("a level")?;
        let Some(level) = word.strip_prefix(LEVEL) else {
            return Err(format!("`{word}` is not an option of `read`: did you mean `{LEVEL}`?"));
        };
        if !setup.protocol.is_consensus() {
            return Err(
                "only `cluster raft`, `paxos` and `zab` have levels of consistency".to_owned()
            );
        }
        let name = level.split('(').next().unwrap_or_default();
        Words::new(name)
            .one_of("a level", &["stale", "bounded", "session", "linearizable", "auto"])?;
        let is_valid = level.parse::<base::Demand>().is_ok();
        is_valid.then(|| level.to_owned()).ok_or(format!(
            "`{level}` is not a level: write it like `bounded(2s)` or `auto(2s,50ms)`"
        ))
    })?;
    Ok(Operation::Read { key, consistency })
}

impl Goal {
    fn read(words: &mut Words<'_>, setup: &Setup) -> Result<Self, String> {
        if words.peek().is_some_and(|word| word.starts_with(|it: char| it.is_ascii_digit())) {
            return words.duration(ANY_TIME).map(Self::Time);
        }
        let of_protocol =
            MILESTONES.iter().filter(|(_, used_by)| used_by.contains(&setup.protocol));
        let mut valid =
            vec!["agreed", if setup.protocol == Protocol::Gossip { "round" } else { "answer" }];
        valid.extend(of_protocol.map(|(word, _)| *word));
        Ok(match words.one_of("something to wait for", &valid)? {
            "agreed" => Self::Agreement,
            "round" => Self::Round,
            "answer" => {
                Self::Answer(words.optional(|words| read_client(words, setup))?.map(|it| it.id))
            }
            word => {
                let has_subject = words.peek().is_some_and(|word| word != "at");
                let subject = has_subject.then(|| words.next("a subject")).transpose()?;
                let node = words.optional(|words| {
                    words.one_of("the word before a node", &["at"])?;
                    words.node(&setup.nodes)
                })?;
                Self::Milestone { word, subject: subject.map(str::to_owned), node }
            }
        })
    }
}

//! The figures of the comparison. They are the same for all protocols, except for what it means that a node has a value.

use super::{
    Cell, Column, Contender, FROM, INTERVAL, LENGTH, Side, Span, Spread, UNTIL,
    faults::{CLIENTS, COST_WRITES},
    rounded,
};
use crate::{
    play::{Played, Run},
    recorder::{Answer, Call},
    trace::{EventKind, Fate, Message, Node, Outcome, Text, Trace},
};
use base::Duration;
use std::collections::BTreeSet;

/// A longer time without a successful request counts as a pause.
const PAUSE_MIN: Duration = Duration::from_millis(650);
/// A side that writes for a smaller share of the fault counts as blocked.
const BLOCKED_SHARE: f64 = 0.3;
/// The share that the longest lease covers. A side that writes no more than that, and not at the end, is blocked too.
const LEASE_SHARE: f64 = shards::LEASE.as_secs_f64() / (UNTIL.as_secs_f64() - FROM.as_secs_f64());

/// The end of a call and its answer, if it has succeeded.
fn success(call: &Call) -> Option<(Duration, &Answer)> {
    let (at, answer) = call.answer.as_ref()?;
    matches!(answer.outcome, Outcome::Ok | Outcome::Stale).then_some((at.0, answer))
}

pub(super) fn costs(contender: &Contender, runs: &[Run]) -> Column {
    let per_write = |total: fn(&Played) -> u64| {
        let of_run = |run: &Run| match &run.played[..] {
            [.., before, _, _, after] => {
                (total(after) - total(before)) as f64 / f64::from(COST_WRITES)
            }
            _ => f64::NAN,
        };
        Spread::of(runs.iter().map(of_run))
    };
    let latency = |run: &Run| {
        let times = run.calls.iter().filter_map(|call| Some(success(call)?.0 - call.at.0));
        Spread::of(times.map(|time| time.as_secs_f64() * 1000.0)).median
    };
    Column {
        id: contender.id,
        name: contender.name,
        holds: Text::new(contender.holds[0], contender.holds[1]),
        latency: Spread::of(runs.iter().map(latency)),
        messages: per_write(|played| played.traffic.messages as u64),
        bytes: per_write(|played| played.traffic.bytes as u64),
        fsyncs: per_write(|played| played.syncs),
    }
}

pub(super) fn cell(names: &[Text], runs: &[Run]) -> Cell {
    let sides: Vec<Side> = CLIENTS[..names.len()].iter().map(|client| side(client, runs)).collect();
    let agreement = |run: &Run| match &run.played[..] {
        [.., agreed, last] if last.end.0 >= LENGTH => Some((agreed.end.0 - UNTIL).as_secs_f64()),
        _ => None,
    };
    let (lost, trace) =
        (Spread::of(runs.iter().map(|run| undone(run) as f64)), runs[0].trace.clone());
    Cell {
        say: summary(names, &sides, lost),
        sides,
        lost,
        agree: runs.iter().map(agreement).collect::<Option<Vec<_>>>().map(Spread::of),
        story: trace.story.clone(),
        text: trace.text.clone(),
        trace,
    }
}

fn side(client: &str, runs: &[Run]) -> Side {
    let calls = |run: &'_ Run, is_write: bool| -> Vec<Call> {
        let is_wanted = |call: &&Call| call.client == client && call.written.is_some() == is_write;
        run.calls.iter().filter(is_wanted).cloned().collect()
    };
    let writes = |run: &Run| pauses(&calls(run, true));
    let reads = |run: &Run| pauses(&calls(run, false));
    let stale = |run: &Run| stale_spans(&calls(run, false), &run.calls);
    let worst =
        |run: &Run| calls(run, false).iter().filter_map(|read| staleness(read, &run.calls)).max();
    Side {
        write: writes(&runs[0]),
        read: [stale(&runs[0]), reads(&runs[0])].concat(),
        writes: Spread::of(runs.iter().map(|run| 1.0 - share(&writes(run)))),
        reads: Spread::of(runs.iter().map(|run| 1.0 - share(&reads(run)))),
        stale: Spread::of(runs.iter().map(|run| share(&stale(run)))),
        staleness: Spread::of(runs.iter().map(|run| worst(run).unwrap_or_default().as_secs_f64())),
    }
}

fn span(from: Duration, until: Duration, state: &'static str) -> Span {
    (rounded(from.as_secs_f64()), rounded(until.min(LENGTH).as_secs_f64()), state)
}

/// The part of the fault's time that these spans cover.
fn share(spans: &[Span]) -> f64 {
    let (from, until) = (FROM.as_secs_f64(), UNTIL.as_secs_f64());
    spans.iter().map(|span| (span.1.min(until) - span.0.max(from)).max(0.0)).sum::<f64>()
        / (until - from)
}

/// A pause begins when the next success is due, or with the fault if that is earlier.
fn pauses(calls: &[Call]) -> Vec<Span> {
    let mut times: Vec<Duration> =
        calls.iter().filter_map(success).map(|(at, _)| at.min(LENGTH)).collect();
    times.extend([Duration::ZERO, LENGTH]);
    times.sort();
    let gaps = times.windows(2).filter(|pair| pair[1] - pair[0] > PAUSE_MIN);
    let begin =
        |last: Duration| if last < FROM { FROM.min(last + INTERVAL) } else { last + INTERVAL };
    gaps.map(|pair| span(begin(pair[0]), pair[1], "refused")).collect()
}

/// If a read has returned a replaced value: the time since the acknowledgement of the first write that replaced it. This uses
/// the history, not the marks of the node.
fn staleness(read: &Call, all: &[Call]) -> Option<Duration> {
    let writes = || all.iter().filter(|call| call.written.is_some());
    let written = match &success(read)?.1.found {
        Some(value) => {
            writes().filter(|write| write.written.as_ref() == Some(value)).find_map(success)?.0
        }
        None => Duration::ZERO,
    };
    let replaced = writes()
        .filter(|write| write.at.0 >= written)
        .filter_map(success)
        .map(|(at, _)| at)
        .min()?;
    read.at.0.checked_sub(replaced)
}

fn stale_spans(reads: &[Call], all: &[Call]) -> Vec<Span> {
    let mut spans: Vec<Span> = Vec::new();
    for read in reads.iter().filter(|read| read.at.0 < LENGTH && staleness(read, all).is_some()) {
        let new = span(read.at.0, read.at.0 + INTERVAL, "stale");
        match spans.last_mut().filter(|last| new.0 - last.1 < INTERVAL.as_secs_f64() / 2.0) {
            Some(last) => last.1 = new.1,
            None => spans.push(new),
        }
    }
    spans
}

/// Number of writes that were acknowledged until the end of the fault, and never reached the node whose data prevails. Later
/// writes would hide such a loss from readers.
fn undone(run: &Run) -> usize {
    let Some(node) = prevailing(&run.trace) else { return 0 };
    let held = held_values(&run.trace, node);
    let is_own = |call: &Call| run.trace.protocol.is_cache() && call.node == node;
    let acknowledged = run
        .calls
        .iter()
        .filter(|call| success(call).is_some_and(|(at, _)| at < UNTIL) && !is_own(call));
    acknowledged
        .filter_map(|call| call.written.as_deref())
        .filter(|value| !held.contains(value))
        .count()
}

/// The last leader, the owner of the newest record at the end of the fault, or the last primary.
fn prevailing(trace: &Trace) -> Option<Node> {
    let has_key = |(first, last): &(u16, u16)| {
        trace.key.as_ref().is_some_and(|key| (*first..=*last).contains(&key.slot))
    };
    let claims = trace.events.iter().filter_map(|event| {
        let (rank, node) = match &event.kind {
            EventKind::Role(role) if role.is_serving_leader() => (None, event.node?),
            EventKind::Record(record) if event.at.0 < UNTIL => (Some(record.version), record.owner),
            EventKind::Slots { ranges } if ranges.iter().any(has_key) => (None, event.node?),
            _ => return None,
        };
        Some((rank, event.at, node))
    });
    claims.max().map(|(_, _, node)| node)
}

/// The values that a node has committed, stored as a record, or received as a replica.
fn held_values(trace: &Trace, node: Node) -> BTreeSet<&str> {
    let is_received = |it: &Message| (it.name, it.to, it.fate) == ("SET", node, Fate::Arrived);
    let values = trace.events.iter().filter_map(|event| match &event.kind {
        EventKind::Commit { value, .. } if event.node == Some(node) => Some(value),
        EventKind::Record(record) if event.node == Some(node) => record.value.as_ref(),
        EventKind::Message(message) if is_received(message) => message.value.as_ref(),
        _ => None,
    });
    values.flat_map(|values| values.split(' ')).collect()
}

fn is_blocked(side: &Side) -> bool {
    let end = UNTIL.as_secs_f64();
    let stays_refused = side.write.iter().any(|(from, until, _)| (*from..=*until).contains(&end));
    side.writes.median < if stays_refused { LEASE_SHARE } else { BLOCKED_SHARE }
}

/// The result of a cell in a few words.
fn summary(names: &[Text], sides: &[Side], lost: Spread) -> Text {
    let writing: Vec<(&Text, &Side)> =
        names.iter().zip(sides).filter(|(_, it)| !is_blocked(it)).collect();
    let pause = writing.iter().map(|(_, side)| 1.0 - side.writes.median).fold(0.0, f64::max)
        * (UNTIL - FROM).as_secs_f64();
    let (en, zh) = match writing[..] {
        [] => ("Writes stop".to_owned(), "写入停止".to_owned()),
        [(name, _)] if sides.len() > 1 => {
            (format!("Writes go on only at: {}", name.en), format!("只有{}能持续写入", name.zh))
        }
        _ if pause > 0.0 => (format!("A pause of {pause:.1} s"), format!("暂停 {pause:.1} 秒")),
        _ => ("No pause".to_owned(), "没有暂停".to_owned()),
    };
    if lost.median > 0.0 {
        return Text::new(
            format!("{en}; {} undone", lost.median),
            format!("{zh}；{} 次写入作废", lost.median),
        );
    }
    Text::new(en, zh)
}

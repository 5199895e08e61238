//! The figures of the comparison. They are the same for all protocols, except for what it means
//! that a node has a value.

use super::{
    Costs, Effects, FROM, INTERVAL, LENGTH, Side, Span, Spread, Trouble, UNTIL,
    faults::COST_WRITES, results::rounded,
};
use crate::{
    play::{Played, Run},
    recorder::{Call, CallResult},
    trace::{EventKind, Fate, Message, Node, Outcome, Trace},
};
use base::Duration;
use std::collections::BTreeSet;

/// A success that is overdue by more than this ends a pause. Without any fault, a read can be one
/// WAN round trip late.
const PAUSE_MIN: Duration = Duration::from_millis(80);

/// The end of a call and its answer, if it has succeeded.
fn success(call: &Call) -> Option<(Duration, &CallResult)> {
    let (at, answer) = call.answer.as_ref()?;
    matches!(answer.outcome, Outcome::Ok | Outcome::Stale).then_some((at.0, answer))
}

/// In milliseconds; `None` if no call has succeeded.
fn median_latency(calls: &[Call]) -> Option<f64> {
    let times = calls.iter().filter_map(|call| Some(success(call)?.0 - call.at.0));
    Some(spread_if_any(times.map(|time| time.as_secs_f64() * 1000.0))?.median)
}

fn spread_if_any(values: impl Iterator<Item = f64>) -> Option<Spread> {
    let mut values = values.peekable();
    values.peek().is_some().then(|| Spread::of(values))
}

pub(super) fn costs(runs: &[Run]) -> Costs {
    let per_write = |total: fn(&Played) -> u64| {
        let of_run = |run: &Run| match &run.played[..] {
            [.., before, _, _, after] => {
                (total(after) - total(before)) as f64 / f64::from(COST_WRITES)
            }
            _ => f64::NAN,
        };
        Spread::of(runs.iter().map(of_run))
    };
    Costs {
        latency: Spread::of(runs.iter().filter_map(|run| median_latency(&run.calls))),
        messages: per_write(|played| played.traffic.messages as u64),
        bytes: per_write(|played| played.traffic.bytes as u64),
        fsyncs: per_write(|played| played.syncs),
    }
}

pub(super) fn effects(runs: &[Run]) -> Effects {
    let agreement = |run: &Run| match &run.played[..] {
        [.., agreed, last] if last.end.0 >= LENGTH => Some((agreed.end.0 - UNTIL).as_secs_f64()),
        _ => None,
    };
    Effects {
        sides: runs[0].trace.clients.iter().map(|client| side(&client.id, runs)).collect(),
        lost: Spread::of(runs.iter().map(|run| lost_writes(run) as f64)),
        agree: runs.iter().map(agreement).collect::<Option<Vec<_>>>().map(Spread::of),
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
    let worst = |run: &Run| calls(run, false).iter().filter_map(|read| staleness(read, run)).max();
    let latency = |run: &Run| {
        let mut writes = calls(run, true);
        writes.retain(|call| call.at.0 >= FROM && success(call).is_some_and(|(at, _)| at < UNTIL));
        median_latency(&writes)
    };
    Side {
        write: writes(&runs[0]),
        read: [stale(&runs[0]), reads(&runs[0])].concat(),
        writes: Spread::of(runs.iter().map(|run| 1.0 - share(&writes(run)))),
        reads: Spread::of(runs.iter().map(|run| 1.0 - share(&reads(run)))),
        stale: Spread::of(runs.iter().map(|run| share(&stale(run)))),
        pause: Spread::of(
            runs.iter().map(|run| writes(run).iter().map(time_in_fault).fold(0.0, f64::max)),
        ),
        latency: spread_if_any(runs.iter().filter_map(latency)),
        staleness: Spread::of(runs.iter().map(|run| worst(run).unwrap_or_default().as_secs_f64())),
    }
}

fn span(from: Duration, until: Duration, state: Trouble) -> Span {
    (rounded(from.as_secs_f64()), rounded(until.min(LENGTH).as_secs_f64()), state)
}

fn time_in_fault((from, until, _): &Span) -> f64 {
    (until.min(UNTIL.as_secs_f64()) - from.max(FROM.as_secs_f64())).max(0.0)
}

/// The part of the fault's time that these spans cover.
fn share(spans: &[Span]) -> f64 {
    spans.iter().map(time_in_fault).sum::<f64>() / (UNTIL - FROM).as_secs_f64()
}

/// A pause begins when the next success is due, or with the fault if that is earlier.
fn pauses(calls: &[Call]) -> Vec<Span> {
    // Until then, the clients start one by one and follow their first redirects.
    let warm = FROM / 2;
    let mut times: Vec<Duration> =
        calls.iter().filter_map(success).map(|(at, _)| at.clamp(warm, LENGTH)).collect();
    times.extend([warm, LENGTH]);
    times.sort();
    let gaps = times.windows(2).filter(|pair| pair[1] - pair[0] > INTERVAL + PAUSE_MIN);
    let begin =
        |last: Duration| if last < FROM { FROM.min(last + INTERVAL) } else { last + INTERVAL };
    gaps.map(|pair| span(begin(pair[0]), pair[1], Trouble::Refused)).collect()
}

/// If a read is stale: the age of the oldest acknowledged write that it has missed.
///
/// The age of the returned value would not be comparable. An isolated node that accepts writes
/// always has a recent value, although it misses as much as one that rejects them.
fn staleness(read: &Call, run: &Run) -> Option<Duration> {
    let mut oldest = replaced_at(read, &run.calls)?;
    let held = held_values(run, read.node, success(read)?.0);
    let is_held = |write: &Call| write.written.as_deref().is_some_and(|it| held.contains(it));
    for client in &run.trace.clients {
        // A node that has a client's later write no longer misses the earlier ones.
        let writes = run.calls.iter().filter(|it| it.client == client.id && it.written.is_some());
        for (acknowledged, _) in writes.rev().take_while(|it| !is_held(it)).filter_map(success) {
            oldest = oldest.min(acknowledged);
        }
    }
    Some(read.at.0 - oldest)
}

/// If a read has returned a value that was replaced before it began: the time of that
/// acknowledgement. This uses the history, not the level that the node reports.
fn replaced_at(read: &Call, all: &[Call]) -> Option<Duration> {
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
    (replaced <= read.at.0).then_some(replaced)
}

fn stale_spans(reads: &[Call], all: &[Call]) -> Vec<Span> {
    let mut spans: Vec<Span> = Vec::new();
    for read in reads.iter().filter(|read| read.at.0 < LENGTH && replaced_at(read, all).is_some()) {
        let new = span(read.at.0, read.at.0 + INTERVAL, Trouble::Stale);
        match spans.last_mut().filter(|last| new.0 - last.1 < INTERVAL.as_secs_f64() / 2.0) {
            Some(last) => last.1 = new.1,
            None => spans.push(new),
        }
    }
    spans
}

/// Number of writes that were acknowledged until the end of the fault, and never reached the node
/// whose data prevails. Later writes would hide such a loss from readers.
fn lost_writes(run: &Run) -> usize {
    let Some(node) = prevailing(&run.trace) else { return 0 };
    let held = held_values(run, node, Duration::MAX);
    let acknowledged =
        run.calls.iter().filter(|call| success(call).is_some_and(|(at, _)| at < UNTIL));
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

/// The values that a node has committed, stored as a record, received as a replica or acknowledged
/// as a primary, up to a time.
fn held_values(run: &Run, node: Node, until: Duration) -> BTreeSet<&str> {
    let is_received = |it: &Message| (it.name, it.to, it.fate) == ("SET", node, Fate::Arrived);
    let events = run.trace.events.iter().take_while(|event| event.at.0 <= until);
    let values = events.filter_map(|event| match &event.kind {
        EventKind::Commit { value, .. } if event.node == Some(node) => Some(value),
        EventKind::Record(record) if event.node == Some(node) => record.value.as_ref(),
        EventKind::Message(message) if is_received(message) => message.value.as_ref(),
        _ => None,
    });
    let own = run
        .calls
        .iter()
        .filter(|call| run.trace.protocol.is_cache() && call.node == node)
        .filter(|call| success(call).is_some_and(|(at, _)| at <= until))
        .filter_map(|call| call.written.as_ref());
    values.chain(own).flat_map(|values| values.split(' ')).collect()
}

//! Checks reads that name a consistency level.
//!
//! ```text
//! floor    An answer with data meets the floor of its request.
//! budget   An answer to `auto` leaves the host within the budget, and names a reason unless it is linearizable.
//! level    The reported log index contains every entry that any node had applied when the request arrived
//!          (`linearizable`), or the reported staleness before the answer (all other levels).
//! content  The content is not older than the reported log index.
//! refusal  A refusal has a reason, and its own headers are below the floor. It needs a fault, unless the budget is the cause.
//! unknown  A staleness is unknown only after a fault.
//! ```

use super::{
    Findings, History,
    fault_periods::{FaultPeriods, instant_before},
    requests::{Epoch, epochs},
    seconds,
    stale::is_explained,
};
use crate::{
    clients::{LevelRead, LevelResponse, LevelResult},
    history::{ClientEvent, Event},
};
use base::{Consistency, Demand, Duration, Instant};

/// A timer of a simulated machine fires up to 1 ms late, and as much again if it is set anew while
/// it is overdue.
const TIMER_LATE: Duration = Duration::from_millis(2);

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("floors");
    let (faults, log, epochs) = (FaultPeriods::read(history), Log::read(history), epochs(history));
    for (at, event) in history {
        let Event::Client { machine, event: ClientEvent::LevelRead(read), .. } = event else {
            continue;
        };
        let is_interrupted = faults.of(*machine).any(|span| span.overlaps(read.arrived, *at));
        let mut wrong = vec![over_budget(read, *at).filter(|_| !is_interrupted)];
        if let Some(answer) = &read.answer {
            let degraded = needs_fault(read, answer);
            let is_excused =
                degraded.is_some() && is_explained(&faults, *machine, read.arrived, *at);
            findings.counts.require_unless(is_excused);
            let writes = epochs.get(read.key.as_str()).and_then(|epochs| epochs.last());
            wrong.extend([
                wrong_result(read, answer),
                log.false_level(read, answer),
                log.old_content(answer, writes),
                degraded.filter(|_| !is_excused),
            ]);
        }
        findings.violations.extend(wrong.into_iter().flatten().map(|what| {
            let LevelRead { key, demand, .. } = &**read;
            format!("{}: a read of {key} with `{demand}` at m{machine} {what}", seconds(*at))
        }));
    }
    findings
}

fn over_budget(read: &LevelRead, ended: Instant) -> Option<String> {
    let Demand::Auto { budget, .. } = read.demand else { return None };
    let waited = ended.since(read.arrived);
    (waited > budget + TIMER_LATE).then(|| format!("waits {waited:?}"))
}

/// Compares the result with the floor, by the headers of the answer alone.
fn wrong_result(read: &LevelRead, answer: &LevelResponse) -> Option<String> {
    let is_linearizable = answer.level == Consistency::Linearizable;
    let meets = |level| match level {
        Consistency::Stale => true,
        Consistency::Bounded(bound) => answer.staleness.is_some_and(|age| age <= bound),
        Consistency::Session => answer.index >= read.seen,
        Consistency::Linearizable => is_linearizable,
    };
    let floor = read.demand.floor();
    let is_auto = matches!(read.demand, Demand::Auto { .. });
    let what = match answer.result {
        LevelResult::Found(_) if !meets(floor) => "is answered below its floor",
        LevelResult::Found(_) if !meets(answer.level) => "is answered below the reported level",
        LevelResult::Found(_) if !is_linearizable && answer.level != floor => "gets another level",
        LevelResult::Found(_) if is_auto && !is_linearizable && !answer.has_reason => {
            "lacks a reason"
        }
        LevelResult::TooStale if meets(floor) => "is refused although its floor is met",
        LevelResult::TooStale if !answer.has_reason => "is refused without a reason",
        LevelResult::Found(_) | LevelResult::TooStale | LevelResult::Starting => return None,
    };
    let LevelResponse { level, staleness, index, .. } = answer;
    Some(format!("{what}: {level}, staleness {staleness:?}, index {index}, seen {}", read.seen))
}

/// Describes an answer that a healthy cluster does not give.
fn needs_fault(read: &LevelRead, answer: &LevelResponse) -> Option<String> {
    let has_budget = matches!(read.demand, Demand::Auto { .. });
    match answer.result {
        LevelResult::TooStale if !has_budget => Some("is refused without a fault".to_owned()),
        LevelResult::Found(_) | LevelResult::TooStale if answer.staleness.is_none() => {
            Some("has an unknown staleness without a fault".to_owned())
        }
        LevelResult::Found(_) | LevelResult::TooStale | LevelResult::Starting => None,
    }
}

/// The growth of the committed log: each new greatest index that a node has applied, with its time.
struct Log(Vec<(u64, Instant)>);

impl Log {
    fn read(history: &History) -> Self {
        let mut growth: Vec<(u64, Instant)> = Vec::new();
        for (at, event) in history {
            if let Event::Applied { applied, .. } = event
                && growth.last().is_none_or(|(greatest, _)| applied > greatest)
            {
                growth.push((*applied, *at));
            }
        }
        Self(growth)
    }

    /// Time at which a node first applied an entry after this index.
    fn outdated_at(&self, index: u64) -> Option<Instant> {
        self.0.get(self.0.partition_point(|(applied, _)| *applied <= index)).map(|(_, at)| *at)
    }

    fn false_level(&self, read: &LevelRead, answer: &LevelResponse) -> Option<String> {
        let (level, staleness, index) = (answer.level, answer.staleness?, answer.index);
        let claimed = if level == Consistency::Linearizable {
            read.arrived
        } else {
            instant_before(answer.at, staleness)
        };
        let outdated = self.outdated_at(index).filter(|outdated| *outdated < claimed)?;
        Some(format!(
            "reports {level} with a staleness of {staleness:?}, but its index {index} is outdated since {}",
            seconds(outdated)
        ))
    }

    fn old_content(&self, answer: &LevelResponse, writes: Option<&Epoch<'_>>) -> Option<String> {
        let LevelResult::Found(found) = &answer.result else { return None };
        // Every write that was acknowledged while the index was the newest one is a part of it.
        let current = self.outdated_at(answer.index).map_or(answer.at, |at| at.min(answer.at));
        let current = instant_before(current, Duration::from_nanos(1));
        let is_possible = writes.map_or(found.is_none(), |writes| {
            let mut later = writes
                .requests
                .iter()
                .filter(|write| current < write.requested && write.requested <= answer.at);
            later.any(|write| write.effect() == Some(found.as_deref()))
                || writes.possible(current).contains(&found.as_deref())
        });
        let text: String = found.iter().flat_map(|text| text.chars().take(20)).collect();
        (!is_possible).then(|| format!("returns {text:?}, which is not of index {}", answer.index))
    }
}

#[cfg(test)]
mod tests;

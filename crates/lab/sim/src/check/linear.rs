//! Checks that the requests of each config key are linearizable. Uses the search algorithm of Wing
//! and Gong, with Lowe's cache of visited states (2017).
//!
//! Contents are usually unique in a run, so a read identifies the write that it returns. An
//! acknowledged write takes effect between request and reply. A write without a reply takes effect
//! at any later time, or never. These rules also hold across crashes. So lost writes, reads of
//! uncommitted writes and reads of old content all have the same result: no valid order exists.

use super::{
    Findings, History,
    requests::{Epoch, Request, epochs},
    seconds,
};
use crate::{
    clients::md5_of,
    history::{ConfigOp, Outcome},
};
use base::Instant;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of states that one search visits. At the limit, the checker reports the key as
/// undecided.
const STATES_MAX: usize = 400_000;

/// State of a key: the number that `Key` assigns to its content, or `None` if the config does not
/// exist.
type State = Option<usize>;

/// Number of all contents that nobody has read. Nothing tells them apart.
const UNREAD: usize = usize::MAX;

#[derive(Clone, Debug)]
enum Effect {
    /// `only_over` is the content that the CAS condition requires; `None` without a condition.
    /// `Some(None)` means that the required md5 matches no published content.
    Publish {
        content: usize,
        only_over: Option<State>,
    },
    Remove,
    Read(State),
    /// A publish whose condition was not met.
    Conflict {
        expected: State,
    },
}

#[derive(Clone, Debug)]
struct Op {
    requested: Instant,
    /// `None` if there was no reply.
    replied_at: Option<Instant>,
    effect: Effect,
}

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("linear");
    for (name, epochs) in epochs(history) {
        let key = Key::read(&epochs);
        for epoch in &epochs {
            for request in &epoch.requests {
                let is_definite = matches!(
                    request.reply,
                    Some((_, Outcome::Done | Outcome::Found(_) | Outcome::Conflict))
                );
                findings.counts.require_unless(!is_definite);
            }
            findings.violations.extend(key.check_epoch(name, epoch));
        }
    }
    findings
}

/// All contents ever written to a key, with their numbers.
struct Key<'a> {
    contents: BTreeMap<&'a str, usize>,
    md5s: BTreeMap<String, usize>,
}

impl<'a> Key<'a> {
    fn read(epochs: &[Epoch<'a>]) -> Self {
        let mut key = Self { contents: BTreeMap::new(), md5s: BTreeMap::new() };
        for request in epochs.iter().flat_map(|epoch| &epoch.requests) {
            if let ConfigOp::Publish { content, .. } = request.op {
                let next = key.contents.len();
                key.md5s.insert(md5_of(content), *key.contents.entry(content).or_insert(next));
            }
        }
        key
    }

    fn check_epoch(&self, name: &str, epoch: &Epoch<'_>) -> Option<String> {
        let mut ops = Vec::new();
        for request in &epoch.requests {
            match self.op(name, request) {
                Ok(op) => ops.extend(op),
                Err(violation) => return Some(violation),
            }
        }
        ops.sort_by_key(|op| op.requested);
        drop_unread(&mut ops);
        let mut search = Search {
            ops: &ops,
            visited: BTreeSet::new(),
            longest: OpSet::default(),
            exhausted: false,
        };
        let starts: BTreeSet<State> = epoch
            .base
            .iter()
            .map(|content| content.map(|content| self.contents[content]))
            .collect();
        if starts.into_iter().any(|start| search.linearize(start)) {
            return None;
        }
        if search.exhausted {
            return Some(format!("{name}: undecided after {STATES_MAX} states"));
        }
        let left: Vec<String> = ops
            .iter()
            .enumerate()
            .filter(|(n, op)| !search.longest.has(*n) && op.replied_at.is_some())
            .take(3)
            .map(|(_, op)| format!("{:?} of {}", op.effect, seconds(op.requested)))
            .collect();
        Some(format!("{name}: no order explains the replies; cannot place {}", left.join("; ")))
    }

    fn op(&self, name: &str, request: &Request<'_>) -> Result<Option<Op>, String> {
        let requested = request.requested;
        let (replied_at, outcome) = match request.reply {
            Some((_, Outcome::Refused(_))) => return Ok(None),
            Some((_, Outcome::Unknown)) | None => (None, &Outcome::Unknown),
            Some((at, outcome)) => (Some(at), outcome),
        };
        let known = |md5: &str| self.md5s.get(md5).copied();
        let effect = match (request.op, outcome) {
            // A read that is marked as stale may return old content. The checker `stale` verifies
            // that the mark is justified.
            (ConfigOp::Query, Outcome::Unknown | Outcome::FoundStale(_)) => return Ok(None),
            (ConfigOp::Query, Outcome::Found(None)) => Effect::Read(None),
            (ConfigOp::Query, Outcome::Found(Some(content))) => {
                match self.contents.get(content.as_str()) {
                    Some(number) => Effect::Read(Some(*number)),
                    None => {
                        let start: String = content.chars().take(20).collect();
                        let at = seconds(requested);
                        return Err(format!(
                            "{name}: the read of {at} returned {start:?}, which was never published"
                        ));
                    }
                }
            }
            (ConfigOp::Publish { cas: Some(md5), .. }, Outcome::Conflict) => {
                Effect::Conflict { expected: known(md5) }
            }
            (ConfigOp::Publish { content, cas }, Outcome::Done | Outcome::Unknown) => {
                Effect::Publish {
                    content: self.contents[content.as_str()],
                    only_over: cas.as_deref().map(known),
                }
            }
            (ConfigOp::Remove, Outcome::Done | Outcome::Unknown) => Effect::Remove,
            (op, outcome) => return Err(format!("{name}: {op:?} has the outcome {outcome:?}")),
        };
        Ok(Some(Op { requested, replied_at, effect }))
    }
}

/// Removes publishes without a reply whose content was never read, because they may never have
/// taken effect. The other unread contents become [`UNREAD`]. Changes nothing if there is a CAS
/// conflict, because such a publish may have caused the conflict.
fn drop_unread(ops: &mut Vec<Op>) {
    let mut read: BTreeSet<usize> = BTreeSet::new();
    let mut conflicts = false;
    for op in ops.iter() {
        match &op.effect {
            Effect::Read(state) => read.extend(state),
            Effect::Publish { only_over, .. } => read.extend(only_over.iter().flatten()),
            Effect::Conflict { .. } => conflicts = true,
            Effect::Remove => {}
        }
    }
    if !conflicts {
        ops.retain(|op| match &op.effect {
            Effect::Publish { content, .. } => op.replied_at.is_some() || read.contains(content),
            Effect::Remove | Effect::Read(_) | Effect::Conflict { .. } => true,
        });
        for op in ops {
            if let Effect::Publish { content, .. } = &mut op.effect
                && !read.contains(content)
            {
                *content = UNREAD;
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct OpSet(Vec<u64>);

impl OpSet {
    fn has(&self, n: usize) -> bool {
        self.0.get(n / 64).is_some_and(|word| word & (1 << (n % 64)) != 0)
    }

    fn with(mut self, n: usize) -> Self {
        if self.0.len() <= n / 64 {
            self.0.resize(n / 64 + 1, 0);
        }
        self.0[n / 64] |= 1 << (n % 64);
        self
    }

    fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}

struct Search<'a> {
    ops: &'a [Op],
    visited: BTreeSet<(OpSet, State)>,
    /// Operations in the longest valid order found.
    longest: OpSet,
    exhausted: bool,
}

impl Search<'_> {
    /// Whether the operations that have a reply have a valid order that begins in this state.
    fn linearize(&mut self, start: State) -> bool {
        // Depth first, without recursion: the history of a real cluster has more writes than the
        // stack has room for.
        let mut pending = vec![(OpSet::default(), start)];
        while let Some((done, state)) = pending.pop() {
            let done = self.with_matching_reads(done, state);
            if done.len() > self.longest.len() {
                self.longest = done.clone();
            }
            if self.with_reply().all(|n| done.has(n)) {
                return true;
            }
            if self.visited.len() >= STATES_MAX {
                self.exhausted = true;
                return false;
            }
            if self.visited.insert((done.clone(), state)) {
                pending.extend(self.next_writes(&done, state).into_iter().rev());
            }
        }
        false
    }

    /// Adds the reads and conflicts that match the state. They can always be ordered first, because
    /// they do not change it.
    fn with_matching_reads(&self, mut done: OpSet, state: State) -> OpSet {
        while let Some(n) = self.enabled(&done).into_iter().find(|n| match &self.ops[*n].effect {
            Effect::Read(read) => *read == state,
            Effect::Conflict { expected } => state.is_some() && *expected != state,
            Effect::Publish { .. } | Effect::Remove => false,
        }) {
            done = done.with(n);
        }
        done
    }

    /// The result of each write that can be next.
    fn next_writes(&self, done: &OpSet, state: State) -> Vec<(OpSet, State)> {
        let overwritten = self.with_unread(done.clone());
        let write = |n: usize| match self.ops[n].effect {
            Effect::Publish { content, only_over: None } => {
                Some((overwritten.clone().with(n), Some(content)))
            }
            // A key that does not exist is inserted regardless of the condition.
            Effect::Publish { content, only_over: Some(expected) } => (state.is_none()
                || state == expected)
                .then(|| (done.clone().with(n), Some(content))),
            Effect::Remove => Some((overwritten.clone().with(n), None)),
            Effect::Read(_) | Effect::Conflict { .. } => None,
        };
        self.enabled(done).into_iter().filter_map(write).collect()
    }

    /// Adds the publishes of unread contents that can be next. They can always be ordered right
    /// before a write without a condition, which hides them. Otherwise the search would try all
    /// subsets of concurrent writes.
    fn with_unread(&self, done: OpSet) -> OpSet {
        let is_unread = |n: &usize| {
            matches!(self.ops[*n].effect, Effect::Publish { content: UNREAD, only_over: None })
        };
        self.enabled(&done).into_iter().filter(is_unread).fold(done, OpSet::with)
    }

    fn with_reply(&self) -> impl Iterator<Item = usize> {
        self.ops.iter().enumerate().filter(|(_, op)| op.replied_at.is_some()).map(|(n, _)| n)
    }

    /// Operations that can be next in the order. Such an operation is not in `done`, and was
    /// requested before any remaining operation received its reply.
    fn enabled(&self, done: &OpSet) -> Vec<usize> {
        let left = |(n, _): &(usize, &Op)| !done.has(*n);
        let first_reply =
            self.ops.iter().enumerate().filter(left).filter_map(|(_, op)| op.replied_at).min();
        self.ops
            .iter()
            .enumerate()
            .filter(left)
            .filter(move |(_, op)| first_reply.is_none_or(|first| op.requested <= first))
            .map(|(n, _)| n)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{check::test_history, history::Event};

    fn violations(script: &str) -> Vec<String> {
        check(&test_history::configs(script)).violations
    }

    #[test]
    fn many_concurrent_writes_and_repeated_contents_are_decided() {
        let concurrent: String = (0..60).map(|number| format!("1-2 set v{number}; ")).collect();
        for (script, violations) in [
            (format!("{concurrent}3-4 get v0"), 0),
            (format!("{concurrent}3-4 get v0; 5-6 get v1"), 1),
            ("1-2 set a; 3-4 set a; 5-6 set b; 7-8 get a".to_owned(), 1),
        ] {
            let found = check(&test_history::configs(&script)).violations;
            assert!(
                found.len() == violations && !found.concat().contains("undecided"),
                "{found:?}"
            );
        }
    }

    #[test]
    fn history_without_valid_order_is_reported() {
        let table = [
            ("1-2 set a; 3-4 get a", true),
            ("1-2 set a; 3-4 get", false),
            ("1-2 set a; 3-4 get b", false),
            ("1-2 set a; 3-4 set b; 5-6 get a", false),
            ("1-4 set a; 2-3 set b; 5-6 get a; 7-8 get a", true),
            ("1-4 set a; 2-3 set b; 5-6 get a; 7-8 get b", false),
            ("1-2 set a; 3-- set b; 4-5 get a; 6-7 get b", true),
            ("1-2 set a; 3-- set b; 4-5 get b; 6-7 get a", false),
            ("1-2 set a; 3-4 remove; 5-6 get", true),
            ("1-2 set a; 3-4 remove; 5-6 get a", false),
            ("1-2 set a; 3-4 set b a; 5-6 get b", true),
            ("1-2 set a; 3-4 set b; 5-6 set c a", false),
            ("1-2 set a; 3-4 set b; 5-6 conflict c a; 7-8 get b", true),
            ("1-2 set a; 3-4 conflict c a", false),
            ("1-2 set a; 3-- set b; 5-6 conflict c a; 7-8 get b", true),
            ("1-2 set a x; 3-4 get a", true),
        ];
        for (script, valid) in table {
            assert_eq!(violations(script).is_empty(), valid, "{script}: {:?}", violations(script));
        }
    }

    #[test]
    fn restored_disk_explains_only_states_since_the_copy() {
        for (read, restored, valid) in [
            ("7-8 get a", Some(2), true),
            ("7-8 get b", Some(2), true),
            ("7-8 get a", Some(4), false),
            ("7-8 get", Some(2), false),
            ("7-8 get a", None, false),
            ("7-8 get a; 9-10 get b", Some(2), false),
        ] {
            let mut history = test_history::configs(&format!("1-2 set a; 3-4 set b; {read}"));
            let as_of = restored
                .map(|as_of| Event::DiskRestored { machine: 0, as_of: test_history::at(as_of) });
            history.extend(as_of.map(|restored| (test_history::at(5), restored)));
            history.sort_by_key(|(at, _)| *at);
            assert_eq!(check(&history).violations.is_empty(), valid, "{read}, {restored:?}");
        }
    }
}

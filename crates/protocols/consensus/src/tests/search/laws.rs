//! The laws that hold in every state of the search. The numbers are those of the contract in the
//! crate's documentation.

use super::node::Facts;
use std::collections::BTreeSet;

/// The union of one kind of facts of all nodes, in order.
fn all<T: Ord>(nodes: [&Facts; 3], of: impl Fn(&Facts) -> &BTreeSet<T>) -> Vec<&T> {
    nodes.into_iter().flat_map(of).collect::<BTreeSet<_>>().into_iter().collect()
}

pub fn check(nodes: [&Facts; 3]) -> Result<(), String> {
    let (committed, applied) = (all(nodes, |it| &it.committed), all(nodes, |it| &it.applied));
    // Rule 2.
    for term in all(nodes, |it| &it.led) {
        if nodes.iter().filter(|node| node.led.contains(term)).count() > 1 {
            return Err(format!("one leader per term: two nodes have led term {term}"));
        }
    }
    // Rule 3.
    if let Some(pair) = committed.windows(2).find(|pair| pair[0].index == pair[1].index) {
        return Err(format!("one value per index: both are committed: {pair:?}"));
    }
    let skipped = all(nodes, |it| &it.skipped);
    if let Some(entry) = applied.iter().find(|entry| skipped.contains(&&entry.index)) {
        return Err(format!("one value per index: {entry:?} is both applied and skipped"));
    }
    // Rule 1. Nodes apply in the order of the indexes.
    for entry in &applied {
        if let Some(later) =
            committed.iter().find(|it| it.index < entry.index && it.term > entry.term)
        {
            return Err(format!("no old write returns: {entry:?} is applied after {later:?}"));
        }
    }
    // Rule 4. It holds for ever, so an acknowledged write survives the loss of any node.
    for entry in committed.iter().chain(&applied) {
        if nodes.iter().filter(|node| node.disk.contains(entry)).count() < 2 {
            return Err(format!("committed entries survive: {entry:?} is not on two disks"));
        }
    }
    let lost = all(nodes, |it| &it.lost);
    for entry in &applied {
        if applied.iter().any(|other| other.data == entry.data && other != entry) {
            return Err(format!("at most once: {entry:?} is applied at another index, too"));
        }
        if lost.contains(&&entry.data.len()) {
            return Err(format!("lost stays lost: {entry:?} is applied"));
        }
    }
    // Rule 5.
    match all(nodes, |it| &it.reads).into_iter().find(|(applied, index)| index < applied) {
        Some((applied, index)) => Err(format!("fresh reads: index {index} misses entry {applied}")),
        None => Ok(()),
    }
}

/// Names for the situations in which the laws have something to check.
pub fn situations(nodes: [&Facts; 3]) -> impl Iterator<Item = &'static str> {
    let (committed, applied) = (all(nodes, |it| &it.committed), all(nodes, |it| &it.applied));
    let leaders = nodes.iter().filter(|node| !node.led.is_empty()).count();
    let terms: BTreeSet<u64> = committed.iter().map(|entry| entry.term).collect();
    let skips_data = committed.iter().any(|it| !it.data.is_empty() && !applied.contains(it));
    let situations = [
        ("second leader", leaders > 1),
        ("entries of two terms committed", terms.len() > 1),
        ("value committed", !applied.is_empty()),
        ("both values committed", applied.len() > 1),
        ("both values acknowledged", all(nodes, |it| &it.acknowledged).len() > 1),
        ("proposal lost", !all(nodes, |it| &it.lost).is_empty()),
        ("old write skipped", skips_data),
        ("read after write", all(nodes, |it| &it.reads).iter().any(|(applied, _)| *applied > 0)),
    ];
    situations.into_iter().filter_map(|(name, is_reached)| is_reached.then_some(name))
}

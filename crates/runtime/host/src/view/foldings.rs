//! Cache of compared configs, so that only the first page of a namespace comparison parses all of
//! them.

use crate::mutex::{Mutex, lock};
use config::Entry;
use edge::Folding;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// Maximum number of pairs. Each takes about 100 bytes, and 700 once its entries are replaced.
const PAIRS_MAX: usize = 50_000;
/// Replaced pairs are not looked for in a smaller cache.
const PRUNED_PAIRS_MIN: usize = 1_000;

#[derive(Default)]
pub(super) struct Foldings(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// By the addresses of two entries, which are immutable. The weak pointers prevent the reuse of
    /// these addresses. They keep the allocations of the entries, but not their contents.
    results: BTreeMap<[usize; 2], ([Weak<Entry>; 2], Folding)>,
    /// Number of results after the last pruning.
    kept: usize,
}

impl Cache {
    /// Drops the pairs with a replaced entry whenever the cache has doubled, so the cost is linear.
    fn prune(&mut self) {
        if self.results.len() < (2 * self.kept).clamp(PRUNED_PAIRS_MIN, PAIRS_MAX) {
            return;
        }
        self.results.retain(|_, (pair, _)| pair.iter().all(|entry| entry.strong_count() > 0));
        // A cache that stays nearly full would be pruned for each new pair.
        if self.results.len() > PAIRS_MAX / 10 * 9 {
            self.results.clear();
        }
        self.kept = self.results.len();
    }
}

impl Foldings {
    pub(super) fn get(&self, pair: [&Arc<Entry>; 2], compare: &dyn Fn() -> Folding) -> Folding {
        let key = pair.map(|entry| Arc::as_ptr(entry).addr());
        if let Some((_, known)) = lock(&self.0).results.get(&key) {
            return *known;
        }
        let folding = compare();
        let mut cache = lock(&self.0);
        cache.prune();
        cache.results.insert(key, (pair.map(Arc::downgrade), folding));
        folding
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaced_pairs_are_dropped_and_current_ones_stay() {
        let sample: Entry = testkit::samples().remove(0);
        let entry = || Arc::new(sample.clone());
        let (foldings, folding) = (Foldings::default(), Folding { is_folded: true, cost: 0.0 });
        let [source, target] = [entry(), entry()];
        foldings.get([&source, &target], &|| folding);
        for _ in 0..3 * PRUNED_PAIRS_MIN {
            foldings.get([&source, &entry()], &|| folding);
        }
        assert!(lock(&foldings.0).results.len() <= PRUNED_PAIRS_MIN);
        assert_eq!(foldings.get([&source, &target], &|| panic!("it is cached")), folding);
    }
}

//! Cache of compared configs, so that only the first page of a namespace comparison parses all of
//! them.

use crate::mutex::{Mutex, lock};
use config::Entry;
use edge::Folding;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// Maximum number of pairs, of about 100 bytes each. A full cache is emptied.
const PAIRS_MAX: usize = 50_000;

/// Results by the addresses of two entries, which are immutable. The weak pointers prevent the
/// reuse of these addresses, without keeping the contents.
type Results = BTreeMap<[usize; 2], ([Weak<Entry>; 2], Folding)>;

#[derive(Default)]
pub(super) struct Foldings(Mutex<Results>);

impl Foldings {
    pub(super) fn get(&self, pair: [&Arc<Entry>; 2], compare: &dyn Fn() -> Folding) -> Folding {
        let key = pair.map(|entry| Arc::as_ptr(entry).addr());
        if let Some((_, known)) = lock(&self.0).get(&key) {
            return *known;
        }
        let folding = compare();
        let mut results = lock(&self.0);
        if results.len() >= PAIRS_MAX {
            results.clear();
        }
        results.insert(key, (pair.map(Arc::downgrade), folding));
        folding
    }
}

//! The ends of the listings that are due to a mass loss.

use crate::preservation::listing::{Doubt, Listing};
use base::Instant;
use std::collections::BTreeMap;

/// The number of listings that end at each time.
#[derive(Debug, Default)]
pub(super) struct MassLossEnds(BTreeMap<Instant, usize>);

impl MassLossEnds {
    /// Follows a change of a copy's listing.
    pub(super) fn count(&mut self, before: Option<Listing>, after: Option<Listing>) {
        if let Some(Listing { doubt: Doubt::ClientsLost, until, .. }) = before {
            let count = self.0.get_mut(&until).expect("it was counted");
            *count -= 1;
            if *count == 0 {
                self.0.remove(&until);
            }
        }
        if let Some(Listing { doubt: Doubt::ClientsLost, until, .. }) = after {
            *self.0.entry(until).or_default() += 1;
        }
    }

    pub(super) fn last(&self) -> Option<Instant> {
        self.0.last_key_value().map(|(end, _)| *end)
    }
}

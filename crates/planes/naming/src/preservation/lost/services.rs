//! Rule 4: the other instances of a service decide whether its fallbacks are listed.

use super::LostRecord;
use crate::preservation::listing::{Cause, Doubt, Listing, Loss, Scope};
use base::{Duration, Instant};

/// In a mass loss, an HTTP instance is lost this long before its usual timeout.
const EARLY_LOSS_TIME: Duration = Duration::from_secs(15);

/// The best instance of a service that takes traffic and is no fallback.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Others {
    None,
    /// It hides the fallbacks, but does not end them, because it may be dead as well.
    #[default]
    Held,
    Live {
        since: Instant,
    },
}

/// A service with lost records.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LostService {
    records: usize,
    held: usize,
    fallbacks: usize,
    /// Number of the fallbacks that last longer than the moment after a close, and a time by which
    /// they have ended.
    lasting: usize,
    lasting_until: Instant,
    /// Number of the fallbacks that are due to a mass loss, and a time by which they have ended.
    of_mass_loss: usize,
    mass_loss_until: Instant,
    others: Others,
    /// Whether the client of a listed fallback is back. It would get all the traffic if the other
    /// fallbacks were hidden now, although their clients are probably about to return.
    has_returned: bool,
}

impl LostService {
    /// Follows a change of a record's listing.
    pub(super) fn count(&mut self, before: Option<Listing>, after: Option<Listing>) {
        let recount = |count: &mut usize, matches: fn(Listing) -> bool| {
            *count += usize::from(after.is_some_and(matches));
            *count -= usize::from(before.is_some_and(matches));
        };
        let is_of_mass_loss =
            |it: Listing| it.scope == Scope::Fallback && it.doubt == Doubt::ClientsLost;
        let is_lasting = |it: Listing| it.scope == Scope::Fallback && it.is_lasting();
        recount(&mut self.records, |_| true);
        recount(&mut self.held, |it| it.scope == Scope::Held);
        recount(&mut self.fallbacks, |it| it.scope == Scope::Fallback);
        recount(&mut self.lasting, is_lasting);
        recount(&mut self.of_mass_loss, is_of_mass_loss);
        if self.fallbacks == 0 {
            *self = Self { records: self.records, held: self.held, ..Self::default() };
        } else if let Some(listing) = after.filter(|it| is_lasting(*it)) {
            self.lasting_until = self.lasting_until.max(listing.until);
            if is_of_mass_loss(listing) {
                self.mass_loss_until = self.mass_loss_until.max(listing.until);
            }
        }
    }

    pub(super) fn note_return(&mut self) {
        self.has_returned |= self.others == Others::None;
    }

    /// Takes the present instances of the service. Returns whether that is a change.
    pub(crate) fn set_others(&mut self, found: Others) -> bool {
        let former = self.others;
        self.has_returned &= found != Others::None;
        self.others = match (former, found) {
            (Others::Live { .. }, Others::Live { .. }) => former,
            (Others::Live { .. }, Others::Held) if self.has_returned => former,
            // A node that returns can bring held instances, which are no better than the fallbacks.
            (_, Others::Held) if self.has_returned || self.listed_of_mass_loss() > 0 => {
                Others::None
            }
            _ => found,
        };
        self.others != former
    }

    pub(crate) fn lists(&self, record: &LostRecord) -> bool {
        match (record.listing.scope, self.others) {
            (Scope::Held, _) | (Scope::Fallback, Others::None) => true,
            (Scope::Fallback, Others::Live { since }) => {
                self.has_returned && record.loss.at <= since
            }
            (Scope::Fallback, Others::Held) | (Scope::Unlisted, _) => false,
        }
    }

    pub(crate) fn live_since(&self) -> Option<Instant> {
        if let Others::Live { since } = self.others { Some(since) } else { None }
    }

    /// The time from which a live instance counts against a fallback. After an early loss, it may
    /// be cut off as well, with a connection that has yet to time out.
    pub(super) fn live_since_loss(&self, loss: Loss) -> Option<Instant> {
        let is_early = loss.cause == Cause::NoBeats && loss.mass_loss_until.is_some();
        let delay = if is_early && !self.has_returned { EARLY_LOSS_TIME } else { Duration::ZERO };
        Some(self.live_since()?.max(loss.at.after(delay)))
    }

    fn lists_fallbacks(&self) -> bool {
        self.others == Others::None || self.has_returned
    }

    /// Number of the listed fallbacks that last, and a time by which they have ended.
    pub(super) fn listed_lasting(&self) -> Option<(usize, Instant)> {
        (self.lists_fallbacks() && self.lasting > 0).then_some((self.lasting, self.lasting_until))
    }

    pub(super) fn listed_of_mass_loss(&self) -> usize {
        if self.lists_fallbacks() { self.of_mass_loss } else { 0 }
    }

    pub(super) fn listed_mass_loss_until(&self) -> Option<Instant> {
        (self.listed_of_mass_loss() > 0).then_some(self.mass_loss_until)
    }

    pub(crate) fn has_fallbacks(&self) -> bool {
        self.fallbacks > 0
    }

    pub(super) fn has_lasting_fallbacks(&self) -> bool {
        self.lasting > 0
    }

    pub(crate) fn has_held(&self) -> bool {
        self.held > 0
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records == 0
    }
}

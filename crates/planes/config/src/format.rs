//! The bytes of commands and rows. No other module knows a version of a format.
//!
//! [`Command`], [`Write`](crate::Write) and [`HistoryRow`](crate::HistoryRow) cannot be serialized,
//! so they can change freely. This module converts them to and from frozen *layouts*. Since
//! protocol 5, a layout ends with a list of tagged fields, which a new field joins.

mod decode;
mod encode;
mod history;
mod key_order;
mod layout;
pub(crate) mod request_rows;
pub(crate) mod rows;

pub(crate) use key_order::KeyOrder;
pub use layout::LoggedCommand;

use crate::{Action, Command, DetailsPatch, Reviewed, apply::Publication};
use std::collections::BTreeSet;

/// The format of a command in the log. A command has the effects that it had in the release of its
/// format, so that members of two releases agree.
///
/// This build writes only the newest one. But a node of 0.2.0 proposes writes of protocol 4 until
/// it has applied the finalization itself, so they can *follow* it in the log, where a restarted or
/// lagging node finds them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Format {
    has_fields: bool,
}

impl Format {
    pub(crate) const NEWEST: Self = Self { has_fields: true };
    pub(crate) const V4: Self = Self { has_fields: false };

    /// Whether `apply` refuses to promote a version in plain text over an encrypted config.
    pub(crate) fn checks_promoted_key(self) -> bool {
        self.has_fields
    }

    /// What history rows say about the number of configs that have changed together.
    pub(crate) fn batch_size(self, configs: u16) -> Option<u16> {
        self.has_fields.then_some(configs)
    }

    /// Whether one person may hold only a share of the pending change requests.
    pub(crate) fn limits_authors(self) -> bool {
        self.has_fields
    }

    /// Whether a config's first data key ends a rollout that has none.
    pub(crate) fn ends_plain_rollout(self) -> bool {
        self.has_fields
    }
}

impl Publication {
    /// What the history keeps of a publication. Before protocol 5, an approval was text in the
    /// note, and a bypass left no trace.
    pub(crate) fn into_recorded(mut self) -> Self {
        if self.format.has_fields {
            return self;
        }
        if let Some(Reviewed::Approved { request, approver }) = self.review.take() {
            self.note =
                format!("{} (change request {request}, approved by {approver})", self.note).into();
        }
        self
    }
}

impl Command {
    /// The command as every member will read it from the log.
    ///
    /// # Panics
    /// If the plane has not validated the command.
    #[must_use]
    pub fn into_logged(self) -> Self {
        LoggedCommand::from(self).try_into().expect("a build reads what it writes")
    }

    /// Protocol version that a member needs to read the command.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        LoggedCommand::from(self.clone()).protocol()
    }

    /// Whether its audit record and its webhook event repeat what was requested, instead of
    /// naming what has changed.
    #[must_use]
    pub fn is_reported_as_requested(&self) -> bool {
        matches!(self, Self::Write { format, .. } | Self::Decide { format, .. } if !format.has_fields)
    }
}

/// The patches of an action, in the order in which a layout lists their own keys.
fn patches_of(action: &mut Action) -> Vec<&mut DetailsPatch> {
    match action {
        Action::Publish(changes) => {
            changes.iter_mut().filter_map(|change| change.patch.as_deref_mut()).collect()
        }
        Action::Describe { details, .. } => vec![details.as_mut()],
        _ => Vec::new(),
    }
}

/// The namespaces for the webhook event of a command that is
/// [reported as requested](Command::is_reported_as_requested), from the text of its audit record.
#[must_use]
pub fn requested_namespaces(resource: &str) -> BTreeSet<Box<str>> {
    resource.split(", ").filter_map(|name| name.split('/').next()).map(Box::from).collect()
}

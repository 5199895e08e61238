//! The bytes of commands and rows. No other module knows a version of a format.
//!
//! [`Command`], [`Write`](crate::Write) and [`HistoryRow`](crate::HistoryRow) cannot be serialized,
//! so they can change freely. This module converts them to and from frozen *layouts*. The layout
//! of a write ends with a list of tagged fields, which a new field joins.

mod appended;
mod decode;
mod encode;
mod history;
pub(crate) mod key_order;
pub mod layout;
pub(crate) mod request_rows;
pub(crate) mod rows;

pub(crate) use key_order::KeyOrder;
pub use layout::LoggedCommand;

use crate::{Action, Command, DetailsPatch};

impl Command {
    /// The command as every member will read it from the log.
    ///
    /// # Panics
    /// If the plane has not validated the command.
    #[cfg(test)]
    pub(crate) fn into_logged(self) -> Self {
        LoggedCommand::from(self).try_into().expect("a build reads what it writes")
    }

    /// Protocol version that a member needs to read the command.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        LoggedCommand::from(self.clone()).protocol()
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

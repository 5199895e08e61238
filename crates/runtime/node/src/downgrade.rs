//! Keeps a downgrade possible until a namespace is protected.
//!
//! A command of the review raises the cluster's protocol version, even if it is refused or changes nothing. So until that
//! version is in use, the node judges these commands before it proposes them. Edges make a linearizable read first.

use crate::{Node, planes::Command};
use access::{Authorization, Change, Protection};
use config::ReviewCommand;
use edge::Reply;
use std::sync::Arc;

impl Node {
    /// The reply to a command that would do nothing but raise the protocol version.
    pub(crate) fn reply_without_proposal(
        &self,
        command: &Command,
        login: Option<&Authorization>,
    ) -> Option<Reply> {
        match command {
            _ if !self.raises_protocol(command) => None,
            Command::Config(command @ config::Command::Review(_)) => {
                self.denial_by_review(command, login)
            }
            Command::Access(command) if matches!(command.change, Change::SetProtection { .. }) => {
                let outcome = self.planes.access.view().outcome_without_effect(command)?;
                Some(Reply::Access(access::Reply::Outcome(outcome)))
            }
            _ => None,
        }
    }

    /// Replaces a command that overrides a protection by the ordinary one, as long as there has never been a protection. The
    /// audit record keeps the reason.
    pub(crate) fn without_needless_override(&self, command: Command) -> Command {
        match command {
            _ if !self.raises_protocol(&command) => command,
            Command::Config(config::Command::Review(ReviewCommand::Bypass(write))) => {
                Command::Config(*write)
            }
            Command::Access(mut command) => {
                if let Change::SetProtection {
                    id,
                    protection: Protection::RemoveNamespace { .. },
                } = &command.change
                {
                    command.change = Change::RemoveNamespace { id: Arc::clone(id) };
                }
                Command::Access(command)
            }
            other => other,
        }
    }

    fn raises_protocol(&self, command: &Command) -> bool {
        command.protocol() > self.planes.membership.view().protocol
    }
}

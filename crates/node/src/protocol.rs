//! Protocol versions of commands and messages, see [`cluster::PROTOCOLS`].
//!
//! A new variant gets the newest version, `PROTOCOLS.max`. If that version is already part of a release, increase it
//! first.

use crate::{Node, PeerPayload, command::Command};
use edge::Unavailable;

impl Command {
    /// Protocol version that introduced the command.
    pub(crate) fn protocol(&self) -> u16 {
        match self {
            Self::Config(command) => of_config(command),
            Self::Access(command) => of_access(&command.change),
            Self::Naming(command) => of_naming(command),
            Self::Cluster(command) => of_cluster(command),
            Self::Lock(command) => of_lock(command),
        }
    }
}

fn of_config(command: &config::Command) -> u16 {
    use config::Command as C;
    match command {
        C::PublishWithMessage { .. }
        | C::PublishGray { rule: config::GrayRule::Labels(_), .. }
        | C::RemoveGray { name: config::GrayName::Labels(_), .. } => 2,
        C::Publish { .. }
        | C::Remove { .. }
        | C::PublishGray { .. }
        | C::RemoveGray { .. }
        | C::PublishMany { .. }
        | C::PublishManyOver { .. }
        | C::Rollout(_)
        | C::RecordPast { .. } => 1,
    }
}

fn of_access(change: &access::Change) -> u16 {
    use access::Change as C;
    match change {
        C::Initialize { .. }
        | C::CreateAdministrator { .. }
        | C::CreateUser { .. }
        | C::SetPassword { .. }
        | C::RemoveUser { .. }
        | C::Grant { .. }
        | C::Revoke { .. }
        | C::Permit { .. }
        | C::Forbid { .. }
        | C::CreateNamespace { .. }
        | C::UpdateNamespace { .. }
        | C::RemoveNamespace { .. } => 1,
        C::ReplaceCacheUser { .. } => 2,
    }
}

fn of_naming(command: &naming::Command) -> u16 {
    use naming::Command as C;
    match command {
        C::Register { .. }
        | C::Deregister { .. }
        | C::CreateService { .. }
        | C::UpdateService { .. }
        | C::RemoveService { .. }
        | C::EditInstances { .. }
        | C::DeleteOverrides { .. }
        | C::UpdateCluster { .. }
        | C::SetHealth { .. }
        | C::Switch(_) => 1,
    }
}

fn of_cluster(command: &cluster::Command) -> u16 {
    use cluster::Command as C;
    match command {
        C::MakeToken { .. }
        | C::EndTokens(_)
        | C::Remove(_)
        | C::MakeSingleToken { .. }
        | C::UseToken { .. } => 1,
        C::ClaimCache(_) | C::ReleaseCache(_) => 2,
    }
}

fn of_lock(command: &lock::Command) -> u16 {
    use lock::Command as C;
    match command {
        C::Acquire { .. } | C::Renew { .. } | C::Release { .. } | C::End { .. } => 1,
        C::Enter { .. } | C::Leave { .. } | C::KeepAlive { .. } => 2,
    }
}

impl PeerPayload {
    /// Protocol version that introduced the message.
    pub(crate) fn protocol(&self) -> u16 {
        match self {
            Self::Consensus(_)
            | Self::Naming(_)
            | Self::Cluster(_)
            | Self::Query(_)
            | Self::Proposal(_) => 1,
        }
    }
}

impl Node {
    /// Reason to refuse a command: a member that cannot read it.
    pub(crate) fn refusal_of(&self, command: &Command) -> Option<Unavailable> {
        let needs = command.protocol();
        let (node, reads) = self.cluster.outdated_member(needs)?;
        Some(Unavailable::OutdatedMember { node, reads, needs })
    }
}

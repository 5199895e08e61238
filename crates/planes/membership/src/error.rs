//! Errors of settings and decoders.

use crate::InitialData;
use base::Engine;

/// Settings or bytes were refused. Nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Contradictory settings, with an explanation.
    #[error("{0}")]
    Settings(String),
    /// The node would found an empty cluster, which its settings forbid.
    #[error("this node refuses to found an empty cluster")]
    EmptyCluster(InitialData),
    /// The settings of a founder say that it never votes.
    #[error("{}", crate::non_voter::VOTER_REFUSAL)]
    Voter,
    /// The settings name another consensus engine than the identity record.
    #[error(
        "the data directory belongs to a cluster with the consensus engine {stored}, but the settings name {configured}"
    )]
    Engine { stored: Engine, configured: Engine },
    /// The format version is newer than this build.
    #[error(
        "{what} has version {found}, this build reads {known}: use the same build on all nodes"
    )]
    Version {
        what: &'static str,
        found: u8,
        /// Newest version that this build reads.
        known: u8,
    },
    /// Malformed bytes.
    #[error("{what} cannot be read: {why}")]
    Malformed { what: &'static str, why: String },
}

impl Error {
    pub(crate) fn malformed(what: &'static str, why: impl ToString) -> Self {
        Self::Malformed { what, why: why.to_string() }
    }
}

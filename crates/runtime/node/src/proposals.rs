//! The write protocol.

pub(crate) mod forward_age;
mod pending;

pub use pending::PROPOSALS_MAX;
pub(crate) use pending::{ExpiredProposal, Proposals, SentProposal, Waiter, may_be_sent};

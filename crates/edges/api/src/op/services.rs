//! Operations on services and their subscribers.

pub(crate) mod delete;
pub(crate) mod differing;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod put;
pub(crate) mod subscriber_counts;
pub(crate) mod subscribers;

//! Operations on configs: their contents, versions, listeners and archives.

pub(crate) mod archive;
pub(crate) mod at;
pub(crate) mod changes;
pub(crate) mod compare;
pub(crate) mod delete;
pub(crate) mod deleted;
pub(crate) mod diff;
pub(crate) mod effect;
pub(crate) mod get;
pub(crate) mod gray;
pub(crate) mod gray_list;
pub(crate) mod history;
pub(crate) mod list;
pub(crate) mod listener_counts;
pub(crate) mod listeners;
pub(crate) mod own_keys;
pub(crate) mod past;
pub(crate) mod plan;
pub(crate) mod promotion;
pub(crate) mod publish;
pub(crate) mod put;
pub(crate) mod retention;
pub(crate) mod revert;
pub(crate) mod rollout;
pub(crate) mod search;
pub(crate) mod validation;

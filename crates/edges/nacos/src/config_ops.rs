//! Operations on the config center, one file each, with all their request formats.

pub(crate) mod capacity;
pub(crate) mod clone;
pub(crate) mod describe;
pub(crate) mod export;
pub(crate) mod fields;
pub(crate) mod fuzzy_watch;
pub(crate) mod history;
mod history_format;
pub(crate) mod import;
pub(crate) mod listen;
pub(crate) mod listeners;
pub(crate) mod long_poll;
pub(crate) mod publish;
pub(crate) mod query;
pub(crate) mod remove;
pub(crate) mod remove_many;
pub(crate) mod search;
pub(crate) mod show_version;
mod transfer;
mod v3_format;
mod version;

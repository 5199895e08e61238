//! Steps that the commands of several nouns share.

pub(crate) mod condition;
pub(crate) mod data_directory;
pub(crate) mod event_table;
pub(crate) mod known_cache;
pub(crate) mod known_namespace;
pub(crate) mod password;
pub(crate) mod revocation;
pub(crate) mod search;
pub(crate) mod similar;
pub(crate) mod watch;

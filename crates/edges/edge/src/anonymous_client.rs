//! Clients that would be refused if login were required.

use access::Denial;
use std::{collections::BTreeSet, sync::Arc};

/// Client without a sufficient login, see [`crate::Login::Warn`] and
/// [`crate::ServerInfo::cache_anonymous_from`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnonymousClient {
    /// Address without a port.
    pub address: Arc<str>,
    /// SDK or program, as the client reports it; may be empty.
    pub agent: Arc<str>,
    /// User name of its newest request. Empty if there is none.
    pub user: Arc<str>,
    /// Reason why the client's newest request would be refused if login were required.
    pub why: Denial,
    /// Operations that the client has used, such as `read configs`.
    pub uses: BTreeSet<&'static str>,
    /// Number of its requests.
    pub requests: u64,
    /// Time of its newest request, in milliseconds since the Unix epoch.
    pub last_ms: u64,
}

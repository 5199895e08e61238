//! The DNS edge: an authoritative name server for the instances of the registry (RFC 1035).
//!
//! # Names
//!
//! | name | meaning |
//! |---|---|
//! | `SERVICE.nacos` | a service of the default group |
//! | `SERVICE.GROUP.nacos` | a service of another group |
//! | `_nacos-ip-10-0-0-1.nacos` | this address, as the target of an SRV record |
//!
//! Further labels in front of `SERVICE.GROUP` are ignored. In a name without a group, extra labels
//! are ignored only if the label before `SERVICE` starts with `_`, as in `_http._tcp.orders`.
//! Letter case is ignored unless several services would match. A, AAAA and SRV records list the
//! instances that take traffic, in random order.
//!
//! # Differences from Nacos 3.3
//!
//! * If a service exists but has no matching records, the answer is empty instead of NXDOMAIN. This
//!   happens if no instance takes traffic, or if the query asks for another record type. After
//!   NXDOMAIN, a resolver may treat all subdomains as missing (RFC 8020).
//! * Negative answers contain an SOA record, which limits the time for which resolvers keep them
//!   (RFC 2308).
//! * Names outside of the zone are refused, so that a resolver asks its next server. Nothing is
//!   forwarded.
//!
//! A query needs no state, so this edge has no session: [`Zone::respond`] reads the views and
//! returns the response.
#![forbid(unsafe_code)]

mod endpoints;
mod lookup;
mod records;
mod respond;
#[cfg(test)]
mod tests;

pub use endpoints::RecordKind;
pub use lookup::Registry;
pub use records::RECORDS_MAX;
pub use respond::{QUERY_BYTES_MAX, Transport};

use std::sync::Arc;

/// The part of the DNS that this server answers for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    /// Suffix of all names, for example `nacos`. It must pass [`Zone::is_valid_domain`].
    pub domain: String,
    /// Namespace of all services.
    pub namespace: Arc<str>,
    /// Group that is used if a queried name has no group label, as in `orders.nacos`.
    pub default_group: Arc<str>,
    /// Time for which resolvers may cache an answer, in seconds. Also applies to negative answers.
    pub ttl_s: u32,
}

impl Zone {
    /// Maximum length of `domain`. It leaves room for the longest label that an SRV target puts in
    /// front of the domain.
    pub const DOMAIN_BYTES_MAX: usize = 128;

    /// Whether a text consists of labels with letters, digits and `-`, without a final dot.
    #[must_use]
    pub fn is_valid_domain(text: &str) -> bool {
        let is_valid = |label: &str| {
            (1..=63).contains(&label.len())
                && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        text.len() <= Self::DOMAIN_BYTES_MAX && text.split('.').all(is_valid)
    }
}

impl Default for Zone {
    fn default() -> Self {
        Self {
            domain: "nacos".to_owned(),
            namespace: "public".into(),
            default_group: "DEFAULT_GROUP".into(),
            // Much shorter than the 60 s of Nacos, because resolvers can return the address of a
            // dead instance until the TTL ends.
            ttl_s: 5,
        }
    }
}

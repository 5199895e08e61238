use crate::StoreId;
use crate::bus::{Bus, LinkId};
use alloc::vec::Vec;

/// A line of `CLUSTER LINKS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkDescription {
    /// Identifies the connection. The host adds the sizes of its buffers, which the command also
    /// shows.
    pub link: LinkId,
    /// Whether the other store has opened the connection.
    pub inbound: bool,
    /// The store at the other end.
    pub node: StoreId,
    /// Time of creation in milliseconds since 1970.
    pub created: u64,
}

impl Bus {
    /// Lists the connections to known stores (`CLUSTER LINKS`).
    #[must_use]
    pub fn links(&self) -> Vec<LinkDescription> {
        let links = self.links.iter().filter_map(|(id, link)| {
            let created = self.unix_ms(Some(link.created));
            Some(LinkDescription { link: *id, inbound: link.inbound, node: link.member?, created })
        });
        links.collect()
    }
}

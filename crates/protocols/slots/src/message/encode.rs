use super::reader::IP_BYTES;
use super::{Body, Extension, Gossip, GossipEntry, Header, Message, MessageFlags, Publication};
use crate::StoreId;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::net::IpAddr;

/// Position of the frame length in the header.
const LENGTH_AT: usize = 4;

impl Message {
    /// Encodes the message as a frame.
    ///
    /// # Panics
    /// If the frame is longer than 4 GiB.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(4352);
        self.header.encode(&self.body, &mut out);
        match &self.body {
            Body::Ping(gossip) | Body::Pong(gossip) | Body::Meet(gossip) => gossip.encode(&mut out),
            Body::Fail(id) => out.extend(id.digits()),
            Body::Publish(publication) | Body::PublishShard(publication) => {
                publication.encode(&mut out);
            }
            Body::Update(update) => {
                out.extend(update.config_epoch.to_be_bytes());
                out.extend(update.owner.digits());
                out.extend(update.slots.bytes());
            }
            Body::FailoverAuthRequest
            | Body::FailoverAuthAck
            | Body::ManualFailoverStart
            | Body::Unknown(_) => {}
        }
        let length = u32::try_from(out.len()).expect("messages are limited");
        out[LENGTH_AT..LENGTH_AT + 4].copy_from_slice(&length.to_be_bytes());
        out
    }
}

impl Header {
    fn encode(&self, body: &Body, out: &mut Vec<u8>) {
        let (entries_len, extensions_len) = match body {
            Body::Ping(gossip) | Body::Pong(gossip) | Body::Meet(gossip) => {
                (gossip.entries.len() as u16, gossip.extensions.len() as u16)
            }
            _ => (0, 0),
        };
        let mut flags = self.message_flags;
        flags.add_if(extensions_len > 0, MessageFlags::EXTENSIONS);
        out.extend(b"RCmb\0\0\0\0\0\x01");
        out.extend(self.address.port.to_be_bytes());
        out.extend(body.kind().to_be_bytes());
        out.extend(entries_len.to_be_bytes());
        for number in [self.current_epoch, self.config_epoch, self.offset] {
            out.extend(number.to_be_bytes());
        }
        out.extend(self.sender.digits());
        out.extend(self.slots.bytes());
        out.extend(self.primary.as_ref().map_or([0; StoreId::DIGITS], StoreId::digits));
        put_ip(self.address.ip, out);
        out.extend(extensions_len.to_be_bytes());
        out.extend([0; 30]);
        for number in [self.address.plain_port, self.address.bus_port, self.flags.0] {
            out.extend(number.to_be_bytes());
        }
        out.push(u8::from(!self.cluster_ok));
        out.extend(flags.0);
    }
}

impl Gossip {
    fn encode(&self, out: &mut Vec<u8>) {
        self.entries.iter().for_each(|entry| entry.encode(out));
        self.extensions.iter().for_each(|extension| extension.encode(out));
    }
}

impl GossipEntry {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.id.digits());
        out.extend(self.ping_sent.to_be_bytes());
        out.extend(self.pong_received.to_be_bytes());
        put_ip(self.address.ip, out);
        let address = self.address;
        for number in [address.port, address.bus_port, self.flags.0, address.plain_port, 0] {
            out.extend(number.to_be_bytes());
        }
    }
}

impl Extension {
    fn encode(&self, out: &mut Vec<u8>) {
        let (kind, mut data) = self.parts();
        data.resize(data.len().next_multiple_of(8), 0);
        out.extend((data.len() as u32 + 8).to_be_bytes());
        out.extend(kind.to_be_bytes());
        out.extend([0; 2]);
        out.extend(data);
    }
}

impl Publication {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend((self.channel.len() as u32).to_be_bytes());
        out.extend((self.message.len() as u32).to_be_bytes());
        out.extend(&self.channel);
        out.extend(&self.message);
    }
}

fn put_ip(ip: Option<IpAddr>, out: &mut Vec<u8>) {
    let end = out.len() + IP_BYTES;
    out.extend(ip.map(|ip| ip.to_string()).unwrap_or_default().bytes());
    out.resize(end, 0);
}

//! Receives pushes by UDP for a client over HTTP v1, like SDKs before 2.0. Datagrams can be lost or
//! reordered; a list that is older than the client's own is dropped.

use crate::{
    clients::{beat::BeatClient, grpc_connection::ClientOutput, naming::parse_list},
    history::ClientEvent,
};
use base::Instant;
use bytes::Bytes;
use flate2::read::GzDecoder;
use serde_json::{Value, json};
use std::io::Read;

/// UDP port of every client.
pub(crate) const UDP_PORT: u16 = 54_951;
const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];

impl BeatClient {
    pub(crate) fn datagram(&mut self, now: Instant, bytes: &Bytes) {
        let mut text = String::new();
        if bytes.starts_with(GZIP_MAGIC) {
            let read = GzDecoder::new(&**bytes).read_to_string(&mut text);
            read.expect("the network loses datagrams and does not change them");
        } else {
            text = String::from_utf8_lossy(bytes).into_owned();
        }
        let push: Value = serde_json::from_str(&text).unwrap_or_default();
        let stamp = push["lastRefTime"].to_string();
        let ack = json!({ "type": "push-ack", "lastRefTime": stamp, "data": "" });
        self.outputs.push_back(ClientOutput::Datagram(ack.to_string().into()));
        let info = push["data"].as_str().and_then(|data| serde_json::from_str(data).ok());
        let info: Value = info.unwrap_or_default();
        let Some(mut list) = parse_list(&info) else {
            return self.events.push_back(ClientEvent::Contradiction(format!(
                "a datagram without a list: {text}"
            )));
        };
        list.service = list.service.trim_start_matches("DEFAULT_GROUP@@").to_owned();
        let newest = self.versions.get(&list.service).map_or(0, |(version, _)| *version);
        if list.version >= newest {
            self.versions.insert(list.service.clone(), (list.version, now));
            self.events.push_back(ClientEvent::Pushed(list));
        }
    }
}

//! Format of UDP datagrams: outgoing pushes and incoming confirmations.

use crate::wire::{
    json,
    service_info::{self, Selection},
};
use bytes::Bytes;
use edge::{Format, Views};
use flate2::{Compression, write::GzEncoder};
use naming::{ClusterNames, ServiceView};
use serde::Deserialize;
use std::{io::Write, sync::Arc};

/// Maximum payload of a UDP datagram over IPv4. If an instance list does not fit even when
/// compressed, it is not pushed. Subscribers then find the change at their next poll.
pub const DATAGRAM_BYTES_MAX: usize = 65_507;
/// A push of at least this size is compressed with gzip. Clients detect the compression themselves.
const GZIP_BYTES_MIN: usize = 1_024;
/// Maximum size of a confirmation. Real ones have about 70 bytes.
const ACK_BYTES_MAX: usize = 1_024;

/// Encodes a push; `None` if it does not fit into a datagram.
pub(super) fn push(
    views: &dyn Views,
    view: &Arc<ServiceView>,
    clusters: &ClusterNames,
    stamp: u64,
) -> Option<Bytes> {
    let info = service_info::encode_cached(views, view, Format::Http, &Selection::of(clusters));
    let info = std::str::from_utf8(&info).expect("our own JSON is UTF-8");
    let data = serde_json::Value::from(info).to_string();
    let text = format!("{{\"type\":\"dom\",\"data\":{data},\"lastRefTime\":{stamp}}}");
    if text.len() < GZIP_BYTES_MIN {
        return Some(text.into());
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).expect("a Vec accepts all bytes");
    let compressed = encoder.finish().expect("a Vec accepts all bytes");
    (compressed.len() <= DATAGRAM_BYTES_MAX).then(|| compressed.into())
}

/// Returns the timestamp (`lastRefTime`) of the push that a datagram confirms. Returns `None` if
/// the datagram is not a confirmation.
pub(super) fn confirmed_stamp(bytes: &[u8]) -> Option<u64> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Ack {
        r#type: String,
        /// Timestamp of the confirmed push. Clients send it as a JSON number or as a string.
        #[serde(deserialize_with = "json::text")]
        last_ref_time: Option<String>,
    }
    if bytes.len() > ACK_BYTES_MAX {
        return None;
    }
    let ack: Ack = serde_json::from_slice(bytes).ok()?;
    (ack.r#type == "push-ack").then_some(())?;
    ack.last_ref_time?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_push_ack_is_a_confirmation() {
        for (text, stamp) in [
            (r#"{"type": "push-ack", "lastRefTime":"17", "data":""}"#, Some(17)),
            (r#"{"type":"push-ack","lastRefTime":17,"data":""}"#, Some(17)),
            (r#"{"type":"dump-ack","lastRefTime":"17","data":""}"#, None),
            (r#"{"type":"push-ack","lastRefTime":"-1"}"#, None),
            (r#"{"type":"push-ack"}"#, None),
            (r#"{"type":["#, None),
            ("", None),
            ("\u{0}", None),
        ] {
            assert_eq!(confirmed_stamp(text.as_bytes()), stamp, "{text}");
        }
        let long = format!("{{\"type\":\"push-ack\",\"lastRefTime\":1{}}}", " ".repeat(1_024));
        assert_eq!(confirmed_stamp(long.as_bytes()), None);
    }
}

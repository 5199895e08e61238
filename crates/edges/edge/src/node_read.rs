//! Requests that one node passes to another, which answers from its own state.

use access::Principal;
use base::LogIndex;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Maximum length of the response to a [`NodeRead`], in bytes. Such a response is one message
/// between nodes. If the response is longer, the client must send the request to the answering node
/// directly.
pub const NODE_RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A `GET` request that another node is to answer: to `/v1`, or to the Nacos API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRead {
    /// Path and query.
    pub uri: Arc<str>,
    /// The client, as authenticated by the node that received the request. The answering node
    /// checks its rights.
    pub principal: Principal,
    /// Log index that the client has seen, for `consistency=session`.
    pub seen: LogIndex,
    /// IP address of the client, for the audit log. `None` if the receiving node has admitted the
    /// request itself.
    pub address: Option<Arc<str>>,
}

/// A `/v1` request that changes a cache key, for the node that has the key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeWrite {
    /// HTTP method.
    pub method: Arc<str>,
    /// Path and query.
    pub uri: Arc<str>,
    /// JSON, or empty.
    pub body: String,
    /// As in [`NodeRead`].
    pub principal: Principal,
    /// IP address of the client, for the audit log.
    pub address: Arc<str>,
}

impl NodeWrite {
    /// Maximum size of the body. Like a response, it travels in one message.
    pub const BODY_BYTES_MAX: usize = 1 << 20;
}

/// Response of a node to a [`NodeRead`] or a [`NodeWrite`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeResponse {
    /// HTTP status.
    pub status: u16,
    /// Names and values of the HTTP headers.
    pub headers: Vec<(String, String)>,
    /// The body. All responses to `GET` requests are text.
    pub body: String,
}

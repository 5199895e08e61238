//! Limits of this edge: their defaults, their settings per connection, and their labels in metrics.

use base::{Duration, Limit};

/// Default limit of unanswered requests per connection.
pub const CALLS_MAX: usize = 1_024;
/// Maximum number of keys that a connection or a long poll can listen to, as in Nacos. Settings can
/// only lower it.
pub const LISTENED_KEYS_MAX: usize = 10_000;
/// Default limit for the hold time of a long poll.
pub const POLL_HOLD_MAX: Duration = Duration::from_secs(120);

// Label values of `trine_rejected_total`.

/// Bytes of a request body that contains no configs.
pub const REQUEST_BODY: Limit = Limit::new("request_body");
/// Bytes of a request body that contains configs.
pub const CONFIG_BODY: Limit = Limit::new("config_body");
/// Subscribers notified by datagrams.
pub const UDP_SUBSCRIBERS: Limit = Limit::new("udp_subscribers");
/// Parameters of one request.
pub const PARAMETERS: Limit = Limit::new("parameters");
/// Nesting depth of a JSON document.
pub const JSON_DEPTH: Limit = Limit::new("json_depth");
/// Number of values in a JSON document.
pub const JSON_NODES: Limit = Limit::new("json_nodes");
/// Bytes of the setup of a gRPC connection.
pub const SETUP_SIZE: Limit = Limit::new("setup_size");

pub(crate) fn of_json(excess: edge::JsonExcess) -> Limit {
    match excess {
        edge::JsonExcess::Depth => JSON_DEPTH,
        edge::JsonExcess::Nodes => JSON_NODES,
    }
}

/// Limits of a session. Where Nacos has the same limit, its value is the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of unanswered requests. Further requests fail immediately as "overloaded".
    pub calls_max: usize,
    /// Maximum number of keys that the connection or a long poll listens to. More are refused
    /// with 400.
    pub listened_keys_max: usize,
    /// Maximum time for which a long poll is held. After this time, the response reports that
    /// nothing changed.
    pub poll_hold_max: Duration,
    /// Maximum size of a request body that contains configs. Larger ones are refused with 413.
    pub config_body_bytes_max: usize,
    /// Maximum size of a config's content. The config plane enforces it, and consoles read it from
    /// the server state.
    pub config_content_bytes_max: usize,
    /// Maximum size of any other request body. Larger ones are refused with 413.
    pub body_bytes_max: usize,
    /// Minimum length of a new password, in characters. Shorter ones are refused with 400.
    pub password_chars_min: usize,
    /// Time for which a login token is valid.
    pub session_lifetime: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            calls_max: CALLS_MAX,
            listened_keys_max: LISTENED_KEYS_MAX,
            poll_hold_max: POLL_HOLD_MAX,
            config_body_bytes_max: crate::CONFIG_BODY_BYTES_MAX,
            config_content_bytes_max: config::CONTENT_BYTES_MAX,
            body_bytes_max: crate::BODY_BYTES_MAX,
            password_chars_min: access::PASSWORD_CHARS_MIN,
            session_lifetime: access::TOKEN_TTL,
        }
    }
}

impl Limits {
    /// Maximum size of a request body for this path, in bytes.
    #[must_use]
    pub fn of_body(&self, path: &str) -> usize {
        if crate::accepts_configs(path) { self.config_body_bytes_max } else { self.body_bytes_max }
    }
}

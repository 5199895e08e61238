//! Settings under `[limits]`. One table defines the flags, environment variables, file keys, checks
//! and `docs/reference/limits.md`.

use crate::{Limits, SettingsError, limits::DESCRIPTORS_RESERVED};
use base::Limit;
use std::{collections::BTreeMap, ops::RangeInclusive, sync::LazyLock, time::Duration};

/// Type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// A plain number.
    Count,
    /// A size in bytes, such as `10MiB`.
    Size,
    /// A duration, such as `15s`; stored in milliseconds.
    Time,
}

/// One configurable limit.
struct LimitSetting {
    /// Name of the flag without `--limits-`.
    name: &'static str,
    kind: Kind,
    min: u64,
    max: u64,
    /// Whether the default is derived from the system's limit of open files.
    default_follows_open_files: bool,
    /// Description of the limited quantity.
    description: &'static str,
    /// Effect of reaching the limit.
    effect: &'static str,
    /// Labels of the limit in `trine_rejected_total`.
    #[cfg_attr(not(test), expect(dead_code, reason = "only tests read it, to check the document"))]
    counted_as: &'static [Limit],
    /// Name of the test that reaches the limit.
    #[cfg_attr(not(test), expect(dead_code, reason = "only tests read it, to check the document"))]
    test: &'static str,
    get: fn(&Limits) -> u64,
    set: fn(&mut Limits, u64),
}

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
const SECOND: u64 = 1_000;
const HOUR: u64 = 3_600 * SECOND;

macro_rules! row {
    ($name:literal $field:ident $kind:ident $min:literal * $min_unit:expr, $max:literal * $max_unit:expr;
     $description:literal; $effect:literal; [$($limit:path),*]; $test:literal) => {
        LimitSetting {
            name: $name,
            kind: Kind::$kind,
            min: $min * $min_unit,
            max: $max * $max_unit,
            default_follows_open_files: false,
            description: $description,
            effect: $effect,
            counted_as: &[$($limit),*],
            test: $test,
            get: |limits| row!(get $kind, limits.$field),
            set: |limits, value| row!(set $kind, limits.$field, value),
        }
    };
    (get Time, $field:expr) => { $field.as_millis() as u64 };
    (get $kind:ident, $field:expr) => { $field as u64 };
    (set Time, $field:expr, $value:ident) => { $field = Duration::from_millis($value) };
    // This conversion loses nothing, because the maximum of each row fits into its field.
    (set $kind:ident, $field:expr, $value:ident) => { $field = $value as _ };
}

const LIMIT_SETTINGS: &[LimitSetting] = &[
    LimitSetting {
        default_follows_open_files: true,
        ..row!("connections" connections_max Count 1 * 1, 10_000_000 * 1;
            "Client connections of all ports";
            "503, closed; accepting pauses"; [crate::limits::CONNECTIONS];
            "surplus_connections_get_503")
    },
    row!("connections-per-address" connections_per_address_max Count 0 * 1, 10_000_000 * 1;
        "Connections of one client address; 0 means unlimited";
        "503, closed"; [crate::limits::CONNECTIONS_PER_ADDRESS];
        "connections_per_address_are_limited"),
    row!("head-timeout" head_timeout Time 100 * 1, 1 * HOUR;
        "Time to send the head of the first request, from the start of the connection, including the TLS handshake";
        "closed"; [crate::limits::HEAD_TIMEOUT];
        "half_open_connections_do_not_affect_other_clients"),
    row!("header-size" header_bytes_max Size 8 * KIB, 1 * MIB;
        "Size of the request line and of all header lines. A long query to the Nacos API over HTTP/1 counts as a body instead";
        "414 (not counted) or 431, closed"; [crate::limits::HEADER_SIZE]; "oversized_request_head_gets_431_or_414"),
    row!("request-body" request_body_bytes_max Size 1 * KIB, 64 * MIB;
        "Size of a body without configs, including a query longer than `header_size`";
        "413, at once if the length is announced"; [nacos::limits::REQUEST_BODY]; "oversized_body_gets_413"),
    row!("config-body" config_body_bytes_max Size 1 * KIB, 64 * MIB;
        "Size of a body with configs, including a query longer than `header_size`";
        "413, at once if the length is announced"; [nacos::limits::CONFIG_BODY]; "oversized_body_gets_413"),
    row!("grpc-message" grpc_message_bytes_max Size 1 * KIB, 64 * MIB;
        "Size of a gRPC message from a client";
        "`RESOURCE_EXHAUSTED`"; [crate::limits::GRPC_MESSAGE]; "invalid_grpc_frame_ends_only_its_call"),
    row!("body-timeout" body_timeout Time 100 * 1, 1 * HOUR;
        "Time to send a body. Data that arrives at `body_rate` extends it";
        "408 or `DEADLINE_EXCEEDED`"; [crate::limits::BODY_TIMEOUT]; "slow_body_gets_408"),
    row!("body-rate" body_rate_min Size 1 * 1, 1 * GIB;
        "Bytes per second that extend `body_timeout`";
        "see `body_timeout`"; [crate::limits::BODY_TIMEOUT]; "slow_body_gets_408"),
    row!("connection-bodies" connection_body_bytes_max Size 1 * KIB, 4 * GIB;
        "Size of the bodies that one connection sends at once";
        "503 or `RESOURCE_EXHAUSTED`"; [crate::limits::CONNECTION_BODIES]; "incomplete_messages_share_budget_of_connection"),
    row!("bodies" body_bytes_max Size 1 * KIB, 64 * GIB;
        "Size of the bodies that all known senders send at once";
        "503 or `RESOURCE_EXHAUSTED` for the body that has stalled longest"; [crate::limits::BODIES]; "stalled_body_makes_room_for_a_new_one"),
    row!("anonymous-bodies" anonymous_body_bytes_max Size 1 * MIB, 64 * GIB;
        "Size of the bodies that senders without a valid token send at once. One address may take half of it";
        "503 or `RESOURCE_EXHAUSTED` for the body that has stalled longest"; [crate::limits::ANONYMOUS_BODIES]; "stalled_anonymous_bodies_block_nobody"),
    row!("linger-timeout" linger_timeout Time 0 * 1, 1 * HOUR;
        "Time to read and discard the rest of a rejected body";
        "closed"; []; "oversized_body_gets_413"),
    row!("answer-timeout" answer_timeout Time 100 * 1, 24 * HOUR;
        "Time for a client to read a response";
        "closed"; [crate::limits::ANSWER_TIMEOUT]; "client_that_reads_no_response_is_disconnected"),
    row!("idle-timeout" idle_timeout Time 100 * 1, 24 * HOUR;
        "Time without a request in progress";
        "closed"; [crate::limits::IDLE_TIMEOUT]; "idle_connection_is_closed"),
    row!("close-timeout" close_timeout Time 0 * 1, 1 * HOUR;
        "Time to send the remaining data of a connection that the server closes";
        "the rest is lost"; []; "client_that_reads_no_response_is_disconnected"),
    row!("http2-streams" streams_max Count 1 * 1, 100_000 * 1;
        "Concurrent HTTP/2 streams of one connection";
        "`REFUSED_STREAM`"; []; "surplus_http2_streams_are_refused"),
    row!("http2-resets" resets_max Count 1 * 1, 100_000 * 1;
        "HTTP/2 streams that a client resets before they are processed";
        "`GOAWAY`"; []; "rapid_resets_end_connection"),
    row!("http2-faults" faults_max Count 1 * 1, 100_000 * 1;
        "HTTP/2 streams that the server resets because of client errors";
        "`GOAWAY`"; []; "many_http2_stream_errors_end_connection"),
    row!("abandoned-requests" abandoned_max Count 1 * 1, 1_000_000 * 1;
        "Requests that a client abandons, if it abandons more than one in three";
        "closed"; [crate::limits::ABANDONED_REQUESTS]; "many_abandoned_requests_end_connection"),
    row!("calls" calls_max Count 1 * 1, 1_000_000 * 1;
        "Requests of one connection without a response";
        "503, or 500 with code 503 over gRPC"; [edge::limits::CALLS]; "surplus_calls_of_connection_get_503"),
    row!("push-size" stream_bytes_max Size 1 * KIB, 1 * GIB;
        "Size of the pushes, events and downloads that one client has not read";
        "closed after `push_patience`"; [host::limits::PUSH_BYTES]; "client_that_reads_no_pushes_is_disconnected"),
    row!("push-size-all" all_streams_bytes_max Size 1 * KIB, 64 * GIB;
        "Size of the output that the clients of all ports have not read, including those of the cache";
        "large responses get 503, large pushes and events wait; from three quarters on, slow clients are disconnected"; [host::limits::PUSH_BYTES_ALL, edge::limits::OUTPUT]; "unread_data_of_all_clients_is_limited"),
    row!("push-patience" stream_patience Time 0 * 1, 1 * HOUR;
        "Time in which a client over `push_size` must read as much as that";
        "closed"; [host::limits::PUSH_BYTES]; "client_that_reads_no_events_is_disconnected"),
    row!("lane" lane_len_max Count 1 * 1, 100_000_000 * 1;
        "Inputs of one priority that wait for the node";
        "503, or 500 with code 503 over gRPC"; [host::limits::LANE]; "urgent_inputs_precede_requests_of_a_full_lane"),
    row!("writes-pending" writes_pending_max Count 1 * 1, 100_000_000 * 1;
        "Writes without an outcome";
        "503, or 500 with code 503 over gRPC"; [edge::limits::WRITES_PENDING]; "sent_proposals_are_limited"),
    row!("password-checks" password_checks_max Count 1 * 1, 1_000_000 * 1;
        "Different passwords of one client address that wait for verification";
        "503"; [host::limits::PASSWORD_CHECKS]; "login_flood_delays_no_other_address"),
    row!("login-failures" login_failures_max Count 1 * 1, 1_000_000 * 1;
        "Wrong passwords per minute, by user and address. An hour allows 6 times as many, and a user's new addresses together 3 times as many";
        "403 in the Nacos API, 429 under `/v1`"; [access::limits::LOGIN_FAILURES]; "default_passwords_are_refused_and_throttled"),
    row!("datagrams" datagrams_max Count 1 * 1, 10_000_000 * 1;
        "UDP pushes that wait to be sent";
        "dropped; the client gets the change with its next poll"; [host::limits::DATAGRAMS]; "datagrams_over_the_limit_are_dropped"),
    row!("udp-subscribers" udp_subscribers_max Count 0 * 1, 10_000_000 * 1;
        "Clients that receive pushes by UDP";
        "no push; the client gets changes with its next poll"; [nacos::limits::UDP_SUBSCRIBERS]; "udp_subscribers_and_subscriptions_are_limited"),
    row!("config-content" config_content_bytes_max Size 1 * 1, 10 * MIB;
        "Size of a config";
        "413, nothing is stored"; [config::limits::CONFIG_CONTENT]; "oversized_config_is_refused_over_http_and_grpc"),
    // A character takes up to six bytes, and a message with 64 instances must fit into
    // `host::FRAME_BYTES_MAX`.
    row!("instance-metadata" metadata_chars_max Count 0 * 1, 32_768 * 1;
        "Length of the metadata of an instance, in characters";
        "400 with the message of Nacos"; [naming::limits::INSTANCE_METADATA]; "oversized_instance_metadata_is_refused"),
    row!("listeners" listeners_max Count 1 * 1, 10_000 * 1;
        "Configs that one connection or one poll listens to";
        "400"; [config::limits::LISTENERS]; "surplus_config_listeners_are_refused"),
    row!("long-poll" long_poll_timeout Time 100 * 1, 1 * HOUR;
        "Maximum time of a long poll";
        "200, nothing changed"; []; "long_poll_ends_at_limit"),
    row!("subscriptions" subscriptions_max Count 1 * 1, 1_000_000 * 1;
        "Services that one connection subscribes to";
        "500 with code 400 over gRPC"; [naming::limits::SUBSCRIPTIONS]; "surplus_instances_and_subscriptions_are_refused"),
    row!("instances" instances_max Count 1 * 1, 1_000_000 * 1;
        "Instances that one connection registers";
        "500 with code 400 over gRPC"; [naming::limits::INSTANCES]; "surplus_instances_and_subscriptions_are_refused"),
    row!("subscriptions-all" all_subscriptions_max Count 2 * 1, 1_000_000_000 * 1;
        "Subscriptions of all connections of a node. A connection with more than 100 gets only the first half";
        "500 with code 400 over gRPC"; [naming::limits::SUBSCRIPTIONS]; "totals_of_the_registry_are_limited"),
    row!("instances-all" all_instances_max Count 2 * 1, 1_000_000_000 * 1;
        "Ephemeral instances of the cluster, by namespace";
        "507, or 500 over gRPC"; [plane::limits::TABLE_FULL]; "totals_of_the_registry_are_limited"),
    row!("instances-size-all" all_instances_bytes_max Size 1 * KIB, 1024 * GIB;
        "Size of the ephemeral instances of the cluster, by namespace";
        "507, or 500 over gRPC"; [plane::limits::TABLE_FULL]; "ephemeral_instances_have_a_quota_in_bytes"),
    row!("journal-size" journal_bytes_max Size 16 * KIB, 64 * GIB;
        "Size of the journal for `trine explain`";
        "the oldest events are dropped"; []; "journal_drops_oldest_events_at_limit"),
    row!("log-size" log_bytes_max Size 64 * MIB, 64 * GIB;
        "Size of the log since the last checkpoint";
        "503 until the checkpoint is done"; [edge::limits::WRITES_PENDING]; "full_log_refuses_proposals_until_checkpoint"),
    row!("rendered-size" rendered_bytes_max Size 0 * 1, 64 * GIB;
        "Size of the cache of serialized service lists";
        "unused lists are dropped"; []; "list_is_rendered_once_per_version"),
    row!("peer-handshakes" peer_handshakes_max Count 1 * 1, 100_000 * 1;
        "Unauthenticated connections on the peer port";
        "the oldest is closed"; [crate::limits::PEER_HANDSHAKES]; "surplus_peer_handshakes_close_oldest"),
    row!("peer-handshake-timeout" peer_handshake_timeout Time 100 * 1, 1 * HOUR;
        "Time for the handshake between two nodes";
        "closed"; [crate::limits::PEER_HANDSHAKE_TIMEOUT]; "silent_peer_connection_times_out"),
    row!("peer-stall-timeout" peer_stall_timeout Time 100 * 1, 1 * HOUR;
        "Time for which another node may read nothing";
        "the link is closed and opened again"; [crate::limits::PEER_STALL]; "peer_that_reads_nothing_is_disconnected"),
];

/// Flag, environment variable and file key of one limit. The names are built once and leaked,
/// because clap needs static strings.
struct Names {
    flag: &'static str,
    variable: &'static str,
    key: String,
}

static NAMES: LazyLock<Vec<Names>> = LazyLock::new(|| {
    let names = LIMIT_SETTINGS.iter().map(|row| {
        let key = row.name.replace('-', "_");
        let variable = format!("TRINE_LIMITS_{}", key.to_uppercase());
        let flag = format!("limits-{}", row.name);
        Names { flag: flag.leak(), variable: variable.leak(), key }
    });
    names.collect()
});

/// All keys under `[limits]`.
pub(crate) fn keys() -> impl Iterator<Item = &'static str> {
    NAMES.iter().map(|names| names.key.as_str())
}

/// Unparsed limits, keyed by their row in the table of limits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LimitFlags(BTreeMap<usize, String>);

impl LimitFlags {
    /// Sets the limit with this key of the file, unless it is given already.
    pub(super) fn fill(&mut self, key: &str, input: Input) {
        let row = keys().position(|known| known == key).expect("the key of a limit");
        self.0.entry(row).or_insert(match input {
            Input::Number(number) => number.to_string(),
            Input::Text(text) => text,
        });
    }
}

/// Value of a limit in the file.
#[derive(serde::Deserialize)]
#[serde(untagged)]
pub(super) enum Input {
    Number(u64),
    Text(String),
}

impl clap::Args for LimitFlags {
    fn augment_args(command: clap::Command) -> clap::Command {
        let defaults = Limits::default();
        let args = LIMIT_SETTINGS.iter().zip(NAMES.iter()).map(|(row, names)| {
            let value_name = match row.kind {
                Kind::Count => "N",
                Kind::Size => "SIZE",
                Kind::Time => "DURATION",
            };
            clap::Arg::new(names.flag)
                .long(names.flag)
                .env(names.variable)
                .value_name(value_name)
                .help_heading("Limits")
                .hide_short_help(true)
                .help(format!(
                    "{} [default: {}]. At the limit: {}",
                    row.description,
                    row.default(&defaults),
                    row.effect
                ))
        });
        command.args(args)
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for LimitFlags {
    fn from_arg_matches(matches: &clap::ArgMatches) -> Result<Self, clap::Error> {
        let given = NAMES.iter().enumerate().filter_map(|(row, names)| {
            matches.get_one::<String>(names.flag).map(|text| (row, text.clone()))
        });
        Ok(Self(given.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &clap::ArgMatches) -> Result<(), clap::Error> {
        self.0.extend(Self::from_arg_matches(matches)?.0);
        Ok(())
    }
}

/// Replaces the defaults by the given limits.
///
/// # Errors
/// If a value is invalid, out of range, or contradicts another one.
pub(crate) fn resolve(given: &LimitFlags) -> Result<Limits, SettingsError> {
    let mut limits = Limits::default();
    for (&row, text) in &given.0 {
        let (row, name) = (&LIMIT_SETTINGS[row], NAMES[row].flag);
        let value = row.parse(text).map_err(|problem| SettingsError::Value { name, problem })?;
        (row.set)(&mut limits, value);
    }
    check(&limits)?;
    Ok(limits)
}

fn check(limits: &Limits) -> Result<(), SettingsError> {
    let invalid = |name, problem: String| Err(SettingsError::Value { name, problem });
    let largest = limits.config_body_bytes_max.max(limits.request_body_bytes_max);
    let largest = largest.max(limits.grpc_message_bytes_max);
    if limits.connection_body_bytes_max < largest {
        let problem = format!(
            "the largest body ({}) must fit: raise it, or lower --limits-config-body, --limits-request-body and \
             --limits-grpc-message",
            Kind::Size.format(largest as u64)
        );
        return invalid("limits-connection-bodies", problem);
    }
    if limits.body_bytes_max < limits.connection_body_bytes_max {
        let problem = "the limit of all connections cannot be less than --limits-connection-bodies, the limit of one";
        return invalid("limits-bodies", problem.to_owned());
    }
    if limits.config_content_bytes_max > limits.config_body_bytes_max {
        let problem = "a config is sent in a body: it cannot be larger than --limits-config-body";
        return invalid("limits-config-content", problem.to_owned());
    }
    if limits.all_streams_bytes_max < limits.stream_bytes_max {
        let problem =
            "the limit of all clients cannot be less than --limits-push-size, the limit of one";
        return invalid("limits-push-size-all", problem.to_owned());
    }
    Ok(())
}

/// Checks a value for the limit with this key of the file.
pub(super) fn check_value(key: &str, text: &str) -> Result<(), String> {
    let row = keys().position(|known| known == key).expect("the key of a limit");
    LIMIT_SETTINGS[row].parse(text).map(drop)
}

impl LimitSetting {
    fn parse(&self, text: &str) -> Result<u64, String> {
        let value = self.kind.parse(text).ok_or_else(|| self.kind.expectation(text))?;
        if (self.min..=self.max).contains(&value) {
            return Ok(value);
        }
        let (min, max) = (self.kind.format(self.min), self.kind.format(self.max));
        Err(format!("`{text}` is out of range: from {min} to {max}"))
    }

    fn default(&self, limits: &Limits) -> String {
        if self.default_follows_open_files {
            return format!("open files - {DESCRIPTORS_RESERVED}");
        }
        self.kind.format((self.get)(limits))
    }
}

const SIZES: &[(&str, u64)] = &[("GiB", GIB), ("MiB", MIB), ("KiB", KIB), ("B", 1)];

impl Kind {
    fn parse(self, text: &str) -> Option<u64> {
        match self {
            Self::Count => text.parse().ok(),
            Self::Size => base::parse_size(text),
            Self::Time => base::parse_duration(text)?.as_millis().try_into().ok(),
        }
    }

    fn expectation(self, text: &str) -> String {
        match self {
            Self::Count => format!("`{text}` is not a whole number"),
            Self::Size => {
                format!("`{text}` is not a number with one of the units B, KiB, MiB, GiB")
            }
            Self::Time => format!("`{text}` is not a number with one of the units ms, s, m, h, d"),
        }
    }

    fn format(self, value: u64) -> String {
        let units: &[(&str, u64)] = match self {
            Self::Count => return value.to_string(),
            Self::Size => SIZES,
            Self::Time => &[("h", HOUR), ("m", 60 * SECOND), ("s", SECOND), ("ms", 1)],
        };
        let whole = units.iter().find(|(_, size)| value >= *size && value.is_multiple_of(*size));
        let (unit, size) = whole.or(units.last()).expect("there are units");
        format!("{}{unit}", value / size)
    }
}

/// Parses a size in bytes, such as `10MiB`.
///
/// # Errors
/// If the text is not a valid size, or the size is outside of `range`.
pub(crate) fn parse_size(text: &str, range: RangeInclusive<u64>) -> Result<u64, String> {
    let value = Kind::Size.parse(text).ok_or_else(|| Kind::Size.expectation(text))?;
    if range.contains(&value) {
        return Ok(value);
    }
    let (min, max) = (Kind::Size.format(*range.start()), Kind::Size.format(*range.end()));
    Err(format!("`{text}` is out of range: from {min} to {max}"))
}

/// Parses a duration such as `15s`, for settings outside of `[limits]`.
///
/// # Errors
/// If the text is not a valid duration.
pub(crate) fn parse_time(text: &str) -> Result<Duration, String> {
    base::parse_duration(text).ok_or_else(|| Kind::Time.expectation(text))
}

#[cfg(test)]
mod tests;

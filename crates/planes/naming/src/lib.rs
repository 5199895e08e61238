//! The registry plane: services, instances, clients, health, subscriptions and pushes.
//!
//! # The problem
//!
//! Callers need the current list of live instances. A registry that drops a live instance by
//! mistake stops everything that calls it. So an instance ends only for an observed reason: it was
//! deregistered, its connection closed, or its beats stopped while this node was able to receive
//! them. A restart of the registry is not such a reason.
//!
//! # From a registration to a push
//!
//! ```text
//! request, close, silence ─► registrations (Distro records) ─► view of the service ─► Publish ─► Reply
//!                                                                    └─► after the push window: Push
//! ```
//!
//! A *registration* is one client's statement that an instance exists at an address (ip, port,
//! cluster name) of a service. Several clients can register the same address. The view shows each
//! address once, from the registration whose ownership began last (greatest
//! [`distro::Incarnation`]). Views are rebuilt in the step that changed a registration, and
//! published before the reply, so a client reads its own write. Pushes are less urgent: all changes
//! within a window share one push.
//!
//! # Two write paths
//!
//! Ephemeral instances are written by this node and replicated by Distro. Persistent instances and
//! the changes of operators go through the Raft log: `step` turns such a request into a `Command`,
//! and `apply` executes the committed command. `apply` is a pure function of the replicated state
//! and the command. It never reads ephemeral instances, because these can differ between nodes.
//!
//! ```text
//! request ─► Propose(command) ─► the log ─► apply ─► rows ─► state tables
//!                                             └─► view of the service ─► Publish ─► outcome
//! ```
//!
//! A view shows the registrations and the persistent instances, each with its *instance override*:
//! an operator's change to the instance at that address. All instances of a service are of one
//! kind. `step` checks this, because only it sees both kinds. If two nodes accept the first
//! registrations of both kinds at the same time, the service shows both kinds until one is
//! deregistered.
//!
//! # How an instance ends
//!
//! * A persistent instance ends only when it is deregistered or replaced.
//! * The client of an ephemeral instance deregisters or replaces it.
//! * Its connection closes. The instance ends in the same step, or in one of the next steps if
//!   there are many. Silence on an open connection ends nothing here; the session detects it and
//!   closes the connection.
//! * An instance registered over HTTP stops sending beats. It becomes unhealthy and is removed
//!   later. Silence is measured on a clock that stops while the node is not running (`LATE_MAX`),
//!   so no instance expires because the node was paused or overloaded.
//! * It is an orphan, for example after a restart of the node (`Input::WarmStart`), and its client
//!   does not come back in time. A registration or deregistration at the same address ends the
//!   orphan for good. For an HTTP client, any beat adopts it.
//!
//! The last three reasons can also have their cause in the network. The module `ephemeral` states
//! the five rules that decide how long such an instance stays listed.
//!
//! # Several nodes
//!
//! ```text
//! registrations  `distro`: deltas at once, digests every 2 s          owner: the node that serves the client
//! HTTP clients   forwarded to the responsible node                    without a reply, this node executes the request
//! health         a second `distro`, of health statuses                owner: the node that checks the instance
//! start          ready when the digests of all reachable peers have matched, or after a timeout
//! stop           hands off the registrations of HTTP clients and completes the warm-start snapshot
//! ```
//!
//! Each of these messages can be lost with a link. Digests repair registrations and health
//! statuses. The sender of an unanswered forwarded request executes it itself.
//!
//! # Parts
//!
//! [`Naming`] passes each input to the parts that it concerns. A part changes only its own fields,
//! and marks the services that changed. `publish` then composes their new lists.
//!
//! ```text
//! ephemeral      registrations, connections, beats                    uses `view` to share service keys
//! replicated     commands, their execution, the state tables
//! health_check   checks of persistent instances                       reads `replicated`
//! view           service lists, subscriptions, watches, pushes
//! peers          forwarding, comparison, readiness, handoff           uses `ephemeral` and `view`
//! preservation   silent peers, lost clients, and their fallbacks      used by `ephemeral`
//! background     shares the work budget among the parts
//! warm_start     writes and restores the snapshot on disk             uses `ephemeral` and `view`
//! ```
//!
//! # Invariants
//!
//! ```text
//! view:      instances(view) = for each address the persistent instance if there is one, else the listed registration
//!            with the greatest incarnation; each with the override of its address; during a rebuild, its health
//!            may still be that of the former checker
//! forwarded: each request of a client is answered once, within `FORWARD_TIMEOUT` if it is forwarded; a forwarded request
//!            is not forwarded again; its effects lose against later writes of the node that forwarded it
//! left:      after Left: other nodes own the registrations of HTTP clients, if any replied in time, and
//!            warm-start snapshot = listed registrations
//! owner:     nodes agree on the live nodes ∧ the client has sent something since  ⇒  its owner is the responsible node
//! log:       apply(i, c) depends only on the replicated state, i and c; restore(all rows) = the replicated state
//! described: a service that was created or edited by an operator is published until it is removed
//! overrides: an override whose address shows no instance for `OVERRIDE_KEEP_TIME` is proposed for deletion, unless it is
//!            lasting, or the instance may be on a node that this one cannot reach
//! compared:  apart from fallbacks, a view shows only records that Distro lists, and so compares with the peers
//! version:   each view of a service has a greater version than all earlier ones, also after the service was removed
//! order:     a view precedes the Reply to the request that caused it, and every Push of it (a service that is
//!            not listed has an empty view, which is pushed to subscribers but not published); the last views after
//!            `UpdateCluster` precede only the Reply to a later `Clusters`
//! lists:     published ⇔ Service was sent and no ServiceRemoved since; ServiceRemoved only when the view is empty
//! push:      a subscriber's pushed version ≤ the view's; when no push is planned, every subscriber has the new content
//! stamp:     if there are other nodes, the view that answers a subscription is not older than its connection
//! watch:     watchers are notified of each service that is added to or removed from the lists, after its view
//! switches:  readers get new switches before the Reply to the request that set them
//! silence:   after Unsubscribe or Closed, nothing is pushed to that subscriber
//! indices:   by_client = keys of Distro's entries; the counters match the tables
//! ```
//!
//! # Limits
//!
//! * Refused: more than `INSTANCES_PER_CONNECTION_MAX` instances or
//!   `SUBSCRIPTIONS_PER_CONNECTION_MAX` subscriptions of a connection, and watches over
//!   `plane::PATTERNS_PER_CONNECTION_MAX` or `plane::PATTERNS_MAX`.
//! * Refused by `apply`: more than `PERSISTENT_INSTANCES_MAX`, `SERVICES_WITH_METADATA_MAX`,
//!   `OVERRIDES_MAX` or `CLUSTERS_WITH_SETTINGS_MAX`.
//! * Refused: more than `REBUILD_WAITERS_MAX` requests that wait for a rebuilt list, or
//!   `VERIFICATIONS_MAX` comparisons.
//! * Executed by this node instead of forwarded: requests while `FORWARDS_PENDING_MAX` others wait
//!   for a reply.
//! * Delayed: health checks over `Settings::checks_at_once_max`.
//! * Truncated: a warm-start snapshot over `WARM_START_BYTES_MAX`.
//!
//! Long work (a closed connection, expired beats, a warm-start snapshot, pushes to many subscribers
//! or watchers, idle services, rebuilt lists, the switch to a Raft snapshot) uses one budget,
//! `Settings::work_per_wake`. `Input::Wake` refills it and continues the work. A query reads its
//! answer in one step.
//!
//! # What is left out
//!
//! Selectors are stored but select nothing. The number of services per node is not limited.
#![forbid(unsafe_code)]

mod background;
mod clients;
mod content;
mod context;
mod digest;
mod drains;
mod ephemeral;
mod execute;
mod health_check;
mod inspect;
mod instance_list;
pub mod limits;
mod metadata_pool;
mod model;
mod nodes;
mod peers;
mod preservation;
mod providers;
mod publish;
mod rebuild;
mod refusal;
mod registry;
mod replicated;
mod reply;
mod request;
mod selection;
mod service_ref;
mod settings;
mod size;
mod subscribers;
mod surface;
mod switch;
#[cfg(test)]
mod tests;
mod time;
mod view;
mod warm_start;

pub use clients::ClientName;
pub use digest::{InstanceDigest, ServiceDigest, differing_addresses};
pub use distro::ORPHAN_LISTED_TIME;
pub use drains::{Drain, DrainCursor};
pub use ephemeral::{key::RegistrationKey, registration::Registration};
pub use health_check::{CHECK_TIMEOUT, CHECKS_PER_STATUS_CHANGE, Check};
pub use inspect::{InspectedMessage, InspectedRecord, Inspection};
pub use instance_list::InstanceList;
pub use limits::*;
pub use model::{
    ClientId, ClusterNames, Instance, InstanceAddress, Selector, ServiceKey, ServiceKind,
    ServiceMetadata, ServiceView,
};
pub use peers::{
    CATCH_UP_TIMEOUT, CatchUp, Comparison, Convergence, Difference, FORWARD_TIMEOUT, LEAVE_TIMEOUT,
    PeerMessage, VERIFY_TIMEOUT, VerifyReport,
};
pub use preservation::{
    Doubt, LostInstances, Member, Presence, Preserved, SLOW_ORPHAN_LISTED_TIME, Silence,
};
pub use providers::Provider;
pub use refusal::{ConnectionItem, LimitedText, Refusal};
pub use registry::Naming;
pub use replicated::{
    Applied, BEAT_INTERVAL_MS, Checker, ClusterSettings, Command, Edit, FieldEdit,
    OVERRIDE_KEEP_TIME, Outcome, ServerStatus, Switch, Switches, check_cluster_settings,
    check_instance, check_service_metadata,
};
pub use reply::{Counts, Reply};
pub use request::{PushTransport, Request, Subscriber};
pub use selection::Selected;
pub use settings::Settings;
pub use size::Size;
pub use subscribers::{SubscribingClient, SubscribingClients};
pub use surface::{Effect, Input, Output, ViewUpdate};
pub use time::{LATE_MAX, SETTLE_TIME};
pub use view::Pattern;
pub use warm_start::{WarmStartPiece, warm_start_high_water};

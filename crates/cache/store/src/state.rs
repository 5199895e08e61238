//! State that all connections of one store share.

use crate::{
    accounts::{AccountRequest, DEFAULT_USER},
    auditing::AuditQueue,
    cluster::Member,
    commands::{Denials, Overrides},
    config_file::Config,
    error_counts::ErrorCounts,
    idle::IdleTimeout,
    migration::{Migration, MigrationRequest, MigrationResult},
    monitor::Monitors,
    pause::{Pause, PauseSource},
    persistence::Persistence,
    replication::Replication,
    role::RoleState,
    scripts::{ScriptLog, Scripts},
    session::Session,
    timing::Timing,
    tracking::Tracking,
    trends::Trends,
};
use base::{Budget, Duration, Instant, Now, Rng};
use keyspace::{
    ClientId, CommandError, Dialect, Keyspace, Rights, SnapshotWriter,
    command::{Command, Flag},
};
use std::{
    collections::{BTreeMap, VecDeque},
    rc::Rc,
    sync::Arc,
};

/// A client must log in within this time. The timeout restarts if it expires while the password is being checked.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Size of the output budget until [`crate::Store::limit_output`] replaces it.
const OUTPUT_BYTES_DEFAULT: usize = 256 << 20;
/// Maximum size of the waiting input of all connections without a login.
const ANONYMOUS_MEMORY_MAX: usize = 16 << 20;
/// Maximum size of the waiting input, transactions, subscriptions and watched keys of all other connections.
const CONNECTION_MEMORY_MAX: usize = 1 << 30;

/// Answer to a write on a replica.
pub const READ_ONLY: &str = "READONLY You can't write against a read only replica.";
pub(crate) const NO_REPLICAS: &str = "NOREPLICAS Not enough good replicas to write.";
pub(crate) const NO_COMMIT: &str = "NOREPLICAS A linearizable cache needs an in-sync replica on a second node, and this shard has none: see `trine cluster warnings`";

/// Facts and settings of a store that clients can see.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    /// Port for clients.
    pub port: u16,
    /// Identifies this run of the store, with 40 hexadecimal digits.
    pub run_id: String,
    /// Version of Redis with which the store is compatible.
    pub redis_version: &'static str,
    /// Version of Trine.
    pub version: &'static str,
    /// Name, release and machine of the operating system.
    pub system: String,
    /// Process id.
    pub process_id: u32,
    /// Whether clients must log in.
    pub login: bool,
    /// Whether a store that has all keys describes itself as a Redis Cluster.
    pub answers_as_cluster: bool,
}

/// Resources that `INFO` shows.
#[derive(Clone, Copy, Debug, Default)]
pub struct ResourceUsage {
    /// CPU time of the store's thread in the kernel.
    pub system_time: Duration,
    /// CPU time of the store's thread outside of the kernel.
    pub user_time: Duration,
    /// Resident memory of the whole process.
    pub resident_bytes: u64,
    /// Maximum number of connections to all ports of the node.
    pub connections_max: usize,
}

/// Counters since the start, or since `CONFIG RESETSTAT`.
#[derive(Debug, Default)]
pub(crate) struct ClientTraffic {
    pub connections_accepted: u64,
    pub connections_rejected: u64,
    pub commands: u64,
    pub input_bytes: u64,
    pub output_bytes: u64,
}

pub(crate) struct StoreState {
    pub keyspace: Keyspace,
    pub facts: Facts,
    /// Membership in a Redis Cluster. `None` if the store is not in a cluster; it then serves all slots.
    pub cluster: Option<Member>,
    /// Users and permissions, once they are known.
    pub access: Option<Arc<access::View>>,
    /// All connections. An entry is `None` while the connection runs a command.
    pub sessions: BTreeMap<ClientId, Option<Box<Session>>>,
    /// Logins and changes of users that have not been sent to the node yet.
    pub account_requests: VecDeque<AccountRequest>,
    /// Events for the audit log that have not been sent to the node yet.
    pub audited: AuditQueue,
    /// Login deadlines of connections, the earliest first. A connection is closed if it has not logged in by its
    /// deadline. An entry stays in the queue until its deadline, even if the client logs in earlier.
    pub logins_due: VecDeque<(Instant, ClientId)>,
    /// Connections that must be closed, for example because of `CLIENT KILL`.
    pub killed: Vec<ClientId>,
    pub idle: IdleTimeout,
    pub started: Now,
    pub traffic: ClientTraffic,
    /// Asks the operating system for the usage of resources. In simulations, it returns zeros.
    pub read_usage: Rc<dyn Fn() -> ResourceUsage>,
    pub errors: ErrorCounts,
    pub denials: Denials,
    /// Source of `ACL GENPASS`. No other reply reveals its numbers.
    pub passwords: Rng,
    /// Values from `CONFIG SET` for the Redis settings that Trine accepts but ignores.
    pub overrides: Overrides,
    pub config: Config,
    pub monitors: Monitors,
    pub trends: Trends,
    pub persistence: Persistence,
    pub role: RoleState,
    pub replication: Replication,
    pub scripts: Scripts,
    /// Start of the current turn. Timeouts use this time, because it advances even while a script
    /// runs. In contrast, `keyspace.now()` does not advance during a script, so that no key expires
    /// and no write is refused in the middle of the script.
    pub now: Now,
    /// Whether a script has been running for so long that other clients receive errors.
    pub is_busy: bool,
    /// The pause in effect: all entries of `pauses`, merged into one.
    pub pause: Option<Pause>,
    pub pauses: BTreeMap<PauseSource, Pause>,
    /// Whether `pause` has ended or changed. If so, `Store::deliver` must wake the paused clients.
    pub has_pause_ended: bool,
    /// The running `MIGRATE`.
    pub migration: Option<Migration>,
    /// Keys that the running `MIGRATE` must send to its target. `Store::take_migration` takes the request from here.
    pub migration_request: Option<MigrationRequest>,
    /// Result of a `MIGRATE` that finished while a script was running. The result is handled after the script ends.
    pub migration_result: Option<MigrationResult>,
    pub backups: crate::inspect::Backups,
    pub tracking: Tracking,
    pub timing: Timing,
    /// The node's budget for output that clients have not read.
    pub output_budget: Budget,
    /// Budgets for the memory of the connections without a login, and of the others.
    pub anonymous_memory: Budget,
    pub connection_memory: Budget,
    /// Log lines that scripts have written.
    pub log: ScriptLog,
}

impl StoreState {
    pub fn new(facts: Facts, now: Now, mut rng: Rng) -> Self {
        let seed = rng.next_u64();
        Self {
            passwords: rng.fork(),
            keyspace: Keyspace::new(now, rng),
            denials: Denials::default(),
            facts,
            cluster: None,
            access: None,
            sessions: BTreeMap::new(),
            account_requests: VecDeque::new(),
            audited: AuditQueue::new(),
            logins_due: VecDeque::new(),
            killed: Vec::new(),
            idle: IdleTimeout::default(),
            started: now,
            traffic: ClientTraffic::default(),
            read_usage: Rc::new(ResourceUsage::default),
            errors: ErrorCounts::default(),
            overrides: Overrides::new(),
            config: Config::default(),
            monitors: Monitors::default(),
            trends: Trends::default(),
            persistence: Persistence::default(),
            role: RoleState::default(),
            replication: Replication::new(seed),
            scripts: Scripts::new(seed),
            now,
            is_busy: false,
            pause: None,
            pauses: BTreeMap::new(),
            migration: None,
            migration_request: None,
            migration_result: None,
            has_pause_ended: false,
            backups: crate::inspect::Backups::default(),
            tracking: Tracking::default(),
            timing: Timing::default(),
            output_budget: Budget::new(OUTPUT_BYTES_DEFAULT),
            anonymous_memory: Budget::new(ANONYMOUS_MEMORY_MAX),
            connection_memory: Budget::new(CONNECTION_MEMORY_MAX),
            log: ScriptLog::new(),
        }
    }

    pub fn usage(&self) -> ResourceUsage {
        (self.read_usage)()
    }

    /// Whether the store is in a state in which it refuses some commands. This cheap check runs for
    /// every command; only if it returns true does the full check in `check_state` follow.
    pub fn refuses_commands(&self) -> bool {
        self.persistence.refuses_commands()
            || self.role.is_replica()
            || self.replication.guards.replicas_min > 0
    }

    /// Checks whether a command can run in the current state of the store. If `writes` is true, the command counts as a write.
    /// An example is an `EXEC` whose transaction contains a write.
    pub fn check_state(&self, command: &Command, writes: bool) -> Result<(), CommandError> {
        let changes_role = ["replicaof", "slaveof"].contains(&command.name);
        if self.role.is_replica() {
            if changes_role {
                return Ok(());
            }
            if !writes && !command.is_write && !command.has(Flag::Stale) {
                self.replication.check_freshness()?;
            }
        }
        if writes || command.is_write {
            self.check_write()?;
        }
        self.persistence.check(command, writes)
    }

    /// Checks whether the state of the replication allows a write.
    pub fn check_write(&self) -> Result<(), CommandError> {
        if self.role.is_replica() {
            return Err(READ_ONLY.into());
        }
        self.replication.check_replicas_min(self.now.instant)
    }

    /// Takes a snapshot of all keys, to be written as an RDB file. `about` contains additional auxiliary fields for the file.
    pub fn snapshot(&mut self, dialect: Dialect, about: &[(&str, &str)]) -> SnapshotWriter {
        let started = self.timing.time();
        let state = [("redis-ver", self.facts.redis_version), ("redis-bits", "64")];
        let snapshot = self.keyspace.snapshot(dialect, &[&state, about].concat());
        self.keyspace.reselect_in_log();
        self.timing.latest_snapshot = self.timing.time().since(started);
        snapshot
    }

    /// Creates `CLIENT TRACKING` invalidations for the keys that have changed since the last call.
    /// `client` is the client that ran the commands.
    pub fn report_changes(&mut self, client: ClientId) {
        if !self.tracking.is_idle() {
            let changes = std::iter::from_fn(|| self.keyspace.take_change());
            self.tracking.invalidate(changes, client);
        }
    }

    /// Starts the login timeout of a client. Returns the deadline.
    pub fn expect_login(&mut self, client: ClientId) -> Instant {
        let due = self.now.instant.after(LOGIN_TIMEOUT);
        self.logins_due.push_back((due, client));
        due
    }

    /// Whether this is the default user while authentication is disabled. It has all permissions, and needs no account.
    pub fn is_open_user(&self, user: &str) -> bool {
        !self.facts.login && user == DEFAULT_USER
    }

    /// Rights of a user. `None` if the user does not exist or is disabled.
    pub fn rights(&self, user: &str) -> Option<Arc<Rights>> {
        edge::cache_rights(self.access.as_ref()?, user)
    }
}

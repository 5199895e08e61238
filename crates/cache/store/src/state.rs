//! The components of a store. The README of the crate shows what each one owns.

use crate::{
    accounts::{ANONYMOUS_USER, Accounts, DEFAULT_USER},
    auditing::AuditQueue,
    clients::Clients,
    cluster::Cluster,
    commands::Denials,
    config_file::Config,
    error_counts::ErrorCounts,
    inspect::Backups,
    migration::Migrations,
    monitor::Monitors,
    pause::Pauses,
    persistence::Persistence,
    replication::Replication,
    role::RoleState,
    scripts::Scripts,
    statistics::Statistics,
    timing::Timing,
    tracking::Tracking,
};
use base::{Limit, Network, Now, Rng};
use keyspace::{
    ClientId, CommandError, Dialect, Keyspace, SnapshotWriter,
    command::{Command, Flag},
};
use shards::Position;
use std::sync::Arc;

/// Answer to a write on a replica.
pub const READ_ONLY: &str = "READONLY You can't write against a read only replica.";
pub(crate) const NO_REPLICAS: &str = "NOREPLICAS Not enough good replicas to write.";
pub(crate) const NO_COMMIT: &str = "NOREPLICAS A linearizable cache needs an in-sync replica on a second node, and this shard has none: see `trine cluster warnings`";
pub(crate) const AWAITS_REPLICA: &str =
    "LOADING The primary has no in-sync replica: try again, or see `trine cache shards`";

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
    /// See [`crate::Settings::anonymous_from`].
    pub anonymous_from: Vec<Network>,
    /// Whether a store that has all keys describes itself as a Redis Cluster.
    pub answers_as_cluster: bool,
    /// Name of the cache, which decides the permissions that apply.
    pub cache: Arc<str>,
    /// The account behind the user `default`. `None` means the account with that name.
    pub default_account: Option<String>,
}

impl Facts {
    /// Whether this is the default user while authentication is disabled. It has all permissions,
    /// and needs no account.
    pub(crate) fn is_open_user(&self, user: &str) -> bool {
        !self.login && user == DEFAULT_USER
    }

    /// The account that a client of this cache means by a user name.
    pub(crate) fn account_of<'a>(&'a self, user: &'a str) -> &'a str {
        let is_default = self.login && user == DEFAULT_USER;
        self.default_account.as_deref().filter(|_| is_default).unwrap_or(user)
    }

    /// Whether the rights of this user come from the access plane.
    pub(crate) fn needs_account(&self, user: &str) -> bool {
        !self.is_open_user(user) && user != ANONYMOUS_USER
    }
}

/// Holds the components, so that a function can borrow several at once. Its methods only connect
/// them.
pub(crate) struct StoreState {
    pub facts: Facts,
    /// Start of the current turn. Timeouts use this time, because it advances even while a script
    /// runs. In contrast, `keyspace.now()` does not advance during a script, so that no key expires
    /// and no write is refused in the middle of the script.
    pub now: Now,

    // Who may write.
    pub cluster: Cluster,
    pub role: RoleState,
    pub pauses: Pauses,

    // Where writes go.
    pub keyspace: Keyspace,
    pub replication: Replication,
    pub persistence: Persistence,

    // Who is connected.
    pub clients: Clients,
    pub accounts: Accounts,
    pub tracking: Tracking,
    pub monitors: Monitors,

    // What takes several turns.
    pub scripts: Scripts,
    pub migrations: Migrations,
    pub backups: Backups,

    // What operators see.
    pub config: Config,
    pub statistics: Statistics,
    pub timing: Timing,
    pub errors: ErrorCounts,
    pub audit: AuditQueue,
    pub denials: Denials,
}

impl StoreState {
    pub fn new(facts: Facts, now: Now, mut rng: Rng) -> Self {
        let seed = rng.next_u64();
        let passwords = rng.fork();
        Self {
            cluster: Cluster::default(),
            role: RoleState::default(),
            pauses: Pauses::default(),
            keyspace: Keyspace::new(now, rng),
            replication: Replication::new(seed),
            persistence: Persistence::default(),
            clients: Clients::new(),
            accounts: Accounts::new(facts.cache.clone(), passwords),
            tracking: Tracking::default(),
            monitors: Monitors::default(),
            scripts: Scripts::new(seed),
            migrations: Migrations::default(),
            backups: Backups::default(),
            config: Config::default(),
            statistics: Statistics::new(now),
            timing: Timing::default(),
            errors: ErrorCounts::default(),
            audit: AuditQueue::new(facts.port),
            denials: Denials::default(),
            facts,
            now,
        }
    }

    /// Whether the store is in a state in which it refuses some commands. This cheap check runs for
    /// every command; only if it returns true does the full check in `check_state` follow.
    pub fn refuses_commands(&self) -> bool {
        self.persistence.refuses_commands()
            || self.role.is_replica()
            || self.replication.guards.replicas_min > 0
            || self.replication.client_writes.are_rejected(self.now.instant)
    }

    /// Returns the next limit that a command has reached, for the metrics.
    pub fn take_rejection(&mut self) -> Option<Limit> {
        for _ in 0..self.keyspace.take_rejected_replies() {
            self.errors.count_rejection(edge::limits::OUTPUT);
        }
        self.errors.take_rejection()
    }

    /// Whether a script or `MIGRATE` has begun, and can still add changes to the stream even during
    /// a pause.
    pub fn has_running_command(&self) -> bool {
        self.scripts.is_running() || self.migrations.is_running()
    }

    /// Checks whether a command can run in the current state of the store. If `writes` is true, the
    /// command counts as a write. An example is an `EXEC` whose transaction contains a write.
    pub fn check_state(&self, command: &Command, writes: bool) -> Result<(), CommandError> {
        let changes_role = ["replicaof", "slaveof"].contains(&command.name);
        if self.role.is_replica() {
            if changes_role {
                return Ok(());
            }
            if !writes && !command.is_write && !command.has(Flag::Stale) {
                self.replication.check_freshness(&self.role)?;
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
        self.replication.check_write(self.now.instant)
    }

    /// Takes a snapshot of all keys, to be written as an RDB file. `about` contains additional
    /// auxiliary fields for the file.
    pub fn snapshot(&mut self, dialect: Dialect, about: &[(&str, &str)]) -> SnapshotWriter {
        let started = self.timing.time();
        let state = [("redis-ver", self.facts.redis_version), ("redis-bits", "64")];
        let snapshot = self.keyspace.snapshot(dialect, &[&state, about].concat());
        self.keyspace.reselect_in_log();
        self.timing.end_snapshot(started);
        snapshot
    }

    /// Creates `CLIENT TRACKING` invalidations for the keys that have changed since the last call.
    /// `client` is the client that ran the commands.
    pub fn report_changes(&mut self, client: ClientId) {
        self.tracking.report_changes(&mut self.keyspace, client);
    }

    /// See [`Replication::flush_log`].
    pub fn flush_log(&mut self) {
        self.replication.flush_log(&self.role, &mut self.keyspace);
    }

    /// See [`Replication::position`].
    pub fn position(&self) -> Option<Position> {
        self.replication.position(&self.role, &self.keyspace)
    }

    /// Whether `INFO` and `CLUSTER` describe a Redis Cluster.
    pub fn answers_as_cluster(&self) -> bool {
        self.cluster.is_sharded() || self.facts.answers_as_cluster
    }
}

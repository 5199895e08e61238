//! The workloads: typical operations of registry, config and cache clients. One module each.

pub(crate) mod baseline;
pub(crate) mod beat_http;
pub(crate) mod burst;
pub(crate) mod cache;
pub(crate) mod commit;
pub(crate) mod config;
pub(crate) mod disk;
pub(crate) mod footprint;
pub(crate) mod heavy;
pub(crate) mod instructions;
pub(crate) mod linearizable;
pub(crate) mod list_http;
pub(crate) mod listen;
pub(crate) mod long_polls;
pub(crate) mod memory;
pub(crate) mod naming;
pub(crate) mod publish_http;
pub(crate) mod push;
pub(crate) mod query_grpc;
pub(crate) mod ratios;
pub(crate) mod read;
pub(crate) mod read_http;
pub(crate) mod register;
pub(crate) mod routes;
pub(crate) mod scale;
pub(crate) mod search;
pub(crate) mod secure;
pub(crate) mod soak;
pub(crate) mod stall;
pub(crate) mod startup;
pub(crate) mod three;
pub(crate) mod v3_twins;

use crate::server::ServerKind;
use clap::ValueEnum;

/// Default number of connections, for workloads that do not study the number of connections.
pub(crate) const CONNECTIONS: usize = 8;

/// Workloads that can be chosen on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Calls without any work, to measure the cost of the protocols
    Baseline,
    /// New instances with the metadata of Spring Cloud and Dubbo, over gRPC and HTTP
    Register,
    /// New instances in services of 10 to 20 000, with and without subscribers
    LargeService,
    /// gRPC query of 10 hosts, 1 and 8 in flight
    QueryGrpc,
    /// HTTP v1 list of 10 hosts, 8 connections
    ListHttp,
    /// HTTP v1 beat, 8 connections
    BeatHttp,
    /// Durable writes of 512 B to 1 MB; also with etcd
    Commit,
    /// Disk bytes written and kept for new configs of 100 KB; only for Trine
    Disk,
    /// Reads of configs of 1 KB and 1 MB; needs wrk
    Read,
    /// Searches in 100 000 configs of 1 KB; fails above 200 ms; only for Trine
    Search,
    /// Every route and reading command of the CLI at two sizes, by cost and by growth; only for
    /// Trine
    Routes,
    /// Operations that can grow with the data, against their cheap counterparts; only for Trine
    Ratios,
    /// Longest wait of a registration while configs of 10 MiB are published
    Stall,
    /// Instructions for each operation; needs valgrind
    Instructions,
    /// Instructions of the longest steps of a node, against the aim of 10 million; needs valgrind
    Steps,
    /// Only the cases of steps with concurrent clients
    ConcurrentSteps,
    /// Three nodes with 100 000 configs and 10 000 connections; one is restarted, and another one
    /// killed
    Scale,
    /// Nacos HTTP API v3 against v1, for instances and configs
    V3Twins,
    /// Time from a changed instance until all subscribers have received it
    Push,
    /// Time from a config change until 500 listeners have read it
    Listen,
    /// Memory when empty and with 100 000 instances, and idle CPU with these instances
    Memory,
    /// Anonymous memory per connection, instance and config listener
    Footprint,
    /// Memory and disk over time, while clients with ever new addresses, names and keys come and go
    Soak,
    /// 10 000 waiting HTTP long polls, then a reply to all
    LongPolls,
    /// Time from the start of the process until its ports are open
    Startup,
    /// Memory and CPU of the cache with realistic data; also with Valkey; needs Node.js and Maven
    Cache,
    /// Every Redis command with large inputs; only for Trine
    Commands,
    /// Longest turns of the cache with 10 million keys, and its memory during a snapshot
    CacheBounds,
    /// Write downtime after a primary of a Redis Cluster is killed; also with Valkey
    CacheFailover,
    /// Three nodes: durable writes of 512 B to 1 MB; also with etcd
    ThreeCommit,
    /// Three nodes: peer messages, bytes and fsyncs of writes and registrations; also with etcd
    ThreeCost,
    /// The same with 100 Mbit/s and 2 ms between the nodes; needs user namespaces, ip and tc
    ThreeShaped,
    /// Three nodes: 100 clients register 1 000 instances each and disconnect; fails on an election
    ThreeBurst,
    /// Three nodes: 16 of the heaviest request of each kind; fails on an election or a slow read
    ThreeHeavy,
    /// Three nodes: writes and reads of the linearizable cache; also with etcd and Redis
    Linearizable,
    /// Three nodes with logins, TLS and a cache; one restarts, and needs a snapshot
    Secure,
    /// Three nodes: time from a registration at one node until the others list it
    ThreeListed,
    /// Three nodes: time from a changed instance at one node until all subscribers of the others
    /// have received it
    ThreePush,
    /// Three nodes: memory, CPU and traffic between them with 100 000 idle instances
    ThreeIdle,
    /// Three nodes: write downtime after the leader is killed; checks acknowledged writes; also
    /// with etcd
    ThreeLeaderLost,
    /// Three nodes: time until the instances of a killed node and its clients are gone
    ThreeNodeLost,
}

impl Workload {
    /// The workloads of the charts in the README.
    pub(crate) const CHARTED: [Self; 12] = [
        Self::Register,
        Self::LargeService,
        Self::QueryGrpc,
        Self::BeatHttp,
        Self::Push,
        Self::Read,
        Self::Listen,
        Self::Stall,
        Self::Memory,
        Self::Commit,
        Self::ThreeCommit,
        Self::ThreeListed,
    ];

    /// The workloads of `--train`.
    pub(crate) const TRAINING: [Self; 16] = [
        Self::Register,
        Self::LargeService,
        Self::QueryGrpc,
        Self::ListHttp,
        Self::BeatHttp,
        Self::Push,
        Self::Read,
        Self::Listen,
        Self::Stall,
        Self::Commit,
        Self::ThreeCommit,
        Self::ThreeListed,
        Self::Linearizable,
        Self::Secure,
        Self::Cache,
        Self::Commands,
    ];

    pub(crate) fn runs_with(self, kind: ServerKind) -> bool {
        match kind {
            ServerKind::Trine(_) => true,
            ServerKind::RNacos => !matches!(
                self,
                Self::V3Twins
                    | Self::Steps
                    | Self::ConcurrentSteps
                    | Self::ThreeBurst
                    | Self::ThreeHeavy
                    | Self::ThreeCost
                    | Self::ThreeShaped
                    | Self::Scale
                    | Self::Search
                    | Self::Routes
                    | Self::Ratios
                    | Self::Linearizable
                    | Self::Disk
                    | Self::Soak
                    | Self::Secure
                    | Self::Commands
                    | Self::Cache
                    | Self::CacheBounds
                    | Self::CacheFailover
            ),
            ServerKind::Redis => {
                matches!(self, Self::Linearizable | Self::Cache | Self::CacheFailover)
            }
            ServerKind::Etcd => {
                matches!(
                    self,
                    Self::Commit
                        | Self::ThreeCommit
                        | Self::ThreeCost
                        | Self::ThreeShaped
                        | Self::Linearizable
                        | Self::ThreeLeaderLost
                )
            }
        }
    }
}

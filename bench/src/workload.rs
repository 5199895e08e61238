//! The workloads: typical operations of registry and config clients. One module each.

pub(crate) mod baseline;
pub(crate) mod beat_http;
pub(crate) mod config;
pub(crate) mod list_http;
pub(crate) mod listen;
pub(crate) mod long_polls;
pub(crate) mod memory;
pub(crate) mod naming;
pub(crate) mod publish_grpc;
pub(crate) mod publish_http;
pub(crate) mod push;
pub(crate) mod query_grpc;
pub(crate) mod read_grpc;
pub(crate) mod read_http;
pub(crate) mod register_grpc;
pub(crate) mod register_http;
pub(crate) mod startup;
pub(crate) mod three;
pub(crate) mod v3_twins;

use clap::ValueEnum;

/// Default number of connections, for workloads that do not study the number of connections.
pub(crate) const CONNECTIONS: usize = 8;

/// Workloads that can be chosen on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Calls without any work, to measure the cost of the protocols
    Baseline,
    /// gRPC register, 1 and 8 in flight
    RegisterGrpc,
    /// gRPC query of 10 hosts, 1 and 8 in flight
    QueryGrpc,
    /// HTTP v1 list of 10 hosts, 8 connections
    ListHttp,
    /// HTTP v1 register, 8 connections
    RegisterHttp,
    /// HTTP v1 beat, 8 connections
    BeatHttp,
    /// Config publish over HTTP, 32 clients; acknowledged when durable
    PublishHttp,
    /// Config publish over gRPC, 32 clients; acknowledged when durable
    PublishGrpc,
    /// Config read over HTTP, 8 connections
    ReadHttp,
    /// Config read over gRPC, 8 in flight
    ReadGrpc,
    /// Nacos HTTP API v3 against v1, for instances and configs; fails if v3 needs clearly more CPU
    V3Twins,
    /// Time from a changed instance until all subscribers have received it
    Push,
    /// Time from a config change until 500 listeners have read it
    Listen,
    /// Memory when empty and with 100 000 instances, and idle CPU with these instances
    Memory,
    /// 10 000 waiting HTTP long polls, then a reply to all
    LongPolls,
    /// Time from the start of the process until its ports are open
    Startup,
    /// Three nodes: config publish over gRPC at the leader and at a follower, 32 clients;
    /// acknowledged when durable
    ThreePublish,
    /// Three nodes: config publish over gRPC at the leader, 1 client for the latency and 32 for the throughput
    ThreeCommit,
    /// Three nodes: time from a registration at one node until the others list it
    ThreeListed,
    /// Three nodes: time from a changed instance at one node until all subscribers of the others
    /// have received it
    ThreePush,
    /// Three nodes: memory, CPU and traffic between them with 100 000 idle instances
    ThreeIdle,
    /// Three nodes: write downtime after the leader is killed; checks acknowledged writes
    ThreeLeaderLost,
    /// Three nodes: time until the instances of a killed node and its clients are gone
    ThreeNodeLost,
}

impl Workload {
    /// Number of nodes that the workload needs.
    pub(crate) fn nodes(self) -> u8 {
        match self {
            Self::ThreePublish
            | Self::ThreeCommit
            | Self::ThreeListed
            | Self::ThreePush
            | Self::ThreeIdle
            | Self::ThreeLeaderLost
            | Self::ThreeNodeLost => 3,
            Self::Baseline
            | Self::RegisterGrpc
            | Self::QueryGrpc
            | Self::ListHttp
            | Self::RegisterHttp
            | Self::BeatHttp
            | Self::PublishHttp
            | Self::PublishGrpc
            | Self::ReadHttp
            | Self::ReadGrpc
            | Self::V3Twins
            | Self::Push
            | Self::Listen
            | Self::Memory
            | Self::LongPolls
            | Self::Startup => 1,
        }
    }
}

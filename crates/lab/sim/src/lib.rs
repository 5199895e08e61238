//! Deterministic simulator: runs complete hosts in virtual time. A *host* is a Trine node with
//! everything around it except the operating system. One seed always gives the same run, byte for
//! byte.
//!
//! # Problem
//!
//! A node must keep its guarantees when its process is killed, its power fails, its disk loses data
//! or its clients disappear, at any moment. Such moments are too rare to wait for. So the simulator
//! runs the production crate `host` (sessions, node, planes, Raft log, storage on redb) on a
//! virtual clock, network and disk, with simulated clients. The seed determines every event.
//!
//! # Roles
//!
//! ```text
//! world      orders all events by virtual time, for one machine or for several that form a cluster
//!   machine     a disk, clocks, and the host that runs between a start and a crash; the disk survives the host
//!   network     decides whether and how fast bytes travel between two endpoints
//!   peer_links  connections from one host to another: two per link, each ordered like TCP
//!   tap         reports messages and steps to an observer, such as the crate `lab`
//! clients    SDKs as state machines: a registry client and a config client over gRPC; an HTTP client with beats,
//!            UDP pushes and persistent instances; a lock client that writes with fencing tokens. After a lost
//!            connection they register, subscribe and listen again, as SDKs do
//! faults     kill, stop, power loss (also during a write), torn writes, fsyncs that fail or are lost, flipped bits,
//!            a full, slow or hung disk, a changed wall clock, a pause, network cuts, a slow link, a blocked peer
//!            port, stale DNS, clients that disappear
//!   backup      restores a copy of a disk that the host rejects as damaged; a cluster member gets an empty disk
//!   late        holds one direction and releases it in parts, at a random time or at a vote, a read or a write
//!   profile     plan of a run, derived from its seed: clients, delays, and faults with their times
//!   planted     bugs planted on purpose, to test the checkers
//! cache      stores of a Redis Cluster on the machines, beside their nodes, with clients, faults and laws of their own
//! check      the checkers: they verify the history of requests, replies and scans (reads of all data of a host)
//! ```
//!
//! A run has three phases. First, faults occur (60 s). In the calm phase that follows, there are no
//! new faults, and clients only read. Finally, everything must recover; otherwise the report names
//! what is stuck. `cargo sim 7 --trace` prints the run of seed 7 line by line.
//! `cargo sim 1000 --seeds 500` runs 500 seeds, starting at 1000.
//!
//! # Guarantees
//!
//! Each guarantee except `sound` has one file in `check`, with tests that contain histories the
//! checker must reject:
//!
//! ```text
//! leaders     one leader per term
//! replicas    nodes with equal log index have equal state; at the end all nodes list the same instances
//! formed      exactly one cluster forms, and no write is acknowledged before it has formed
//! minority    a node that cannot reach a majority acknowledges no write
//! stale       a read is marked as stale only when there was a fault
//! floors      a read that names a level gets no less, within its budget; every reported level and staleness is true
//! linear      config requests are linearizable per key, across all crashes
//! durable     acknowledged writes exist at the end; on a single machine also after each start,
//!             before any client can write
//! listen      a listener never reads older content after newer content; it is notified of each acknowledged change,
//!             and reads the change after the notification; a node that may be behind the listener reports no change
//! living      every service list contains all living instances, also the first list after `kill -9`
//! gone        no service list shows an instance for too long after its end
//! versions    the versions of pushed lists never decrease, also across restarts
//! empty-push  a push is empty only if no instance is registered
//! locks       tokens only grow; a lock is not granted while its holder relies on it; the holder's writes are accepted
//! persistent  a persistent instance is listed until it is deregistered, across all crashes
//! readiness   a node that is stuck behind a serving peer becomes unready; some node with data is ready
//! sound       no reply contradicts itself
//! ```
//!
//! The host has two more guarantees. It starts from every disk state that a crash can leave. It
//! stops by itself only after a failed fsync, on a damaged disk, or if another node loses its disk
//! during the bootstrap.
//!
//! # Damage
//!
//! A flipped bit is harmless if it hits unused data or is overwritten. Otherwise the host must
//! detect the damage, and stop or refuse to start. The operator then restores a copy of the disk
//! from before the damage.
//!
//! A *lost fsync* reports success without making the data durable. A single node cannot repair its
//! effects. After the next power loss, the disk may be in any state that it had since the first
//! lost fsync, but in no other state. The checkers then start a new *epoch*: a part of the history
//! that begins with that state.
//!
//! In a cluster, only one disk loses fsyncs or flips bits. There are no epochs, because
//! acknowledged writes must survive. A node cannot detect that it lost entries it had acknowledged.
//! The leader detects the loss and reports it with the next heartbeat, and the node halts. Until
//! then, this node must not form a majority with a node that never had the entries.
//!
//! So acknowledged writes survive on two conditions. The other machines are up and connected. And
//! after its power loss, the affected machine stays off for longer than the two seconds that an
//! election takes (the simulator uses five seconds). There is no guarantee if another machine fails
//! at the same time, if the affected machine was the leader and is back at once, or if two disks
//! lose fsyncs.
//!
//! # Planted bugs
//!
//! A [`PlantedBug`] proves that the checkers detect errors. It changes what passes between a host
//! and its disk, or its node ([`host::Interceptor`]). `README.md` lists which checker finds which
//! bug, and after how many seeds.
//!
//! # Invariants
//!
//! * A run depends on nothing but its seed: no clock, hash order or thread of the real machine. The
//!   hash of the trace is equal in two processes.
//! * A connection delivers in order. Datagrams, separate connections and the disk may reorder.
//! * A crash cuts off the disk before the host is dropped, so no destructor can save data that the
//!   crash must lose.
//!
//! # Left out
//!
//! HTTP/2 frames, TLS between nodes, failed allocations, long polls, several disks that lose
//! fsyncs.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod cache;
mod check;
mod clients;
mod faults;
mod history;
mod operator;
mod run;
mod timeline;
mod world;

pub use cache::{
    CacheLayout, CacheTotals, DirectoryFault, FirstSlots, LogDamage, NODE_TIMEOUT, SimDirectory,
    Suspension, key_slot, load_keys,
};
pub use check::{Counts, Coverage, Findings, check, violations};
pub use clients::{
    BeatWorkload, ConfigWorkload, LevelRead, LevelResponse, LevelResult, LockWorkload,
    NamingWorkload, parse_level_response,
};
pub use faults::{Ambush, DiskFile, Drill, Fault, Hold, NetworkFault, PlantedBug};
pub use history::{
    ClientEvent, ConfigOp, Event, Instance, InstanceEnd, LockEvent, Outcome, PersistentStep,
    ServiceList,
};
pub use operator::{Disk, Gate, Operator, ProcedureResult, Rollout};
pub use run::{Report, RunSettings, run, run_cluster};
pub use timeline::timeline;
pub use world::{
    CLOSED_PORT, CheckFailure, Endpoint, EventQueue, HttpReply, Lifetimes, NodeStatus, OpenWatch,
    Tapped, TappedMessage, Trace, World, WorldSettings, host_settings, seeded,
};

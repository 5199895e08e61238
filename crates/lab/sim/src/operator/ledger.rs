//! The work of applications during a procedure, and the checks that none of it is lost.
//!
//! ```text
//! configs     every node ends with every config whose publish was acknowledged
//! instances   every ready node lists every live instance; after a fault, only at the end
//! tokens      fencing tokens increase, also across a recovery or a restore
//! keys        the primaries end with every acknowledged write of the cache
//! ```

use super::{Operator, POLL_INTERVAL, ProcedureResult, REPLY_TIMEOUT, is_ready, node_name};
use crate::World;
use base::{Duration, Instant};
use http::{Method, StatusCode};
use serde_json::Value;
use std::collections::BTreeSet;

const SERVICE: &str = "orders";
const WORK_INTERVAL: Duration = Duration::from_secs(1);

/// Everything that the cluster has acknowledged, except for cache writes, which the cache's laws
/// record.
pub(super) struct Ledger {
    /// Names of the configs, oldest first. Each has its name as its content.
    pub configs: Vec<String>,
    /// Whether lists must be complete at all times. After a fault, clients may need time to
    /// register again.
    pub expects_complete_lists: bool,
    /// Whether a possible loss may be reported although nothing is lost, because the cluster cannot
    /// know.
    pub allows_warning: bool,
    instances: usize,
    last_token: u64,
    rounds: usize,
    next_round: Instant,
}

impl Ledger {
    /// Registers one instance through each founder. The clients know all founders.
    pub fn new(world: &mut World, founders: usize) -> Self {
        for first in 0..founders {
            let machines = (first..founders).chain(0..first).collect();
            let client = world.add_manual_client(machines, &[SERVICE]);
            world.register(client, SERVICE);
        }
        Self {
            configs: Vec::new(),
            expects_complete_lists: false,
            allows_warning: false,
            instances: founders,
            last_token: 0,
            rounds: 0,
            next_round: Instant::START,
        }
    }

    /// Checks the lists, and uses the next member if a round of work is due.
    pub fn work(&mut self, world: &mut World, members: &BTreeSet<usize>) -> ProcedureResult {
        for &machine in members {
            if self.expects_complete_lists && is_ready(world, machine) {
                self.check_instances(world, machine)?;
            }
        }
        if world.now < self.next_round {
            return Ok(());
        }
        self.next_round = world.now.after(WORK_INTERVAL);
        self.rounds += 1;
        let machine = *members.iter().cycle().nth(self.rounds).expect("a cluster has members");
        let name = format!("item{}", self.rounds);
        // A longer wait would delay the operator. A request without a reply promises nothing.
        let reply = world.publish(machine, &name, &name, POLL_INTERVAL);
        if reply.is_some_and(|reply| reply.status == StatusCode::OK) {
            self.configs.push(name.clone());
        }
        self.take_lock(world, machine, &name)
    }

    /// Tokens are log indexes, so those of different locks can be compared.
    fn take_lock(&mut self, world: &mut World, machine: usize, name: &str) -> ProcedureResult {
        let path = format!("/v1/locks/{name}");
        let body = r#"{"owner": "worker", "ttl_ms": 5000}"#;
        let reply = world.request_json(machine, Method::PUT, &path, body, POLL_INTERVAL);
        let grant = reply.and_then(|reply| serde_json::from_str::<Value>(&reply.text).ok());
        let Some(token) = grant.and_then(|grant| grant["token"].as_u64()) else { return Ok(()) };
        if token <= self.last_token {
            return Err(format!("tokens: {token} follows {}", self.last_token));
        }
        self.last_token = token;
        Ok(())
    }

    fn check_instances(&self, world: &mut World, machine: usize) -> ProcedureResult {
        match world.listed(machine, SERVICE) {
            Some(listed) if listed.len() == self.instances => Ok(()),
            listed => Err(format!("instances: {} is ready with {listed:?}", node_name(machine))),
        }
    }

    fn check_configs(&self, world: &mut World, machine: usize) -> ProcedureResult {
        for name in &self.configs {
            let reply = world.read_config(machine, name, REPLY_TIMEOUT);
            if reply.as_ref().is_none_or(|reply| reply.text != *name) {
                return Err(format!("configs: {} has {reply:?} for {name}", node_name(machine)));
            }
        }
        Ok(())
    }
}

impl Operator {
    /// Ends the gray failures, waits until everything works, and checks that nothing is lost.
    ///
    /// # Errors
    /// If something is lost or stays broken, or if a loss is reported.
    pub fn audit(&mut self) -> ProcedureResult {
        self.next_trouble = None;
        self.await_all_ready()?;
        self.await_instances()?;
        let since = self.world.now;
        let configs = self.ledger.configs.len();
        let token = self.ledger.last_token;
        self.wait("configs, locks and all keys can be written", |operator| {
            operator.ledger.configs.len() > configs
                && operator.ledger.last_token > token
                && operator.world.is_cache_written_since(since)
        })?;
        // The last gray failure may still keep a node behind, although a majority accepts writes.
        self.wait("all nodes confirm their reads", |Self { world, members, .. }| {
            members.iter().all(|machine| {
                let reply = world.read_config(*machine, "any", REPLY_TIMEOUT);
                reply.is_some_and(|reply| !reply.stale)
            })
        })?;
        for &machine in &self.members {
            self.ledger.check_configs(&mut self.world, machine)?;
        }
        let lost = self.world.lost_cache_writes();
        let is_reported = self.warnings().ok_or("no node answers")?.contains("data-loss");
        match (lost, is_reported) {
            (0, false) => Ok(()),
            (0, true) if self.ledger.allows_warning => Ok(()),
            (_, false) => Err(format!("keys: {lost} writes are lost, without a warning")),
            (_, true) => Err(format!("keys: {lost} writes are lost, with a warning")),
        }
    }

    /// Waits until all members list all instances. From then on they must keep doing so.
    pub(super) fn await_instances(&mut self) -> ProcedureResult {
        self.wait("all nodes list all instances", |Self { world, members, ledger, .. }| {
            members.iter().all(|machine| ledger.check_instances(world, *machine).is_ok())
        })?;
        self.ledger.expects_complete_lists = true;
        Ok(())
    }
}

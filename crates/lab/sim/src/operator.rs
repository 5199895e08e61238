//! An operator who follows the manual.
//!
//! The operator sees only what a person or Kubernetes sees: responses of the HTTP API, and whether
//! a process has ended. It takes each step at the first moment that the manual allows. Meanwhile,
//! clients write configs and cache keys, take locks and keep instances registered.
//!
//! `procedures.rs`, `rotations.rs` and `settings.rs` have the steps of the manual, `trouble.rs` the
//! gray failures between them, and `ledger.rs` the checks.

mod ledger;
mod procedures;
mod rotations;
mod settings;
mod trouble;

pub use procedures::{Disk, Gate};
pub use settings::Rollout;

use crate::{CacheLayout, World};
use base::{Duration, Instant};
use http::{Method, StatusCode};
use ledger::Ledger;
use serde_json::Value;
use std::collections::BTreeSet;

/// A step that takes longer counts as stuck.
const STEP_TIME_MAX: Duration = Duration::from_secs(240);
/// Interval at which a condition is checked again. Far shorter than that of a Kubernetes probe, to
/// find narrow windows.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REPLY_TIMEOUT: Duration = Duration::from_secs(6);

/// `Err` describes a broken guarantee, or a step that has not finished.
pub type ProcedureResult<T = ()> = Result<T, String>;

/// A cluster with a cache in `auto` mode, its clients, and its operator. Machine 0 runs the node
/// `n1`.
pub struct Operator {
    pub world: World,
    /// The machines that should run a node.
    members: BTreeSet<usize>,
    ledger: Ledger,
    /// Time of the next gray failure. `None` if there are none.
    next_trouble: Option<Instant>,
}

impl Operator {
    /// Forms a cluster of the first `founders` machines, and lets its clients work for a moment.
    ///
    /// # Errors
    /// If the cluster does not become ready.
    pub fn install(seed: u64, layout: CacheLayout, founders: usize) -> ProcedureResult<Self> {
        let mut world = World::with_founders(seed, layout, founders, false);
        for (machine, state) in world.machines.iter_mut().enumerate() {
            state.set_name(&node_name(machine));
            let settings = state.cluster_settings();
            settings.stores = settings.shards.is_some();
        }
        let ledger = Ledger::new(&mut world, founders);
        let members = (0..founders).collect();
        let mut operator = Self { world, members, ledger, next_trouble: None };
        operator.await_all_ready()?;
        operator.await_instances()?;
        operator.pause(Duration::from_secs(3))?;
        Ok(operator)
    }

    /// Does nothing for a while.
    ///
    /// # Errors
    /// If a guarantee is broken meanwhile.
    pub fn pause(&mut self, duration: Duration) -> ProcedureResult {
        let end = self.world.now.after(duration);
        self.wait("the pause ends", |operator| operator.world.now >= end)
    }

    /// The kinds of the warnings that `trine cluster warnings` shows. `None` if no node answers.
    pub fn warnings(&mut self) -> Option<BTreeSet<String>> {
        let warnings = self.call(Method::GET, "/v1/warnings", "")?;
        let items = warnings["items"].as_array()?.iter();
        items.map(|item| Some(item["kind"].as_str()?.to_owned())).collect()
    }

    /// Sends a request to one member after another, as the command line does. Returns the first
    /// successful response.
    pub fn call(&mut self, method: Method, path: &str, body: &str) -> Option<Value> {
        self.members.iter().find_map(|machine| {
            let reply =
                self.world.request_json(*machine, method.clone(), path, body, REPLY_TIMEOUT)?;
            serde_json::from_str(&reply.text).ok().filter(|_| reply.status == StatusCode::OK)
        })
    }

    /// Lets the clients work until a condition holds.
    fn wait(
        &mut self,
        goal: &str,
        mut is_reached: impl FnMut(&mut Self) -> bool,
    ) -> ProcedureResult {
        let deadline = self.world.now.after(STEP_TIME_MAX);
        while !is_reached(self) {
            if self.world.now >= deadline {
                let shards = self.world.shards();
                return Err(format!("{}: still waiting until {goal}\n{shards:?}", self.world.now));
            }
            self.world.run(POLL_INTERVAL);
            self.cause_trouble();
            self.ledger.work(&mut self.world, &self.members)?;
            if let Some(violation) = self.world.violations.first() {
                return Err(violation.clone());
            }
        }
        Ok(())
    }

    fn await_ready(&mut self, machine: usize) -> ProcedureResult {
        let goal = format!("{} is ready", node_name(machine));
        self.wait(&goal, |operator| is_ready(&mut operator.world, machine))
    }

    fn await_all_ready(&mut self) -> ProcedureResult {
        self.members.clone().into_iter().try_for_each(|machine| self.await_ready(machine))
    }
}

fn node_name(machine: usize) -> String {
    format!("n{}", machine + 1)
}

fn is_ready(world: &mut World, machine: usize) -> bool {
    let reply = world.request(machine, Method::GET, "/readyz", POLL_INTERVAL);
    reply.is_some_and(|reply| reply.status == StatusCode::OK)
}

//! The procedures of `docs/operate` and of the runbooks. Each fails if it does not finish, or
//! breaks a guarantee.

use super::{Operator, ProcedureResult, REPLY_TIMEOUT, node_name};
use crate::Fault;
use base::Duration;
use host::Survivor;
use http::Method;
use storage::{Location, Survivors};

/// Time in which the clients write all keys. It is too short for a spare to replace a replica.
const INTERRUPTION_MAX: Duration = Duration::from_secs(8);

/// The data directory with which a node starts again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disk {
    Kept,
    Empty,
    /// Empty except for the directories of the stores.
    OnlyCache,
}

/// The condition for stopping the next node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gate {
    /// The node before it is ready. Kubernetes waits for nothing else.
    Ready,
    /// `trine cluster ok-to-stop --accept-pause` agrees.
    OkToStop,
}

impl Operator {
    /// Restarts one node after another.
    pub fn restart_all(&mut self, disk: Disk, gate: Gate) -> ProcedureResult {
        for machine in self.members.clone() {
            if gate == Gate::OkToStop {
                let goal = format!("{} may stop", node_name(machine));
                self.wait(&goal, |operator| operator.ask_to_stop(&[machine], true))?;
            }
            self.world.stop_in_order(machine);
            self.start(machine, disk);
            if gate == Gate::Ready {
                self.await_ready(machine)?;
            }
        }
        Ok(())
    }

    /// Stops a node if `trine cluster ok-to-stop` agrees now, and returns whether it did. All keys
    /// must then stay writable.
    pub fn stop_if_ok(&mut self, machine: usize) -> ProcedureResult<bool> {
        if !self.is_ok_to_stop(&[machine]) {
            return Ok(false);
        }
        self.world.stop_in_order(machine);
        let since = self.world.now;
        if self.world.run_until(INTERRUPTION_MAX, |world| world.is_cache_written_since(since)) {
            Ok(true)
        } else {
            Err(format!("ok-to-stop: some keys cannot be written without {}", node_name(machine)))
        }
    }

    /// `trine cluster ok-to-stop`.
    pub fn is_ok_to_stop(&mut self, machines: &[usize]) -> bool {
        self.ask_to_stop(machines, false)
    }

    fn ask_to_stop(&mut self, machines: &[usize], accept_pause: bool) -> bool {
        let names: Vec<String> = machines.iter().copied().map(node_name).collect();
        let path =
            format!("/v1/cluster/ok-to-stop?nodes={}&accept_pause={accept_pause}", names.join(","));
        self.call(Method::GET, &path, "").is_some_and(|answer| answer["ok"] == true)
    }

    /// Adds the node of a machine that is no member.
    pub fn scale_out(&mut self, machine: usize) -> ProcedureResult {
        self.start(machine, Disk::Empty);
        self.await_ready(machine)
    }

    /// `trine cluster remove`, which drains the node first. Then the machine is switched off for
    /// good.
    pub fn scale_in(&mut self, machine: usize) -> ProcedureResult {
        let name = node_name(machine);
        self.members.remove(&machine);
        self.world.machines[machine].removal_expected = true;
        self.world.stay_down(machine);
        self.wait(&format!("{name} is removed"), |operator| {
            operator.call(Method::PUT, &format!("/v1/cache/drains/{name}"), "");
            operator.call(Method::DELETE, &format!("/v1/cluster/members/{name}"), "");
            let cluster = operator.call(Method::GET, "/v1/cluster/members", "");
            let members = cluster.as_ref().and_then(|cluster| cluster["members"].as_array());
            members.is_some_and(|members| members.iter().all(|member| member["node"] != name))
        })?;
        self.world.stop_machine(machine, Fault::Kill);
        self.world.machines[machine].removal_expected = false;
        Ok(())
    }

    /// A machine fails. This is no step of the operator.
    pub fn lose(&mut self, machine: usize) {
        self.ledger.expects_complete_lists = false;
        self.world.stop_machine(machine, Fault::PowerLoss(Survivors::None));
    }

    /// Starts the node of a machine that is off, and does not wait for it.
    pub fn start(&mut self, machine: usize, disk: Disk) {
        if disk != Disk::Kept {
            self.world.replace_disk(machine);
        }
        if disk == Disk::Empty {
            for store in self.world.stores_on(machine) {
                self.world.wipe_store(store);
            }
        }
        self.world.power_on(machine);
        self.members.insert(machine);
    }

    /// `trine cluster recover` on the only node that still runs. The caller then starts the others.
    ///
    /// The runbook allows the loss of the configs that this node had not received.
    pub fn recover(&mut self, machine: usize) -> ProcedureResult {
        while let Some(newest) = self.ledger.configs.last()
            && let Some(reply) = self.world.read_config(machine, newest, REPLY_TIMEOUT)
            && reply.text != *newest
        {
            self.ledger.configs.pop();
        }
        self.world.stop_in_order(machine);
        let place = Location::Simulated(self.world.machines[machine].disk.clone());
        let survivor = Survivor::open(place).map_err(|error| error.to_string())?;
        let now = self.world.machines[machine].now(self.world.now);
        survivor.go_alone(now, &mut self.world.rng).map_err(|error| error.to_string())?;
        self.ledger.allows_warning = true;
        self.members.clear();
        self.start(machine, Disk::Kept);
        Ok(())
    }

    /// `trine cache promote --accept-loss` for each shard without a primary.
    pub fn accept_losses(&mut self) -> ProcedureResult {
        self.wait("all shards have a primary", |operator| {
            let Some(map) = operator.call(Method::GET, "/v1/cache/shards", "") else {
                return false;
            };
            let shards = map["shards"].as_array().into_iter().flatten();
            let down: Vec<_> = shards.filter(|shard| shard["state"] != "ok").collect();
            for shard in &down {
                let path = format!("/v1/cache/shards/{}/promote", shard["id"]);
                operator.call(Method::POST, &path, r#"{"accept_loss": true}"#);
            }
            down.is_empty()
        })
    }

    /// Creates a backup, loses all disks after `delay`, restores the first node, and lets the
    /// others join it.
    ///
    /// The backup has no cache keys, because the command line copies those, and it is not
    /// simulated.
    pub fn back_up_and_restore(&mut self, delay: Duration) -> ProcedureResult {
        let members = self.members.clone();
        let first = *members.first().expect("a cluster has members");
        let saved = self.ledger.configs.len();
        let backup = self.world.download(first, "/v1/backup", REPLY_TIMEOUT).ok_or("no backup")?;
        self.pause(delay)?;
        for &machine in &members {
            self.lose(machine);
        }
        self.ledger.configs.truncate(saved);
        // The node starts with the next event, when the restore is complete.
        self.start(first, Disk::Empty);
        self.world.restore_backup(first, &backup).map_err(|error| error.to_string())?;
        self.await_ready(first)?;
        for &machine in members.iter().skip(1) {
            self.start(machine, Disk::Empty);
        }
        self.await_all_ready()
    }
}

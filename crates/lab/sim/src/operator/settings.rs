//! An operator who changes the cache's settings in a rolling restart.

use super::{Disk, Operator, ProcedureResult, is_ready, node_name};
use shards::{NodeStores, StoreName};

/// The two acceptable ends of a change of the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rollout {
    /// All nodes run with the new settings.
    Completed,
    /// The first node has refused them, and runs with the old ones again.
    Refused,
}

impl Operator {
    /// Changes the settings of one node after another, beginning with the machine `first`.
    ///
    /// # Errors
    /// If a later node refuses what the first has accepted, or a refusal changes the layout.
    pub fn change_cache_settings(
        &mut self,
        first: usize,
        change: fn(&mut NodeStores),
    ) -> ProcedureResult<Rollout> {
        let layout = self.layout();
        let members = self.members.clone();
        for &machine in members.range(first..).chain(members.range(..first)) {
            self.world.stop_in_order(machine);
            let settings = self.world.machines[machine].cluster_settings();
            let former = settings.clone();
            change(settings.shards.as_mut().expect("the node has stores"));
            if self.try_start(machine)? {
                continue;
            }
            if machine != first {
                return Err(format!("settings: {} refuses them too late", node_name(machine)));
            }
            if self.layout() != layout {
                return Err(format!("settings: a refusal has left the layout {:?}", self.layout()));
            }
            *self.world.machines[machine].cluster_settings() = former;
            self.start(machine, Disk::Kept);
            return Ok(Rollout::Refused);
        }
        Ok(Rollout::Completed)
    }

    /// Returns true when the node is ready, and false when it has refused its settings.
    fn try_start(&mut self, machine: usize) -> ProcedureResult<bool> {
        let has_ended = |operator: &Self| operator.world.machines[machine].host().is_none();
        self.start(machine, Disk::Kept);
        self.world
            .run_until(super::REPLY_TIMEOUT, |world| world.machines[machine].host().is_some());
        self.world.stay_down(machine);
        self.world.machines[machine].refusal_expected = true;
        let goal = format!("{} is ready or has ended", node_name(machine));
        self.wait(&goal, |operator| has_ended(operator) || is_ready(&mut operator.world, machine))?;
        self.world.machines[machine].refusal_expected = false;
        Ok(!has_ended(self))
    }

    /// The stores of each shard.
    fn layout(&self) -> Vec<Vec<StoreName>> {
        let view = self.world.shards().expect("a node runs");
        view.map.shards.values().map(|shard| shard.stores.clone()).collect()
    }
}

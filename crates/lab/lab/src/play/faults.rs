//! The steps that break and mend things.

use super::{Planned, Player};
use crate::{
    story::{Fault, ProcessChange},
    trace::{EventKind, Node, Process},
};
use base::Duration;
use std::collections::BTreeSet;

impl Player<'_> {
    pub(super) fn inject(&mut self, fault: &Fault) -> Result<(), String> {
        let setup = self.setup;
        let machine = |node: &Node| setup.machine(*node);
        let is_between =
            |a, b| move |link| link == (machine(a), machine(b)) || link == (machine(b), machine(a));
        match fault {
            Fault::Split(nodes) => {
                let side: BTreeSet<usize> = nodes.iter().map(machine).collect();
                self.set_cuts(true, |(from, to)| side.contains(&from) != side.contains(&to));
            }
            Fault::Cut { from, to, both_ways: true } => self.set_cuts(true, is_between(from, to)),
            Fault::Cut { from, to, .. } => {
                self.set_cuts(true, |link| link == (machine(from), machine(to)))
            }
            Fault::Mend(a, b) => self.set_cuts(false, is_between(a, b)),
            Fault::Heal => {
                self.links().for_each(|(from, to)| self.scene.set_latency(from, to, setup.latency));
                self.set_cuts(false, |_| true);
                (0..setup.machines).for_each(|machine| self.set_disk_time(machine, None));
            }
            Fault::Slow(node, latency) => {
                let is_slow = |(from, to): &_| {
                    node.as_ref().map(machine).is_none_or(|it| it == *from || it == *to)
                };
                self.links()
                    .filter(is_slow)
                    .for_each(|(from, to)| self.scene.set_latency(from, to, *latency));
            }
            Fault::SlowDisk(node, time) => self.set_disk_time(machine(node), Some(*time)),
            Fault::Drop { from, to, name, ordinal } => {
                self.drop_message(*from, *to, name, *ordinal)?
            }
            Fault::Timeout(nodes) => {
                for node in nodes {
                    self.expire_election_timer(*node)?;
                }
            }
            Fault::Process(nodes, change) => {
                let machines: BTreeSet<usize> = nodes.iter().map(machine).collect();
                machines
                    .into_iter()
                    .try_for_each(|machine| self.change_process(machine, *change))?;
            }
        }
        Ok(())
    }

    fn drop_message(
        &mut self,
        from: Node,
        to: Node,
        name: &str,
        ordinal: usize,
    ) -> Result<(), String> {
        let recorder = self.scene.recorder();
        let on_link: Vec<_> =
            recorder.droppable().filter(|(_, it)| it.from == from && it.to == to).collect();
        let Some(&(number, _)) = on_link.iter().filter(|(_, it)| it.name == name).nth(ordinal - 1)
        else {
            let names: Vec<_> = on_link.iter().map(|(_, message)| message.name).collect();
            let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(format!(
                "no such message travels from {from} to {to}; those that can be dropped now: {names}"
            ));
        };
        recorder.dropped(number);
        self.scene.drop_message(number);
        Ok(())
    }

    fn expire_election_timer(&mut self, node: Node) -> Result<(), String> {
        let state = &self.scene.recorder().states[&node];
        if state.process != Process::Up || state.timer.is_none() {
            return Err(format!("{node} has no running election timer: choose a follower"));
        }
        self.scene.expire_election_timer(self.setup.machine(node));
        Ok(())
    }

    /// All directions between two machines.
    fn links(&self) -> impl Iterator<Item = (usize, usize)> + use<> {
        let machines = self.setup.machines;
        (0..machines)
            .flat_map(move |from| (0..machines).map(move |to| (from, to)))
            .filter(|(from, to)| from != to)
    }

    fn set_cuts(&mut self, is_cut: bool, is_chosen: impl Fn((usize, usize)) -> bool) {
        let before = self.cut.len();
        for link in self.links().filter(|link| is_chosen(*link)) {
            if if is_cut { self.cut.insert(link) } else { self.cut.remove(&link) } {
                self.scene.set_cut(link.0, link.1, is_cut);
            }
        }
        if self.cut.len() != before {
            let setup = self.setup;
            let pairs = |(from, to): &(usize, usize)| {
                let to = *to;
                setup
                    .nodes_on(*from)
                    .flat_map(move |from| setup.nodes_on(to).map(move |to| (from, to)))
            };
            let network = EventKind::Network {
                sides: self.sides(),
                cut: self.cut.iter().flat_map(pairs).collect(),
            };
            self.scene.recorder().record(None, network, false);
        }
    }

    /// The groups of nodes between which nothing passes. Empty if there is only one.
    fn sides(&self) -> Vec<Vec<Node>> {
        let mut side_of: Vec<usize> = (0..self.setup.machines).collect();
        for (from, to) in self.links().filter(|link| !self.cut.contains(link)) {
            let (kept, merged) = (side_of[from].min(side_of[to]), side_of[from].max(side_of[to]));
            side_of.iter_mut().filter(|side| **side == merged).for_each(|side| *side = kept);
        }
        let sides: BTreeSet<usize> = side_of.iter().copied().collect();
        let members = |side: &usize| {
            self.setup
                .nodes
                .iter()
                .copied()
                .filter(|node| side_of[self.setup.machine(*node)] == *side)
                .collect()
        };
        if sides.len() > 1 { sides.iter().map(members).collect() } else { Vec::new() }
    }

    fn set_disk_time(&mut self, machine: usize, time: Option<Duration>) {
        self.scene.set_disk_time(machine, time);
        for node in self.setup.nodes_on(machine) {
            self.scene.recorder().update(node, EventKind::Disk { slow: time.is_some() }, false);
        }
    }

    /// A clean stop takes time, and its step ends with the process.
    fn change_process(&mut self, machine: usize, change: ProcessChange) -> Result<(), String> {
        let node = Node::new(machine);
        let process = move |this: &mut Self| this.scene.recorder().states[&node].process;
        match (change, process(self)) {
            (ProcessChange::Pause(time), Process::Up) => {
                self.set_processes(machine, Process::Up, Process::Paused);
                let end = self.now().after(time);
                self.agenda.push(end, Planned::Resume(machine));
            }
            (ProcessChange::Kill | ProcessChange::PowerOff, Process::Paused) => {
                self.cancel(
                    |planned| matches!(planned, Planned::Resume(paused) if *paused == machine),
                );
            }
            (ProcessChange::Start, Process::Stopped)
            | (ProcessChange::Stop | ProcessChange::Kill | ProcessChange::PowerOff, Process::Up) => {
            }
            (_, Process::Up) => return Err(format!("{node} runs already")),
            (_, Process::Paused) => return Err(format!("{node} is paused: wait, or kill it")),
            (_, Process::Stopped) => return Err(format!("{node} does not run")),
        }
        self.scene.change_process(machine, change);
        if change == ProcessChange::Stop {
            self.wait_for(None, |this| (process(this) == Process::Stopped).then(Vec::new))?;
        }
        Ok(())
    }

    pub(super) fn set_processes(&mut self, machine: usize, from: Process, to: Process) {
        let recorder = self.scene.recorder();
        for node in self.setup.nodes_on(machine) {
            if recorder.states[&node].process == from {
                recorder.set_process(node, to);
            }
        }
    }
}

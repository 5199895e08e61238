//! The outputs of steps: the facts that captions claim.

use super::Player;
use crate::{
    recorder::{Call, Traffic},
    scene::Scene,
    story::Detail,
    trace::{EventKind, Fate, Node, Outcome, Process, Protocol, Time},
};
use std::collections::{BTreeMap, BTreeSet};

/// Totals of a run up to a moment.
pub(super) struct Meter {
    at: Time,
    traffic: Traffic,
    syncs: u64,
}

impl Meter {
    pub(super) fn read(scene: &mut dyn Scene) -> Self {
        Self {
            syncs: scene.syncs(),
            at: scene.recorder().time(),
            traffic: scene.recorder().traffic,
        }
    }
}

impl Player<'_> {
    /// The state of the nodes. Those with equal states share a line.
    pub(super) fn show(&mut self) -> Vec<String> {
        let (protocol, recorder) = (self.setup.protocol, &*self.scene.recorder());
        if protocol == Protocol::Gossip && self.setup.detail != Detail::High {
            let running =
                recorder.states.values().filter(|state| state.process != Process::Stopped);
            let knowing = running.clone().filter(|state| state.learned.is_some()).count();
            return vec![format!("{knowing} of {} know", running.count())];
        }
        let mut lines: Vec<(String, String)> = Vec::new();
        for (node, state) in &recorder.states {
            let state = state.describe(protocol, recorder.time());
            match lines.iter_mut().find(|(_, known)| *known == state) {
                Some((nodes, _)) => *nodes += &format!(" {node}"),
                None => lines.push((node.to_string(), state)),
            }
        }
        lines.into_iter().map(|(nodes, state)| format!("{nodes}: {state}")).collect()
    }

    /// The answers that were not printed yet, once no request of this client, or of any, is
    /// pending.
    pub(super) fn answers(&mut self, client: Option<&str>) -> Option<Vec<String>> {
        let recorder = self.scene.recorder();
        let is_wanted = |(id, call): &(usize, &Call)| {
            !call.routine
                && client.is_none_or(|client| client == call.client)
                && !self.reported.contains(id)
        };
        let calls = recorder.calls.iter().enumerate().filter(is_wanted);
        let answers = calls.map(|(id, call)| Some((id, &call.client, &call.answer.as_ref()?.1)));
        let mut outputs = Vec::new();
        for (id, client, answer) in answers.collect::<Option<Vec<_>>>()? {
            self.reported.insert(id);
            let text = answer.text.as_ref().map(|text| format!(" {text}")).unwrap_or_default();
            outputs.push(format!("{client} {}{text}", answer.outcome));
        }
        recorder.news.clear();
        Some(outputs)
    }

    /// The outcomes of each client's repeated requests that were answered since the last count.
    pub(super) fn count(&mut self) -> Vec<String> {
        let mut clients: BTreeMap<&str, (BTreeMap<Outcome, usize>, usize)> = BTreeMap::new();
        for (id, call) in self.scene.recorder().calls.iter().enumerate() {
            if let Some((_, answer)) =
                call.answer.as_ref().filter(|_| call.routine && self.reported.insert(id))
            {
                let (outcomes, dead_tried) = clients.entry(&call.client).or_default();
                *outcomes.entry(answer.outcome).or_default() += 1;
                *dead_tried += answer.dead_tried;
            }
        }
        let lines = clients.into_iter().map(|(client, (outcomes, dead_tried))| {
            let outcomes =
                outcomes.into_iter().map(|(outcome, count)| format!("{count} {outcome}"));
            let dead = (dead_tried > 0).then(|| format!("dead instances tried: {dead_tried}"));
            format!("{client}: {}", outcomes.chain(dead).collect::<Vec<_>>().join(", "))
        });
        lines.collect()
    }

    /// The costs since the last measure. Periodic messages, such as heartbeats, do not count.
    pub(super) fn measure(&mut self) -> String {
        let before = std::mem::replace(&mut self.measured, Meter::read(self.scene.as_mut()));
        let (time, now) = ((self.measured.at.0 - before.at.0).as_millis(), &self.measured);
        let costs =
            format!("{time} ms, {} messages", now.traffic.messages - before.traffic.messages);
        if self.setup.protocol == Protocol::Gossip {
            return format!("{costs}: {}", self.waste(before.at));
        }
        format!("{costs}, {} fsyncs", now.syncs - before.syncs)
    }

    /// The messages of gossip that have told nobody anything. A *repeat* goes to a node to which
    /// the sender has sent the news before, or from which it has received it.
    fn waste(&mut self, since: Time) -> String {
        let (mut lost, mut duplicates, mut repeats) = (0, 0, 0);
        let mut contacts: BTreeSet<(Node, Node)> = BTreeSet::new();
        for event in self.scene.recorder().events.iter().filter(|event| event.at >= since) {
            if let EventKind::Message(message) = &event.kind
                && message.round.is_some()
            {
                lost += usize::from(message.fate == Fate::Lost);
                duplicates += usize::from(message.duplicate);
                repeats += usize::from(!contacts.insert((message.from, message.to)));
                contacts
                    .extend((message.fate == Fate::Arrived).then_some((message.to, message.from)));
            }
        }
        format!("{lost} lost, {duplicates} duplicates, {repeats} repeats")
    }
}

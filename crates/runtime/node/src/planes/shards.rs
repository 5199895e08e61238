//! Connects the shards of the cache to the node.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart, Planes};
use crate::{Node, Notice, Output, PeerPayload};
use base::{LogIndex, NodeId, Now, Rng};
use journal::{Kind, Promotion, ShardEvent, Subject};
use membership::{Names, Role};
use shards::{
    Cause, Command, Effect, EndedMove, Input, Member, Members, PromotionEvent, Reply, ShardChange,
    ShardId, Shards, StoreName,
};
use std::collections::BTreeMap;

const _: () = assert!(shards::ANNOUNCEMENT_BYTES_MAX <= membership::ANNOUNCEMENT_BYTES_MAX);

impl Plane for Shards {
    type Effect = Effect;

    fn create(start: &PlaneStart<'_>) -> Self {
        // The id and the generation of a node are random already.
        let (me, mut seed) = (start.settings.cluster.identity.node, [0; 32]);
        seed[..16].copy_from_slice([me.0, start.generation.0].map(u64::to_le_bytes).as_flattened());
        Self::new(me, start.settings.shards.clone(), start.now, Rng::from_seed(seed))
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::RemoveCache { .. } => 7,
            Command::VerifyLoss { .. }
            | Command::Change { change: ShardChange::PromoteSkipping(..), .. } => 4,
            Command::Create { .. }
            | Command::SetPolicy { .. }
            | Command::SetVoters { .. }
            | Command::DropFormerVoters { .. }
            | Command::Change { .. }
            | Command::AddShard { .. }
            | Command::RemoveShard { .. }
            | Command::SetGoals(_)
            | Command::BeginMove { .. }
            | Command::EndMove { .. }
            | Command::BeginSwitch { .. }
            | Command::EndSwitch { .. }
            | Command::Recover(_)
            | Command::AcknowledgeLoss { .. } => 3,
        }
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        self.apply(index, command).map(Some).into()
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored => Some(Input::Restored),
            NodeEvent::Leader { leader, .. } => Some(Input::Leader(leader)),
            NodeEvent::Applied(_) => Some(Input::Applied),
            NodeEvent::Closed(_) | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        match effect {
            Effect::Peer(to, message) => node.send(to, PeerPayload::Shards(message)),
            Effect::Announce(bytes) => node.step_membership(membership::Input::Announce(bytes)),
            Effect::YieldCache => node.step_membership(membership::Input::YieldCache),
            Effect::Order(store, order) => node.outbox.push(Output::Order(store, order)),
            Effect::Deliver { except, publications } => {
                node.outbox.push(Output::Published { except, publications });
            }
            Effect::Notice(notice) => {
                node.record_shards(&notice);
                node.outbox.notice(Notice::Shards(notice));
            }
            // The handovers needed this node as a voter, and perhaps as the leader.
            Effect::Left => node.step_membership(membership::Input::Leave),
        }
    }
}

impl Planes {
    pub(super) fn pass_members_to_shards(&mut self, now: Now, view: &membership::View) {
        let mut members = Members {
            removed: view.removed.clone(),
            successors: successors(view),
            preferred_successors: view.preferred_successors.clone(),
            has_standalone_cache: view.cache.is_some(),
            ..Members::default()
        };
        for member in view.members.iter().filter(|it| it.is_self || it.role != Role::None) {
            let (generation, announcement) = (member.generation, member.announcement.clone());
            let is_up = member.state.is_present();
            members.nodes.insert(member.node, Member { generation, is_up, announcement });
            members.voters.extend((member.role == Role::Voter).then_some(member.node));
        }
        members.expects_no_vote =
            self.membership.never_votes() || members.voters.len() >= membership::VOTERS_MAX;
        self.shards.step(now, Input::Members(members));
    }
}

impl Node {
    pub(crate) fn step_shards(&mut self, input: Input) {
        self.planes.shards.step(self.now, input);
    }

    fn record_shards(&mut self, notice: &shards::Notice) {
        let Some((shards, event)) = journal_event(notice, &self.planes.membership.view().names)
        else {
            return;
        };
        let whole = shards.is_empty().then_some(Subject::Cache);
        // The plane reacts to many inputs that have nothing to do with the event.
        let input = self.recorder.cause();
        self.recorder.set_cause(journal_cause(notice));
        for subject in shards.into_iter().map(Subject::Shard).chain(whole) {
            self.record(Kind::Shard(Box::new(event.clone())), subject);
        }
        self.recorder.set_cause(input);
    }
}

/// A member succeeds the removed nodes that had its name. Until a lost member is removed, the node
/// at its address does.
fn successors(view: &membership::View) -> BTreeMap<NodeId, NodeId> {
    let names = view.names.unambiguous();
    let named = view.members.iter().filter_map(|it| Some((*names.get(&it.node)?, it.node)));
    let by_name: BTreeMap<&str, NodeId> = named.collect();
    let removed =
        view.removed.iter().filter_map(|old| Some((*old, *by_name.get(names.get(old)?)?)));
    let displaced = view
        .members
        .iter()
        .filter(|it| !it.is_linked && it.peer.as_ref() == Some(&view.me.address));
    removed.chain(displaced.map(|old| (old.node, view.me.node))).collect()
}

/// The event for the journal, and the shards that it concerns.
fn journal_event(notice: &shards::Notice, names: &Names) -> Option<(Vec<ShardId>, ShardEvent)> {
    let name = |store: StoreName| store.describe(|node| names.of(node));
    Some(match *notice {
        shards::Notice::Promoted { shard, epoch, primary, former, ref reported_by } => {
            let cause = match primary.cause {
                Cause::First => Promotion::First,
                Cause::Failover => Promotion::Failover,
                Cause::Handover => Promotion::Handover,
                Cause::Loss => Promotion::Loss,
            };
            let (epoch, primary, former) = (epoch.0, name(primary.store), former.map(name));
            let reported_by = names.of_all(reported_by);
            (vec![shard], ShardEvent::Promoted { epoch, primary, former, cause, reported_by })
        }
        shards::Notice::AfterPromotion { shard, primary, event } => {
            let event = match event {
                PromotionEvent::Continued { epoch, offset } => {
                    ShardEvent::Continued { primary: name(primary), epoch: epoch.0, offset }
                }
                PromotionEvent::Discarded { store, offset, bytes } => {
                    ShardEvent::Discarded { store: name(store), offset, bytes }
                }
            };
            (vec![shard], event)
        }
        shards::Notice::Waiting { shard, ref stores } => {
            (vec![shard], ShardEvent::Waiting(stores.iter().copied().map(name).collect()))
        }
        shards::Notice::Moved(EndedMove { index, ref moved, obstacle, .. }) => {
            let event = ShardEvent::MoveEnded {
                entry: index.0,
                moved: moved.to_string(),
                reason: moved.purpose.describe().to_owned(),
                cancelled: obstacle.map(|obstacle| obstacle.to_string()),
            };
            (vec![moved.from, moved.to], event)
        }
        shards::Notice::Planned(ref step) => {
            (step.action.shards(), ShardEvent::Planned(step.describe(|node| names.of(node))))
        }
        shards::Notice::Adopted
        | shards::Notice::Released
        | shards::Notice::HasDatabases
        | shards::Notice::PublicationsDropped(_) => return None,
    })
}

fn journal_cause(notice: &shards::Notice) -> journal::Cause {
    match *notice {
        shards::Notice::Promoted { epoch: index, .. }
        | shards::Notice::Moved(EndedMove { index, .. })
        | shards::Notice::AfterPromotion {
            event: PromotionEvent::Continued { epoch: index, .. },
            ..
        } => journal::Cause::Log(index),
        shards::Notice::AfterPromotion {
            event: PromotionEvent::Discarded { store, .. }, ..
        } => journal::Cause::Peer(store.node),
        shards::Notice::Waiting { .. }
        | shards::Notice::Planned(_)
        | shards::Notice::Adopted
        | shards::Notice::Released
        | shards::Notice::HasDatabases
        | shards::Notice::PublicationsDropped(_) => journal::Cause::Timer,
    }
}

//! Opens a switch, collects the answers of its stores at the leader, and proposes its end.

use super::{AdoptedShard, BusMember, Cancellation, Consent, Decision, Mode, Switch, Veto};
use crate::{Command, Map, Policy, Refusal, Shards, StoreName, primary::PROPOSE_AGAIN};
use base::{Duration, Instant, LogIndex};
use std::collections::{BTreeMap, BTreeSet};

/// Time for all stores to answer. Meanwhile, those that have consented accept no writes.
const ANSWER_TIME: Duration = Duration::from_secs(3);

/// The answers to one switch. Stores repeat them with each report, so a new leader receives them,
/// too.
#[derive(Debug)]
pub(crate) struct Poll {
    id: LogIndex,
    since: Instant,
    answers: BTreeMap<StoreName, Result<Consent, Veto>>,
    proposed: Option<Instant>,
}

type Consents<'a> = BTreeMap<StoreName, &'a Consent>;

impl Shards {
    /// The mode of this node's cache. `None` while the map may be older than the files of its
    /// stores.
    pub(crate) fn mode(&self) -> Option<Mode> {
        let own = self.settings.stores.as_ref().filter(|_| self.is_caught_up)?;
        Some(self.map.mode(&own.cache))
    }

    pub(crate) fn switch_command(&self, is_adoption: bool) -> Result<Command, Refusal> {
        let cache = self.settings.stores.as_ref().ok_or(Refusal::NoStores)?.cache.clone();
        let mode = self.leader.and(self.mode()).ok_or(Refusal::NoLeader)?;
        if mode == if is_adoption { Mode::Auto } else { Mode::Manual } {
            return Err(Refusal::SameMode);
        }
        let shards = || self.map.shards_of(&cache);
        if let Some((failed, _)) = shards().find(|(id, _)| self.view.has_failed(*id)) {
            return Err(Refusal::Failed(failed));
        }
        if self.map.switches.open().is_some()
            || shards().any(|(id, _)| self.map.moves.of(id).is_some())
        {
            return Err(Refusal::Changing);
        }
        let mut stores: BTreeSet<_> =
            shards().flat_map(|(_, shard)| shard.stores.clone()).collect();
        for (node, peer) in &self.peers {
            match peer.announcement.stores.as_ref().filter(|it| it.cache == cache) {
                Some(announced) if !announced.has_bus => return Err(Refusal::NoBus),
                Some(_) if !peer.is_up => return Err(Refusal::NodeDown),
                Some(announced) => stores.extend(announced.names(*node)),
                None => {}
            }
        }
        Ok(Command::BeginSwitch { cache, expected: self.map.version, stores })
    }

    pub(crate) fn count_answer(
        &mut self,
        id: LogIndex,
        store: StoreName,
        answer: Result<Consent, Veto>,
    ) {
        if let Some(poll) = self.poll.as_mut().filter(|poll| poll.id == id) {
            poll.answers.insert(store, answer);
        }
    }

    pub(crate) fn coordinate_switch(&mut self) {
        let open = self.map.switches.open().filter(|_| self.leading.is_some());
        self.poll.take_if(|poll| open.is_none_or(|switch| switch.id != poll.id));
        let Some(switch) = open else { return };
        let now = self.now.instant;
        let id = switch.id;
        let answers = BTreeMap::new();
        let poll = self.poll.get_or_insert(Poll { id, since: now, answers, proposed: None });
        if poll.proposed.is_some_and(|at| now.since(at) < PROPOSE_AGAIN) {
            return;
        }
        let announced = self.peers.values().filter_map(|peer| peer.announcement.stores.as_ref());
        let policy = Policy::strictest(announced.filter(|it| it.cache == switch.cache));
        let decision = match poll.consents(switch) {
            Err(it) if it.veto == Veto::Silent && now.since(poll.since) < ANSWER_TIME => return,
            Err(cancellation) => Decision::Cancel(cancellation),
            Ok(consents) if switch.is_adoption => {
                adoption(&consents, policy.unwrap_or_default()).unwrap_or_else(Decision::Cancel)
            }
            Ok(consents) => release(&consents, &self.map),
        };
        poll.proposed = Some(now);
        self.propose(Command::EndSwitch { id, decision });
    }
}

impl Poll {
    fn consents(&self, switch: &Switch) -> Result<Consents<'_>, Cancellation> {
        let mut consents = Consents::new();
        for (store, answer) in self.answers.iter().filter(|it| switch.stores.contains(it.0)) {
            consents.insert(*store, answer.as_ref().map_err(|veto| cancel(*store, *veto))?);
        }
        let silent = switch.stores.iter().find(|store| !consents.contains_key(store));
        silent.map_or(Ok(consents), |store| Err(cancel(*store, Veto::Silent)))
    }
}

fn cancel(store: StoreName, veto: Veto) -> Cancellation {
    Cancellation { store: Some(store), veto }
}

/// A store becomes a spare if it has neither slots nor a primary with slots, or if its node has
/// another store of the shard.
fn adoption(consents: &Consents<'_>, policy: Policy) -> Result<Decision, Cancellation> {
    let mut shards = Vec::new();
    for (primary, Consent { member, position }) in
        consents.iter().filter(|it| !it.1.member.slots.is_empty())
    {
        let mut nodes = BTreeSet::new();
        let replicas = consents.keys().filter(|it| consents[it].member.primary == Some(member.id));
        let stores = [primary].into_iter().chain(replicas).copied();
        let stores: Vec<_> = stores.filter(|store| nodes.insert(store.node)).collect();
        if stores.len() - 1 > policy.replicas.into() {
            return Err(cancel(*primary, Veto::MoreReplicas(stores.len() as u32 - 1)));
        }
        let floor = position.ok_or(cancel(*primary, Veto::Unhealthy))?;
        shards.push(AdoptedShard { slots: member.slots.clone(), stores, floor });
    }
    shards.sort_by_key(|shard| shard.slots[0]);
    Ok(Decision::Adopt(policy, shards))
}

/// A spare becomes a primary without slots.
fn release(consents: &Consents<'_>, map: &Map) -> Decision {
    let primary_of = |store| {
        let primary = map.shard_of(store)?.1.primary.filter(|primary| primary.store != store)?;
        Some(consents.get(&primary.store)?.member.id)
    };
    let members = consents
        .iter()
        .map(|(store, it)| BusMember { primary: primary_of(*store), ..it.member.clone() });
    Decision::Release(members.collect())
}

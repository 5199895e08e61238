//! `CLUSTER MIGRATESLOTS` in the mode `auto`. One request to the node begins only one move, so the
//! source's primary repeats it until all slots have left.

use super::{shard::ShardMember, topology::store_id};
use crate::role::RoleState;
use base::{Duration, Instant, LogIndex};
use keyspace::CommandError;
use shards::{Move, Obstacle, Purpose, Request, ShardId};
use slots::{SlotSet, StoreId};

/// The store gives up if no move begins for this long.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The last `CLUSTER MIGRATESLOTS`, until all its slots have left.
pub(crate) struct MoveRequest {
    /// The slots that are still here.
    slots: SlotSet,
    from: ShardId,
    to: ShardId,
    /// Version of the map at the time of the command.
    version: LogIndex,
    /// Time of the command, or at which either shard last had an open move.
    active_at: Instant,
    /// Why the store has given up.
    failure: Option<String>,
}

/// An entry of `CLUSTER GETSLOTMIGRATIONS`.
pub(crate) struct SlotMigration {
    /// Log index of the entry that has begun or ended it.
    pub index: LogIndex,
    pub is_export: bool,
    pub slots: SlotSet,
    /// The present primaries of source and target.
    pub stores: [Option<StoreId>; 2],
    pub state: &'static str,
    pub message: String,
}

impl ShardMember {
    /// Begins to move slots of this primary to the shard of another one.
    pub fn request_move(
        &mut self,
        slots: SlotSet,
        target: StoreId,
        role: &RoleState,
        now: Instant,
    ) -> Result<(), CommandError> {
        let (Some(leading), Some((from, source))) = (role.leading(), self.shard()) else {
            return Err("ERR Slot migration can only be used on primary nodes.".into());
        };
        if !(&slots - &source.slot_set()).is_empty() {
            return Err("ERR Slots are not served by this node.".into());
        }
        let found =
            self.topology.led_shards().find(|(id, _, it)| *id != from && store_id(*it) == target);
        let Some((to, ..)) = found else {
            let error = format!("ERR {target} is not the primary of another shard of this cache");
            return Err(CommandError::Other(error.into()));
        };
        if self.move_request.as_ref().is_some_and(|request| request.failure.is_none()) {
            return Err("ERR the slots of an earlier command are still moving: see CLUSTER GETSLOTMIGRATIONS".into());
        }
        if !leading.has_leader {
            return Err("TRYAGAIN the cluster has no leader".into());
        }
        if let Err(refusal) = self.topology.view.check_move(from, to) {
            return Err(CommandError::Other(format!("ERR {refusal}").into()));
        }
        let version = self.map_version();
        let active_at = now;
        self.move_request =
            Some(MoveRequest { slots, from, to, version, active_at, failure: None });
        self.continue_move_request(role, now);
        Ok(())
    }

    /// Asks for the next move, if that is due. Runs after each order, so at least with each renewal
    /// of the lease.
    pub(super) fn continue_move_request(&mut self, role: &RoleState, now: Instant) {
        let map = self.topology.view.map.clone();
        let is_leading = role.leading().is_some();
        let Some(request) = self.move_request.as_mut().filter(|it| it.failure.is_none()) else {
            return;
        };
        let from = request.from;
        let to = request.to;
        request.slots =
            &request.slots & &map.shards.get(&from).map(|it| it.slot_set()).unwrap_or_default();
        let Some(slots) = request.slots.ranges().next() else { return self.move_request = None };
        let is_own = |it: &Move| (it.from, it.to, it.purpose) == (from, to, Purpose::Operator);
        let ended =
            map.moves.ended.iter().filter(|it| it.index > request.version && is_own(&it.moved));
        let obstacle = ended.filter_map(|it| it.obstacle).next_back();
        if let Some(obstacle) = obstacle.or((!is_leading).then_some(Obstacle::Promotion)) {
            request.failure = Some(obstacle.to_string());
        } else if map.moves.of(from).or(map.moves.of(to)).is_some() {
            request.active_at = now;
        } else if now.since(request.active_at) >= WAIT_MAX {
            request.failure = Some(match self.topology.view.check_move(from, to) {
                Err(refusal) => refusal.to_string(),
                Ok(()) => "no leader has committed the move: see `trine cluster warnings`".into(),
            });
        } else {
            self.outbox.ask(Request::Move { slots, to });
        }
    }

    /// The moves of this store's shard, newest first, preceded by the requested slots that are in
    /// none yet.
    pub fn migrations(&self) -> Vec<SlotMigration> {
        let map = &self.topology.view.map;
        let own = self.shard().map(|(id, _)| id);
        let primary = |id| Some(store_id(map.shards.get(&id)?.primary?.store));
        let entry = |index, (from, to), slots, running, failure: Option<String>| SlotMigration {
            index,
            is_export: own == Some(from),
            slots,
            stores: [primary(from), primary(to)],
            state: if failure.is_some() { "failed" } else { running },
            message: failure.unwrap_or_default(),
        };
        let open = own.and_then(|shard| map.moves.of(shard));
        let moving = open.map(|(_, it)| it.slot_set()).unwrap_or_default();
        let waiting = self.move_request.iter().map(|it| {
            entry(it.version, (it.from, it.to), &it.slots - &moving, "waiting", it.failure.clone())
        });
        let open =
            open.map(|(id, it)| entry(id, (it.from, it.to), it.slot_set(), "replicating", None));
        let ended = map.moves.ended.iter().rev();
        let ended =
            ended.filter(|it| own == Some(it.moved.from) || own == Some(it.moved.to)).map(|it| {
                let failure = it.obstacle.map(|obstacle| obstacle.to_string());
                entry(
                    it.index,
                    (it.moved.from, it.moved.to),
                    it.moved.slot_set(),
                    "success",
                    failure,
                )
            });
        waiting.filter(|it| !it.slots.is_empty()).chain(open).chain(ended).collect()
    }
}

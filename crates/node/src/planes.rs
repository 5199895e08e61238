//! Connects all planes to the node.
//!
//! The code here is the same for every plane. `planes/list.rs` lists the planes, and each has a file beside it for the
//! parts that differ.

mod access;
mod cluster;
mod config;
mod list;
mod lock;
mod naming;

pub use list::ViewUpdate;
pub(crate) use list::{Command, Planes, each_plane};

use crate::{Halt, NO_CLIENT, Node, Output, Settings};
use base::{ConnectionId, HybridClock, HybridTime, LogIndex, NodeId, Now, RequestId, Rng, Row};
use edge::Reply;
use std::{collections::BTreeMap, ops::Range};

/// Maximum number of tables per plane. Table `t` of plane `p` has the number `16 * p + t` on disk.
const TABLES_PER_PLANE: u8 = 16;

pub(crate) type PlaneOutput<P> = plane::Output<
    <P as ListedPlane>::Command,
    <P as ListedPlane>::Reply,
    <P as ListedPlane>::View,
    <P as Plane>::Effect,
>;

/// Values from which the planes of a starting node are created.
pub(crate) struct PlaneStart<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) now: Now,
    pub(crate) generation: HybridTime,
    /// Hybrid clock of the node. The registry owns it from now on.
    pub(crate) clock: HybridClock,
    pub(crate) cluster_rng: Rng,
}

/// Event in the node that is offered to every plane, see [`Plane::input_for`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum NodeEvent {
    /// All rows are restored, at the start or after a snapshot.
    Restored,
    /// The leader or the term has changed.
    Leader { leader: Option<NodeId>, is_self: bool },
    /// All entries up to this index are applied.
    Applied(LogIndex),
    /// The connection of a client has closed.
    Closed(ConnectionId),
    /// The node has answered a request with `Reply::Unavailable`.
    Unanswered { connection: ConnectionId, id: RequestId, maybe_written: bool },
}

/// The parts of a plane that its own file in `planes/` implements.
pub(crate) trait Plane: ListedPlane {
    type Effect;

    fn create(start: &PlaneStart<'_>) -> Self;

    /// Protocol version that introduced a command, see `protocol.rs`.
    fn command_protocol(command: &Self::Command) -> u16;

    /// Applies a command. There is no reply yet if the client has to wait for another command.
    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Self::Command,
    ) -> plane::Applied<Option<Self::Reply>>;

    /// The plane's input for an event, or `None` if the plane does not need the event.
    fn input_for(event: NodeEvent) -> Option<Self::Input>;

    /// Carries out an output that only this plane has.
    fn carry_out(node: &mut Node, effect: Self::Effect);
}

/// The parts of a plane that follow from its row in `planes/list.rs`.
pub(crate) trait ListedPlane: Sized {
    type Input;
    type Command;
    type Reply;
    type View;

    /// Number of the plane on disk, see [`TABLES_PER_PLANE`].
    const NUMBER: u8;
    const COMMAND: fn(Self::Command) -> Command;
    const REPLY: fn(Self::Reply) -> Reply;
    const VIEW: fn(Self::View) -> ViewUpdate;

    const WAKE: Self::Input;
    const RESET: Self::Input;
    const RESTORE: fn(Vec<Row>) -> Self::Input;

    fn of(node: &Node) -> &Self;
    fn of_mut(node: &mut Node) -> &mut Self;

    fn next_output(&mut self) -> Option<PlaneOutput<Self>>
    where
        Self: Plane;

    /// Converts the plane's own number of a table to the number on disk.
    fn table_on_disk(table: u8) -> u8 {
        assert!(table < TABLES_PER_PLANE, "a plane numbers its tables below {TABLES_PER_PLANE}");
        Self::NUMBER * TABLES_PER_PLANE + table
    }
}

/// Numbers of the tables to restore, in this order. Includes the numbers of planes that only a newer build has, so that
/// this build stops instead of ignoring their rows.
pub const RESTORED_TABLES: Range<u8> = TABLES_PER_PLANE..u8::MAX;

/// Splits the number of a table on disk into the numbers of the plane and of its table.
pub(crate) fn table_of(on_disk: u8) -> (u8, u8) {
    (on_disk / TABLES_PER_PLANE, on_disk % TABLES_PER_PLANE)
}

impl Node {
    /// Carries out the pending outputs of all planes. Returns whether there were any.
    pub(crate) fn pump_planes(&mut self) -> bool {
        // The cluster plane goes first, because its effects step the registry. The registry follows, then the others.
        let first = [::cluster::Cluster::NUMBER, ::naming::Naming::NUMBER];
        let mut pumped = self.pump_plane::<::cluster::Cluster>();
        pumped |= self.pump_plane::<::naming::Naming>();
        each_plane!(P => if !first.contains(&P::NUMBER) {
            pumped |= self.pump_plane::<P>();
        });
        pumped
    }

    /// Steps the planes that need this event. Their order does not matter, because a step changes only its own plane.
    pub(crate) fn notify_planes(&mut self, event: NodeEvent) {
        let now = self.now;
        each_plane!(P => if let Some(input) = P::input_for(event) {
            P::of_mut(self).step(now, input);
        });
    }

    fn pump_plane<P: Plane>(&mut self) -> bool {
        let mut pumped = false;
        while let Some(output) = P::of_mut(self).next_output() {
            pumped = true;
            match output {
                plane::Output::Propose { to, id, command } => {
                    self.propose(to, id, P::COMMAND(command));
                }
                plane::Output::ProposeInternal(command) => {
                    self.propose(NO_CLIENT, RequestId(0), P::COMMAND(command));
                }
                plane::Output::Reply { to, id, reply } => self.reply(to, id, P::REPLY(reply)),
                plane::Output::Publish(view) => {
                    self.outputs.push_back(Output::Publish(P::VIEW(view)));
                }
                plane::Output::Event(kind, subject) => self.file(kind, subject),
                plane::Output::Halt(reason) => self.halt(Halt::permanent(reason)),
                plane::Output::Effect(effect) => P::carry_out(self, effect),
            }
        }
        pumped
    }

    /// Applies a committed command. Returns the reply for the client, unless the client has to wait.
    pub(crate) fn apply_command(&mut self, index: LogIndex, command: Command) -> Option<Reply> {
        let rows = self.planes.cluster.use_protocol(command.protocol());
        self.add_rows::<::cluster::Cluster>(rows);
        command.apply(self, index)
    }

    fn apply_to<P: Plane>(&mut self, index: LogIndex, command: P::Command) -> Option<Reply> {
        let plane::Applied { outcome, rows } = P::of_mut(self).apply_command(index, command);
        self.add_rows::<P>(rows);
        outcome.map(P::REPLY)
    }

    /// Adds changed rows of a plane to those that the next flush writes.
    fn add_rows<P: Plane>(&mut self, rows: Vec<Row>) {
        self.rows
            .extend(rows.into_iter().map(|row| Row { table: P::table_on_disk(row.table), ..row }));
    }

    /// Passes rows of the state tables to their planes.
    pub(crate) fn restore_planes(&mut self, rows: Vec<Row>) {
        let mut by_plane: BTreeMap<u8, Vec<Row>> = BTreeMap::new();
        for row in rows {
            let (plane, table) = table_of(row.table);
            by_plane.entry(plane).or_default().push(Row { table, ..row });
        }
        let now = self.now;
        each_plane!(P => {
            let rows = by_plane.remove(&P::NUMBER).unwrap_or_default();
            P::of_mut(self).step(now, P::RESTORE(rows));
        });
        if let Some((plane, rows)) = by_plane.pop_first() {
            let table = plane * TABLES_PER_PLANE + rows[0].table;
            self.halt(Halt::permanent(format!(
                "state table {table} is unknown to this build: start the build that wrote it"
            )));
        }
    }
}

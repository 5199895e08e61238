//! Connects all planes to the node.
//!
//! The code here is the same for every plane. `planes/` has one file per plane, for the parts that differ.

mod access;
mod cluster;
mod config;
mod lock;
mod naming;

use crate::{Halt, NO_CLIENT, Node, Output, ViewUpdate, command::Command};
use base::{LogIndex, RequestId, Row};
use edge::Reply;
use std::{collections::BTreeMap, ops::Range};

/// Maximum number of tables per plane. Table `t` of plane `p` has the number `16 * p + t` on disk.
const TABLES_PER_PLANE: u8 = 16;

pub(crate) type PlaneOutput<P> = plane::Output<
    <P as Plane>::Command,
    <P as Plane>::Reply,
    <P as Plane>::View,
    <P as Plane>::Effect,
>;

/// One replicated plane.
pub(crate) trait Plane: Sized {
    type Input;
    type Command;
    type Reply;
    type View;
    type Effect;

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

    fn next_output(&mut self) -> Option<PlaneOutput<Self>>;

    /// Applies a command. There is no reply yet if the client has to wait for another command.
    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Self::Command,
    ) -> plane::Applied<Option<Self::Reply>>;

    /// Carries out an output that only this plane has.
    fn carry_out(node: &mut Node, effect: Self::Effect);

    /// Converts the plane's own number of a table to the number on disk.
    fn table_on_disk(table: u8) -> u8 {
        assert!(table < TABLES_PER_PLANE, "a plane numbers its tables below {TABLES_PER_PLANE}");
        Self::NUMBER * TABLES_PER_PLANE + table
    }
}

/// Items of [`Plane`] that differ only in the plane's number, crate and variant. The field of `Node` is named after the
/// crate.
macro_rules! common_items {
    ($number:literal, $plane:ident, $variant:ident) => {
        type Input = ::$plane::Input;
        type Command = ::$plane::Command;
        type Reply = ::$plane::Reply;

        const NUMBER: u8 = $number;
        const COMMAND: fn(Self::Command) -> crate::command::Command =
            crate::command::Command::$variant;
        const REPLY: fn(Self::Reply) -> edge::Reply = edge::Reply::$variant;
        const VIEW: fn(Self::View) -> crate::ViewUpdate = crate::ViewUpdate::$variant;

        const WAKE: Self::Input = ::$plane::Input::Wake;
        const RESET: Self::Input = ::$plane::Input::Reset;
        const RESTORE: fn(Vec<base::Row>) -> Self::Input = ::$plane::Input::Restore;

        fn of(node: &crate::Node) -> &Self {
            &node.$plane
        }

        fn of_mut(node: &mut crate::Node) -> &mut Self {
            &mut node.$plane
        }

        fn next_output(&mut self) -> Option<super::PlaneOutput<Self>> {
            self.poll()
        }
    };
}
use common_items;

/// Evaluates an expression once for each plane. The given name stands for the type of the plane.
macro_rules! each_plane {
    ($plane:ident => $body:expr) => {{
        {
            type $plane = ::cluster::Cluster;
            $body;
        }
        {
            type $plane = ::naming::Naming;
            $body;
        }
        {
            type $plane = ::config::Config;
            $body;
        }
        {
            type $plane = ::access::Access;
            $body;
        }
        {
            type $plane = ::lock::Lock;
            $body;
        }
    }};
}
pub(crate) use each_plane;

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
        let mut pumped = false;
        each_plane!(P => pumped |= self.pump_plane::<P>());
        pumped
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
        let rows = self.cluster.use_protocol(command.protocol());
        self.add_rows::<::cluster::Cluster>(rows);
        match command {
            Command::Config(command) => self.apply_to::<::config::Config>(index, command),
            Command::Access(command) => self.apply_to::<::access::Access>(index, command),
            Command::Naming(command) => self.apply_to::<::naming::Naming>(index, command),
            Command::Cluster(command) => self.apply_to::<::cluster::Cluster>(index, command),
            Command::Lock(command) => self.apply_to::<::lock::Lock>(index, command),
        }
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

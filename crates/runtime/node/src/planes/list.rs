//! The list of all planes, and the code that is generated from the list.

use super::{ListedPlane, Plane, PlaneOutput, PlaneStart, TABLES_PER_PLANE, table_of};
use crate::{ReadStatus, applied::AppliedState};
use base::{LogIndex, Now, Row};
use edge::Reply;
use std::{collections::BTreeMap, sync::Arc};

/// Defines everything that has one field, variant or match arm for each plane. The list is at the
/// end of this file.
macro_rules! planes {
    ($($number:literal: $name:ident::$Type:ident, $View:ty;)*) => {
        /// All planes of a node. Each field is named after its crate.
        pub(crate) struct Planes {
            $(pub(crate) $name: $name::$Type,)*
            /// The last view of the members that the other planes have received.
            pub(super) shown_members: Option<Arc<membership::View>>,
        }

        impl Planes {
            pub(crate) fn new(start: &PlaneStart<'_>) -> Self {
                Self { $($name: Plane::create(start),)* shown_members: None }
            }

            pub(super) fn restore(&mut self, now: Now, piece: RestoredPiece) {
                $(self.$name.step(now, piece.$name);)*
            }
        }

        /// Rows of the state tables, as one input for each plane.
        /// [`Input::restore`](crate::Input::restore) creates it.
        #[derive(Clone, Debug, PartialEq)]
        pub struct RestoredPiece {
            $($name: $name::Input,)*
            /// A table that belongs to no plane of this build.
            pub(super) unknown_table: Option<u8>,
        }

        impl RestoredPiece {
            pub(crate) fn new(rows: Vec<Row>) -> Self {
                let mut by_plane: BTreeMap<u8, Vec<Row>> = BTreeMap::new();
                for row in rows {
                    let (plane, table) = table_of(row.table);
                    by_plane.entry(plane).or_default().push(Row { table, ..row });
                }
                Self {
                    $($name: $name::Input::Restore(by_plane.remove(&$number).unwrap_or_default().into()),)*
                    unknown_table: by_plane.pop_first().map(|(plane, rows)| plane * TABLES_PER_PLANE + rows[0].table),
                }
            }
        }

        /// A changed view. Sessions read views without a request to the node.
        #[derive(Clone, Debug, PartialEq)]
        pub enum ViewUpdate {
            $($Type($View),)*
            ReadStatus(ReadStatus),
            Health(Arc<edge::Health>),
        }

        /// Command for a replicated plane.
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) enum Command {
            $($Type($name::Command),)*
        }

        impl Command {
            /// Protocol version that introduced the command.
            pub(crate) fn protocol(&self) -> u16 {
                match self {
                    $(Self::$Type(command) => $name::$Type::command_protocol(command),)*
                }
            }

            /// See `Plane::apply_cost`.
            pub(crate) fn copied_bytes(&self, planes: &Planes) -> u64 {
                match self {
                    $(Self::$Type(command) => planes.$name.apply_cost(command),)*
                }
            }

            /// Applies the command to its plane.
            pub(crate) fn apply(
                self,
                planes: &mut Planes,
                applied: &mut AppliedState,
                index: LogIndex,
            ) -> (Option<Reply>, Vec<config::ChangedConfig>) {
                match self {
                    $(Self::$Type(command) => planes.apply_to::<$name::$Type>(applied, index, command),)*
                }
            }
        }

        $(impl ListedPlane for $name::$Type {
            type Input = $name::Input;
            type Command = $name::Command;
            type Reply = $name::Reply;
            type View = $View;

            const NUMBER: u8 = $number;
            const COMMAND: fn(Self::Command) -> Command = Command::$Type;
            const REPLY: fn(Self::Reply) -> Reply = Reply::$Type;
            const VIEW: fn(Self::View) -> ViewUpdate = ViewUpdate::$Type;

            const WAKE: Self::Input = $name::Input::Wake;
            const RESET: Self::Input = $name::Input::Reset;

            fn of(planes: &Planes) -> &Self {
                &planes.$name
            }

            fn of_mut(planes: &mut Planes) -> &mut Self {
                &mut planes.$name
            }

            fn next_output(&mut self) -> Option<PlaneOutput<Self>> {
                self.poll()
            }
        })*

        /// Evaluates `$body` once for each plane, with `$plane` as an alias of the plane's type.
        macro_rules! each_plane {
            ($plane:ident => $body:expr) => {{
                $({
                    type $plane = ::$name::$Type;
                    $body;
                })*
            }};
        }
        pub(crate) use each_plane;
    };
}

// Each line gives the number of a plane, its main type, and the type of its published views.
//
// The number is part of the table numbers on disk, so it must never change.
planes! {
    1: config::Config, config::ViewUpdate;
    2: access::Access, Arc<access::View>;
    3: naming::Naming, naming::ViewUpdate;
    4: membership::Cluster, Arc<membership::View>;
    5: lock::Lock, lock::ViewUpdate;
    6: shards::Shards, Arc<shards::View>;
    7: audit::Audit, std::convert::Infallible;
    8: webhook::Webhooks, std::convert::Infallible;
}

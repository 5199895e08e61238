//! Converts the data directory of any older release. Only this crate knows the formats that nodes
//! no longer read.
//!
//! # Problem
//!
//! Members must compute the same state from a log entry, but the effects of old commands have
//! changed. If nodes translated their own logs, each would begin at its own checkpoint, and they
//! would diverge. So all nodes of a cluster continue from the files of one node, the *source*.
//!
//! # Steps
//!
//! 1. Read the source's checkpoint and log without changing them (`stored.rs`).
//! 2. Translate the rows and entries (`rows.rs`, `entries.rs`), and apply the whole log, as
//!    `trine cluster recover` does. Write the result to a subfolder (`convert.rs`).
//! 3. Load that result as a start would, and count its contents.
//! 4. Keep the original files, and put the new ones in their place (`replace.rs`).
//!
//! # Invariants
//!
//! * No acknowledged write is lost, whichever source the operator chooses. A conversion is a vote
//!   in the sense of Raft: a node refuses a source whose log is less complete than its own, and the
//!   new cluster needs a majority of converted voters. Multi-Paxos compares each slot (`slots.rs`).
//! * A conversion is repeated only while the node is still exactly its result.
//! * Nodes with different results never connect, because the new cluster id is the result's hash.
//! * After an interruption, the directory is the original, the result, or refused by every server.
//! * Unknown data stops the conversion.
//!
//! # Left out
//!
//! The files of the cache and the warm-start snapshot stay in place, because nodes read all their
//! formats. The same holds for the rows of a backup, so a restore needs nothing from here.
//!
//! Formats 1 and 2 added a version to the history even if a publish had changed nothing. If such a
//! publish is still in the log, it adds none.
#![forbid(unsafe_code)]

mod convert;
mod entries;
mod era;
mod error;
mod redb_log;
mod refusals;
mod replace;
mod rows;
mod slots;
mod stored;

pub use error::{Error, LogEnd};
pub use refusals::RefusedWrite;
pub use replace::KEPT_FOLDER;

use base::{LogIndex, NodeId};
use membership::ClusterId;
use node::BackupCounts;
use std::{path::Path, sync::Arc};
use stored::{Directory, StoredNode};

/// The operator's choices.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options<'a> {
    /// Data directory of the source, or a copy of it. A cluster of several nodes needs one.
    pub source: Option<&'a Path>,
    /// Whether to leave out the writes that today's rules refuse.
    pub drops_refused_writes: bool,
}

/// A completed conversion.
#[derive(Debug)]
pub struct Converted {
    /// The node, which has kept its id.
    pub node: NodeId,
    /// The new id of its cluster.
    pub cluster: ClusterId,
    /// Last log index of the converted state.
    pub index: LogIndex,
    /// Contents of the new files.
    pub counts: BackupCounts,
    /// Writes that were left out.
    pub dropped: Vec<RefusedWrite>,
    /// Roles with a pattern that no longer matches locks or keys of the cache.
    pub narrowed_grants: Vec<(Arc<str>, Arc<str>)>,
}

/// Converts the data directory of a stopped node. Returns `None` if it needs no conversion.
///
/// # Errors
/// The original files are then unchanged, and the call can be repeated.
pub fn upgrade(data: &Path, options: Options<'_>) -> Result<Option<Converted>, Error> {
    // This keeps servers out until the end.
    let directory = Directory::open(data)?;
    let kept;
    let own = match directory.node()? {
        Some(own) if !own.is_outdated && options.source.is_none() => return Ok(None),
        // The original lacks what a leader, a recovery or a restore has written since.
        Some(own) if own.is_converted && !own.is_as_converted()? => return Ok(None),
        Some(own) if !own.is_converted => own,
        Some(_) | None => {
            kept = Directory::open(&data.join(KEPT_FOLDER))?;
            kept.node()?.ok_or_else(|| Error::NoNode(data.to_owned()))?
        }
    };
    let converted = match options.source {
        None if own.members().count() > 1 => return Err(Error::NoSource(own.log_end())),
        Some(source) if !is_same_directory(source, data)? => {
            let source = Directory::open_original(source).map_err(Error::of_source)?;
            let no_node = || Error::NoNode(source.path().to_owned());
            let node = source.node().and_then(|it| it.ok_or_else(no_node));
            let node = node.map_err(Error::of_source)?;
            check_source(&own, &node)
                .and_then(|()| convert::stage(data, &own, &node, options))
                .map_err(|error| error.blame_source(source.path()))?
        }
        None | Some(_) => {
            check_source(&own, &own)?;
            convert::stage(data, &own, &own, options)?
        }
    };
    replace::install(data, own.path(), &replace::mark(converted.cluster, converted.index))?;
    Ok(Some(converted))
}

fn is_same_directory(source: &Path, data: &Path) -> Result<bool, Error> {
    let resolve = |path: &Path| path.canonicalize().map_err(Error::of_io(path));
    Ok(resolve(source).map_err(Error::of_source)? == resolve(data)?)
}

fn check_source(own: &StoredNode<'_>, source: &StoredNode<'_>) -> Result<(), Error> {
    if own.cluster != source.cluster {
        return Err(Error::OtherCluster);
    }
    if own.log_end() > source.log_end() || own.summary.commit > source.summary.last {
        return Err(Error::SourceBehind { own: own.log_end(), other: source.log_end() });
    }
    if source.members().all(|member| member != own.identity.node) {
        return Err(Error::NoMember);
    }
    if let Some(slot) = slots::first_lost(own, source)? {
        return Err(Error::SourceLacksSlot(slot));
    }
    Ok(())
}

#[cfg(test)]
mod tests;

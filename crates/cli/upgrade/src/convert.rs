//! Writes the converted files of a node to a subfolder, and checks them.

use crate::{
    Converted, Error, Options, RefusedWrite, entries,
    era::Era,
    refusals::new_refusal,
    replace, rows,
    stored::{Directory, StoredNode},
};
use base::Row;
use host::CLOCK_VALUE;
use membership::{ClusterId, Formation, Identity};
use node::{BackupCheck, BackupCounts, OfflineState, Recording, consensus};
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};
use storage::{Location, NewDisk};

/// The new tables, and a hash of all that was written to them.
struct NewTables {
    path: PathBuf,
    disk: NewDisk,
    hash: Sha256,
}

impl NewTables {
    fn put(&mut self, rows: &[Row]) -> Result<(), Error> {
        for Row { table, key, value } in rows {
            let row = postcard::to_allocvec(&(table, key, value)).expect("plain data");
            self.hash.update(row);
        }
        self.disk.put(rows).map_err(Error::of_disk(&self.path))
    }
}

/// Gives the node `own` the state of `source`.
pub(crate) fn stage(
    data: &Path,
    own: &StoredNode<'_>,
    source: &StoredNode<'_>,
    options: Options<'_>,
) -> Result<Converted, Error> {
    let staged = write(replace::empty_staging_folder(data)?, own, source, options);
    if staged.is_err() {
        // It may be what has filled the disk. The first error is the one to report.
        let _ = replace::remove_staging_folder(data);
    }
    staged
}

fn write(
    path: PathBuf,
    own: &StoredNode<'_>,
    source: &StoredNode<'_>,
    options: Options<'_>,
) -> Result<Converted, Error> {
    let disk = NewDisk::create(Location::Directory(path.clone())).map_err(Error::of_disk(&path))?;
    let mut tables = NewTables { path, disk, hash: Sha256::new() };
    let mut state = copy_checkpoint(source, &mut tables)?;
    let dropped = apply_log(source, &mut state, &mut tables)?;
    if !dropped.is_empty() && !options.drops_refused_writes {
        return Err(Error::Refused(dropped));
    }
    let narrowed_grants =
        if source.era == Era::RedbLog { untyped_grants(state.access()) } else { Vec::new() };
    drop(state);

    let NewTables { path, disk, mut hash } = tables;
    let log = source.summary.continuation();
    hash.update(postcard::to_allocvec(&(source.cluster, &log.compact)).expect("plain data"));
    let cluster = ClusterId(u64::from_be_bytes(*hash.finalize().first_chunk().expect("32 bytes")));
    let identity = in_cluster(own.identity.clone(), cluster).encode();
    let clock = own.clock.max(source.clock).to_be_bytes();
    disk.finish(&identity, (CLOCK_VALUE, &clock), &log).map_err(Error::of_disk(&path))?;
    let (node, index, counts) = (own.identity.node, source.summary.last, load(&path)?);
    Ok(Converted { node, cluster, index, counts, dropped, narrowed_grants })
}

fn copy_checkpoint(source: &StoredNode<'_>, tables: &mut NewTables) -> Result<OfflineState, Error> {
    let unreadable = |why: String| Error::unreadable(source.path(), why);
    let mut state = OfflineState::default();
    source.read_rows(|mut rows| {
        rows.iter_mut().for_each(rows::translate);
        tables.put(&rows)?;
        state.restore(rows).map_err(unreadable)
    })?;
    tables.put(&state.finalize())?;
    state.finish_restore().map_err(unreadable)?;
    Ok(state)
}

/// Applies all entries after the checkpoint. Any of them may have been acknowledged.
fn apply_log(
    source: &StoredNode<'_>,
    state: &mut OfflineState,
    tables: &mut NewTables,
) -> Result<Vec<RefusedWrite>, Error> {
    let entries = consensus::surviving_entries(source.log.clone());
    let mut refused = Vec::new();
    for (index, entry) in entries.map_err(|why| Error::unreadable(source.path(), why))? {
        let unreadable =
            |why: String| Error::unreadable(source.path(), format!("log entry {}: {why}", index.0));
        let translated = entries::translate(source.era, &entry).map_err(unreadable)?;
        let entry = translated.as_ref().map_or(&entry[..], |it| &it.entry);
        // The audit log must go on showing what it has shown, such as the reason for a bypass.
        let recording = if translated.is_some() { Recording::Request } else { Recording::Changes };
        let (rows, reply) = state.apply_with_reply(index, entry, recording).map_err(unreadable)?;
        tables.put(&rows)?;
        // Since 0.1.0-rc.1, an entry keeps its effects for as long as it keeps its layout.
        let has_same_rules = source.era == Era::Appending && translated.is_none();
        if let Some(why) = reply.filter(|_| !has_same_rules).as_ref().and_then(new_refusal) {
            let configs = translated.map(|it| it.configs).unwrap_or_default();
            refused.push(RefusedWrite { index, configs, why });
        }
    }
    Ok(refused)
}

/// Before permissions had types, any pattern was also compared with `lock/KEY` and `cache/KEY`.
fn untyped_grants(access: &access::View) -> Vec<(Arc<str>, Arc<str>)> {
    let is_untyped = |pattern: &str| {
        let Some((start, _)) = pattern.split_once('*') else { return false };
        "lock".starts_with(start) || "cache".starts_with(start)
    };
    let mut grants = Vec::new();
    for (role, permissions) in &access.permissions {
        let patterns = permissions.iter().map(|it| &it.resource).filter(|it| is_untyped(it));
        grants.extend(patterns.map(|pattern| (Arc::clone(role), Arc::clone(pattern))));
    }
    grants.dedup();
    grants
}

fn in_cluster(mut identity: Identity, id: ClusterId) -> Identity {
    if let Formation::Formed { cluster, .. } | Formation::Joining { cluster } =
        &mut identity.formation
    {
        *cluster = id;
    }
    // These are the versions of the old release.
    Identity { protocols: BTreeMap::new(), ..identity }
}

/// Reads the new files as a start would, and counts their contents.
fn load(path: &Path) -> Result<BackupCounts, Error> {
    let unreadable = |why: String| Error::unreadable(path, why);
    let directory = Directory::open(path)?;
    let node = directory.node()?.filter(|node| !node.is_outdated);
    let node = node.ok_or_else(|| Error::unreadable(path, "a server would refuse the result"))?;
    let mut check = BackupCheck::default();
    node.read_rows(|rows| check.restore_of_node(rows).map_err(unreadable))?;
    check.finish().map(|(counts, _)| counts).map_err(unreadable)
}

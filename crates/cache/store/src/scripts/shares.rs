//! The compiled scripts of a store, and each user's share of them.
//!
//! Every user can run every script by its id. A script counts for each user who has sent its text,
//! and exists as long as it counts for one. So no user can displace the scripts of another.

use super::ScriptFlags;
use keyspace::CommandError;
use lua::ScriptId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Maximum memory of the scripts that one user has sent with `SCRIPT LOAD`. Those sent with `EVAL`
/// can use as much again.
pub(super) const SHARE_BYTES_MAX: usize = 16 << 20;
/// Maximum number of scripts that one user has sent with `EVAL`. The oldest script is removed
/// first.
const UNLOADED_SCRIPTS_MAX: usize = 500;
/// Owner of the scripts of all deleted users. No user's name contains a space.
const DELETED_USERS: &str = "deleted users";

#[derive(Clone, Copy, Debug)]
pub(super) struct Compiled {
    pub flags: ScriptFlags,
    pub bytes: usize,
}

#[derive(Debug, Default)]
struct Share {
    loaded: BTreeSet<ScriptId>,
    loaded_bytes: usize,
    /// Scripts that were sent with `EVAL`, oldest first.
    unloaded: VecDeque<ScriptId>,
    /// The same scripts, to find them.
    unloaded_ids: BTreeSet<ScriptId>,
    unloaded_bytes: usize,
}

#[derive(Debug, Default)]
pub(super) struct Shares {
    /// Each script, and the number of entries that it has in `shares`.
    scripts: BTreeMap<ScriptId, (Compiled, usize)>,
    shares: BTreeMap<Arc<str>, Share>,
}

impl Shares {
    pub fn len(&self) -> usize {
        self.scripts.len()
    }

    pub fn get(&self, id: ScriptId) -> Option<Compiled> {
        self.scripts.get(&id).map(|(script, _)| *script)
    }

    /// Adds a script to the share of a user. Returns the scripts that no longer count for any user.
    ///
    /// # Errors
    /// If the share has no room.
    pub fn add(
        &mut self,
        user: &Arc<str>,
        (id, script): (ScriptId, Compiled),
        is_loaded: bool,
    ) -> Result<Vec<ScriptId>, CommandError> {
        let share = self.shares.entry(user.clone()).or_default();
        if share.loaded.contains(&id) || !is_loaded && share.unloaded_ids.contains(&id) {
            return Ok(Vec::new());
        }
        check_size(script.bytes)?;
        if is_loaded && share.loaded_bytes + script.bytes > SHARE_BYTES_MAX {
            return Err(full(
                "the loaded scripts of this user need",
                "send it with EVAL, or remove scripts with SCRIPT FLUSH",
            ));
        }
        self.scripts.entry(id).or_insert((script, 0)).1 += 1;
        if is_loaded {
            share.loaded.insert(id);
            share.loaded_bytes += script.bytes;
            return Ok(Vec::new());
        }
        share.unloaded.push_back(id);
        share.unloaded_ids.insert(id);
        share.unloaded_bytes += script.bytes;
        let mut removed = Vec::new();
        while (share.unloaded.len() > UNLOADED_SCRIPTS_MAX
            || share.unloaded_bytes > SHARE_BYTES_MAX)
            && let Some(oldest) = share.unloaded.pop_front()
        {
            share.unloaded_ids.remove(&oldest);
            share.unloaded_bytes -= self.scripts[&oldest].0.bytes;
            removed.push(oldest);
        }
        Ok(self.release(removed))
    }

    /// Empties the share of a user. Returns the scripts that no longer count for any user.
    pub fn remove(&mut self, user: &str) -> Vec<ScriptId> {
        let share = self.shares.remove(user).unwrap_or_default();
        self.release(share.loaded.into_iter().chain(share.unloaded).collect())
    }

    pub fn has_user(&self, user: &str) -> bool {
        self.shares.contains_key(user)
    }

    /// Merges the shares of deleted users into one, which keeps the newest scripts, because others
    /// may still run them by their ids. Returns the scripts that no longer count for any user.
    pub fn merge_deleted(&mut self, is_deleted: impl Fn(&str) -> bool) -> Vec<ScriptId> {
        let heir = Arc::from(DELETED_USERS);
        let deleted = self.shares.keys().filter(|user| **user != heir && is_deleted(user));
        let mut unused = Vec::new();
        for user in Vec::from_iter(deleted.cloned()) {
            let share = &self.shares[&user];
            for id in Vec::from_iter(share.unloaded.iter().chain(&share.loaded).copied()) {
                let (script, _) = self.scripts[&id];
                unused.extend(self.add(&heir, (id, script), false).expect("it has fit a share"));
            }
            unused.extend(self.remove(&user));
        }
        unused
    }

    fn release(&mut self, mut ids: Vec<ScriptId>) -> Vec<ScriptId> {
        ids.retain(|id| {
            let (_, entries) = self.scripts.get_mut(id).expect("shares have only known scripts");
            *entries -= 1;
            *entries == 0 && self.scripts.remove(id).is_some()
        });
        ids
    }
}

/// # Errors
/// If no share has room for a script of this size.
pub(super) fn check_size(bytes: usize) -> Result<(), CommandError> {
    if bytes > SHARE_BYTES_MAX {
        return Err(full("the script needs", "pass its data as arguments"));
    }
    Ok(())
}

pub(super) fn full(subject: &str, advice: &str) -> CommandError {
    let mebibytes = SHARE_BYTES_MAX >> 20;
    CommandError::Other(format!("ERR {subject} more than {mebibytes} MiB: {advice}").into())
}

//! State of a store's files, for commands such as `SAVE` and `INFO`. The module `host` reads and
//! writes the files. Here, "the log" is the store's append-only file (AOF), not the Raft log.

use crate::{DiskSpace, disk_space::DiskUse, state::StoreState};
use aof::{Directory, Progress, Recovery};
use base::Instant;
use edge::CacheDisk;
use keyspace::{
    ClientId, CommandError, Dialect, Keyspace,
    command::{Command, Flag},
};
use shards::DiskRoom;
use std::{collections::VecDeque, sync::Arc};

/// Type of file that a client can ask the store to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SaveRequest {
    /// All keys in one file, for `SAVE` and `BGSAVE`.
    Dump,
    /// A new base file of the append-only log, for `BGREWRITEAOF`. The base file contains all keys,
    /// and the log contains the changes made after it.
    Base,
}

/// Results of the background tasks that save one type of file. Each task writes a snapshot of all
/// keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SaveStatus {
    /// Number of tasks that have ended, successfully or not.
    pub ended: u64,
    /// Duration of the last task in seconds.
    pub last_seconds: Option<u64>,
    /// Whether the last task has failed.
    pub has_failed: bool,
    /// Number of completed files.
    pub completed: u64,
    /// Unix time in milliseconds at which the last file was completed.
    pub completed_ms: u64,
}

/// State of the files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FilesStatus {
    /// Reason why changes cannot be written to disk. While it is set, commands that change keys are
    /// refused.
    pub error: Option<Arc<str>>,
    /// Length of the append-only log in bytes, without the base file.
    pub log_bytes: u64,
    /// Length in bytes of the base file, which contains all keys as they were when the log began.
    pub base_bytes: u64,
    /// Bytes of the log that were not written yet.
    pub pending_bytes: u64,
    /// How often the store had to wait for a slow disk.
    pub delays: u64,
    /// Tasks for `SaveRequest::Dump`.
    pub dump: SaveStatus,
    /// Tasks for `SaveRequest::Base`.
    pub base: SaveStatus,
}

impl FilesStatus {
    /// Size of the base and the log.
    pub fn bytes(&self) -> u64 {
        self.log_bytes + self.base_bytes
    }
}

/// The most recently started save task of one `SaveRequest` type.
#[derive(Clone, Copy, Debug, Default)]
struct SaveTask {
    /// Sequence number of the task among the tasks of its type, starting at 1. The task has ended
    /// when [`SaveStatus::ended`] reaches this number.
    number: u64,
    started: Instant,
    /// Value of `Keyspace::changes` when the task began.
    changes: u64,
}

/// Progress of loading the keys: from the store's files at startup, or from the primary during a
/// full synchronisation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Loading {
    /// Bytes that were read.
    pub bytes: u64,
    /// Length of all files.
    pub bytes_total: u64,
}

#[derive(Default)]
pub(crate) struct Persistence {
    /// The store's directory, if it had data files that the store has not loaded.
    directory_with_ignored: Option<Arc<dyn Directory>>,
    /// Policy for syncing changes to disk, as a value of Redis's setting `appendfsync`. `None` if
    /// the keys are only in memory.
    sync: Option<&'static str>,
    status: FilesStatus,
    pub space: DiskSpace,
    /// It does not change during a script or a transaction.
    room: DiskRoom,
    /// See [`DiskSpace::is_overdrawn`].
    is_overdrawn: bool,
    /// Progress of loading the keys. `None` if the store is not loading.
    loading: Option<Loading>,
    requests: VecDeque<SaveRequest>,
    /// Clients that wait for the end of `SAVE`.
    waiting: Vec<ClientId>,
    /// Value of `Keyspace::changes` when the last successful dump began. Before the first dump, the
    /// value at the end of loading.
    changes_saved: u64,
    dump: SaveTask,
    base: SaveTask,
}

impl Persistence {
    pub fn has_files(&self) -> bool {
        self.sync.is_some()
    }

    /// Must be called after loading. See [`aof::ignored_files`].
    pub fn find_ignored_files(&mut self, directory: &Arc<dyn Directory>) -> Vec<String> {
        let ignored = aof::ignored_files(&**directory);
        self.directory_with_ignored = (!ignored.is_empty()).then(|| directory.clone());
        ignored
    }

    /// Looks again only if the start has found any, so that their warning ends when they are gone.
    /// Other stores must answer operators even if their disk hangs.
    pub fn ignored_files(&self) -> Vec<String> {
        self.directory_with_ignored.as_deref().map(aof::ignored_files).unwrap_or_default()
    }

    /// The value of Redis's setting `appendfsync`.
    pub fn sync_policy(&self) -> &'static str {
        self.sync.unwrap_or("no")
    }

    pub fn status(&self) -> &FilesStatus {
        &self.status
    }

    /// Records how often the store has had to wait for the disk.
    pub fn note_delays(&mut self, delays: u64) {
        self.status.delays = delays;
    }

    /// `None` if the store is not loading.
    pub fn loading(&self) -> Option<Loading> {
        self.loading
    }

    /// Begins or continues to load keys, during which most commands are refused. `None` ends it.
    pub fn note_loading(&mut self, progress: Option<Loading>, keyspace: &mut Keyspace) {
        self.loading = progress;
        keyspace.is_loading = progress.is_some();
    }

    /// Number of changes that the last dump lacks.
    pub fn unsaved_changes(&self, keyspace: &Keyspace) -> u64 {
        keyspace.changes() - self.changes_saved
    }

    /// Asks for a dump after this turn. `waiter` receives its reply when the file is complete.
    pub fn request_dump(&mut self, waiter: Option<ClientId>) -> Result<(), CommandError> {
        if self.is_saving(SaveRequest::Dump) {
            return Err("ERR Background save already in progress".into());
        }
        self.check_space()?;
        self.requests.push_back(SaveRequest::Dump);
        self.waiting.extend(waiter);
        Ok(())
    }

    /// Asks for a new base after this turn.
    pub fn request_rewrite(&mut self) -> Result<(), CommandError> {
        if self.is_saving(SaveRequest::Base) {
            return Err("ERR Background append only file rewriting already in progress".into());
        }
        self.requests.push_back(SaveRequest::Base);
        Ok(())
    }

    /// Drops a rewrite that has not begun.
    pub fn cancel_rewrite(&mut self) {
        self.requests.retain(|request| *request != SaveRequest::Base);
    }

    /// Decides whether growing writes are rejected from now on.
    pub fn note_disk_use(&mut self, used: DiskUse) {
        self.room = self.space.room(used);
        self.is_overdrawn = self.space.is_overdrawn(used);
    }

    pub fn room(&self) -> DiskRoom {
        self.room
    }

    /// Whether growing writes are rejected.
    pub fn lacks_space(&self) -> bool {
        self.room == DiskRoom::Exhausted
    }

    /// Start time of the running task of this type. `None` if no such task is running.
    pub fn started(&self, request: SaveRequest) -> Option<Instant> {
        let (task, status) = match request {
            SaveRequest::Dump => (self.dump, self.status.dump),
            SaveRequest::Base => (self.base, self.status.base),
        };
        (task.number > status.ended).then_some(task.started)
    }

    /// Whether a file of this type is being written, or has been requested and will be started
    /// after this turn.
    pub fn is_saving(&self, request: SaveRequest) -> bool {
        self.started(request).is_some() || self.requests.contains(&request)
    }

    /// Whether some commands are refused, because the store is loading or cannot write to disk.
    pub fn refuses_commands(&self) -> bool {
        self.loading.is_some() || self.status.error.is_some() || self.lacks_space()
    }

    /// Refuses growth that would leave no room to rewrite the files.
    pub fn check_space(&self) -> Result<(), CommandError> {
        if self.lacks_space() {
            return Err("OOM command not allowed when the disk has no room to rewrite the AOF: delete keys, or enlarge the disk".into());
        }
        Ok(())
    }

    /// Refuses any write of a script, once the store is well beyond its disk space.
    pub fn check_overdraft(&self) -> Result<(), CommandError> {
        if self.is_overdrawn { self.check_space() } else { Ok(()) }
    }

    /// Summarizes the state of the store's files for operators.
    pub fn disk(&self) -> CacheDisk {
        match self.sync {
            None => CacheDisk::Off,
            Some(_) if self.loading.is_some() => CacheDisk::Loading,
            Some(_) if self.status.error.is_some() => CacheDisk::Failing,
            Some(_) if self.lacks_space() => CacheDisk::Full,
            Some(_) => CacheDisk::Ok,
        }
    }

    /// Refuses a command if the store is loading its keys or cannot write to disk. If `writes` is
    /// true, the command counts as a write; an example is an `EXEC` whose transaction contains a
    /// write.
    pub fn check(&self, command: &Command, writes: bool) -> Result<(), CommandError> {
        if self.loading.is_some() && !command.has(Flag::Loading) {
            return Err("LOADING Redis is loading the dataset in memory".into());
        }
        let Some(error) = &self.status.error else { return Ok(()) };
        // Like Redis, also refuses `PING`, so that health checks notice the failure.
        let is_refused = writes
            || command.is_write
            || command.name == "ping"
            || command.runs_script() && !command.name.ends_with("_ro");
        // `FLUSHALL` is the way out of a full disk. Its reply waits for the new files.
        if !is_refused || command.name == "flushall" {
            return Ok(());
        }
        Err(CommandError::Other(format!("MISCONF Errors writing to the AOF file: {error}").into()))
    }

    /// Reads the next parts of the files, about 256 KiB. Returns false after the last one.
    pub fn load(
        &mut self,
        recovery: &mut Recovery,
        keyspace: &mut Keyspace,
    ) -> Result<bool, aof::Error> {
        let mut has_more = true;
        for _ in 0..16 {
            has_more = has_more && recovery.step(keyspace)?;
        }
        let Progress { done, total } = recovery.progress();
        self.loading = Some(Loading { bytes: done, bytes_total: total });
        Ok(has_more)
    }

    /// Next file that a client has requested.
    pub fn take_save_request(&mut self) -> Option<SaveRequest> {
        self.requests.pop_front()
    }
}

impl crate::Store {
    /// Marks the store as loading its keys from files. Until [`Self::end_loading`], most commands
    /// are refused. `sync` is the value of Redis's setting `appendfsync`.
    pub fn begin_loading(&mut self, sync: &'static str) {
        self.state.persistence.sync = Some(sync);
        self.state.persistence.note_loading(Some(Loading::default()), &mut self.state.keyspace);
    }

    /// Ends loading. From now on, the store accepts commands and records their changes for the
    /// append-only log.
    pub fn end_loading(&mut self) {
        let StoreState { persistence, keyspace, .. } = &mut self.state;
        persistence.note_loading(None, keyspace);
        persistence.changes_saved = keyspace.changes();
        keyspace.reset_statistics();
        keyspace.record_log(true);
        self.state.cluster.adopt_slots(&self.state.keyspace, self.state.now);
        self.state.advance_role();
        self.deliver();
    }

    /// Takes a snapshot of all keys, to be written to a file. The previous task of this type must
    /// have ended. No script may be running, because the snapshot would contain only a part of the
    /// script's changes.
    #[must_use]
    pub fn snapshot(&mut self, request: SaveRequest) -> keyspace::SnapshotWriter {
        let StoreState { persistence, keyspace, .. } = &mut self.state;
        let mut about = Vec::new();
        let task = match request {
            SaveRequest::Dump => &mut persistence.dump,
            SaveRequest::Base => {
                about.push(("aof-base", "1"));
                &mut persistence.base
            }
        };
        let number = task.number + 1;
        let started = keyspace.now().instant;
        *task = SaveTask { number, started, changes: keyspace.changes() };
        let mut snapshot = self.state.snapshot(Dialect::default(), &about);
        // The log that follows a base still changes the keys of an import, so only a dump can do
        // without them.
        if matches!(request, SaveRequest::Dump) {
            snapshot.omit(&self.state.keyspace.foreign_slots());
        }
        snapshot
    }

    /// Sets the state of the files, and answers the clients that wait for a dump.
    pub fn set_files_status(&mut self, status: FilesStatus) {
        let persistence = &mut self.state.persistence;
        if status.dump.completed > persistence.status.dump.completed {
            persistence.changes_saved = persistence.dump.changes;
        }
        persistence.status = status;
        if persistence.is_saving(SaveRequest::Dump) {
            return;
        }
        let has_failed = persistence.status.dump.has_failed;
        for client in std::mem::take(&mut persistence.waiting) {
            self.end_save(client, has_failed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Facts, Store};
    use base::{Now, Rng};

    fn clients() -> (Store, ClientId) {
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        (clients, client)
    }

    fn ask(clients: &mut Store, client: ClientId, commands: &str) -> String {
        clients.begin_turn(Now::START);
        clients.receive(client, commands.as_bytes());
        let mut replies = String::new();
        while let Some((_, output)) = clients.take_output() {
            replies += std::str::from_utf8(output).expect("text");
        }
        replies
    }

    #[test]
    fn loading_store_refuses_keys() {
        let (mut clients, client) = clients();
        clients.begin_loading("everysec");
        let replies = ask(&mut clients, client, "get a\r\nping\r\ninfo persistence\r\n");
        let loading = "-LOADING Redis is loading the dataset in memory\r\n";
        assert!(replies.starts_with(&loading.repeat(2)) && replies.contains("loading:1\r\n"));
        clients.end_loading();
        assert_eq!(ask(&mut clients, client, "get a\r\n"), "$-1\r\n");
    }

    #[test]
    fn failed_disk_refuses_writes() {
        let (mut clients, client) = clients();
        clients.begin_loading("everysec");
        clients.end_loading();
        assert_eq!(ask(&mut clients, client, "set a 1\r\nmulti\r\nset a 2\r\n").len(), 19);
        let error = Some("No space left on device".into());
        clients.set_files_status(FilesStatus { error, ..FilesStatus::default() });
        let refused = "MISCONF Errors writing to the AOF file: No space left on device";
        for command in ["set a 3", "ping", "eval 'return 1' 0"] {
            let reply = ask(&mut clients, client, &format!("{command}\r\n"));
            assert_eq!(reply, format!("-{refused}\r\n"), "{command}");
        }
        let reply = ask(&mut clients, client, "exec\r\nget a\r\n");
        let aborted = format!("-EXECABORT Transaction discarded because of: {refused}\r\n");
        assert_eq!(reply, aborted + "$1\r\n1\r\n");
        clients.set_files_status(FilesStatus::default());
        assert_eq!(ask(&mut clients, client, "set a 3\r\n"), "+OK\r\n");
    }

    #[test]
    fn save_waits_for_its_file() {
        let (mut clients, client) = clients();
        assert!(ask(&mut clients, client, "bgsave\r\n").starts_with("-ERR the cache keeps no"));
        clients.begin_loading("always");
        clients.end_loading();
        assert_eq!(ask(&mut clients, client, "save\r\nping\r\n"), "");
        assert_eq!(clients.state.persistence.take_save_request(), Some(SaveRequest::Dump));
        let _ = clients.snapshot(SaveRequest::Dump);
        clients.set_files_status(FilesStatus::default());
        let other = clients.connect("10.0.0.9:2", "10.0.0.1:6379");
        let busy = "-ERR Background save already in progress\r\n";
        assert_eq!(ask(&mut clients, other, "bgsave\r\n"), busy);
        let dump =
            SaveStatus { ended: 1, completed: 1, completed_ms: 5000, ..SaveStatus::default() };
        clients.begin_turn(Now::START);
        clients.set_files_status(FilesStatus { dump, ..FilesStatus::default() });
        assert_eq!(clients.take_output(), Some((client, &b"+OK\r\n+PONG\r\n"[..])));
        assert_eq!(ask(&mut clients, other, "lastsave\r\n"), ":5\r\n");
    }
}

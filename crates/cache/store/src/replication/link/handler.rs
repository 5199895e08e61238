//! Handles what a primary sends: the replies of the handshake, the RDB file, and the stream.

use super::{Failure, Link, Question, State, Stream, Upstream};
use crate::{
    clients::Clients,
    config_file::Config,
    pause::Pauses,
    persistence::{Loading, Persistence},
    replication::{
        Replication, ReplicationEvent, StreamIds, durable::DurableOffset,
        key_events::adopt_key_events, transfer::Transfer,
    },
    scripts::Scripts,
    state::StoreState,
};
use base::Instant;
use keyspace::{Keyspace, LogError};
use std::mem;

/// Maximum length of a reply during the handshake with the primary.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// A link, with the components that its input changes.
pub(super) struct LinkHandler<'a> {
    link: &'a mut Link,
    replication: &'a mut Replication,
    keyspace: &'a mut Keyspace,
    persistence: &'a mut Persistence,
    scripts: &'a mut Scripts,
    clients: &'a mut Clients,
    pauses: &'a mut Pauses,
    config: &'a mut Config,
    /// Whether a request for the offset is answered only when the stream is on disk.
    confirms_after_fsync: bool,
    now: Instant,
}

impl StoreState {
    pub(super) fn link_handler(&mut self) -> Option<LinkHandler<'_>> {
        Some(LinkHandler {
            link: self.role.link_mut()?,
            replication: &mut self.replication,
            keyspace: &mut self.keyspace,
            persistence: &mut self.persistence,
            scripts: &mut self.scripts,
            clients: &mut self.clients,
            pauses: &mut self.pauses,
            config: &mut self.config,
            confirms_after_fsync: self.cluster.is_linearizable(),
            now: self.now.instant,
        })
    }
}

impl LinkHandler<'_> {
    /// Handles the received bytes as far as possible.
    pub fn receive(mut self) -> Result<(), Failure> {
        let result = self.handle_input();
        if result.is_err() && self.link.is_receiving_keys() {
            self.discard_partial_keys();
        }
        if self.link.is_online() {
            self.link.contact = Some(self.now);
        }
        result
    }

    /// Frees the keys of a refused file. Commands remain refused, because an empty store would look
    /// like the primary's state.
    fn discard_partial_keys(&mut self) {
        if self.replication.has_partial_keys(self.keyspace) {
            self.keyspace.reset();
            self.persistence.note_loading(Some(Loading::default()), self.keyspace);
        }
    }

    fn handle_input(&mut self) -> Result<(), Failure> {
        loop {
            let link = &mut *self.link;
            match &mut link.state {
                State::Waiting(_) | State::Stopped | State::Connecting => return Ok(()),
                State::Greeting(questions) => {
                    let Some(question) = questions.last().copied() else { return Ok(()) };
                    let Some(line) = take_line(&mut link.input)? else { return Ok(()) };
                    self.accept_reply(question, &line)?;
                }
                State::Receiving(_) => {
                    if !self.receive_file()? {
                        return Ok(());
                    }
                }
                State::Streaming(_) => return self.apply_stream(),
            }
        }
    }

    /// Handles a reply during the handshake. After the last reply, requests the stream.
    fn accept_reply(&mut self, question: Question, line: &str) -> Result<(), Failure> {
        let link = &mut *self.link;
        match question {
            Question::Sync => return self.begin_sync(line),
            Question::Option => {}
            // The reply has two lines. Skips the first line, which contains only the length of the
            // id.
            Question::Id(_) if line.starts_with('$') => return Ok(()),
            // `NOPERM` is accepted, because the replication user may lack the permission for
            // `CLUSTER MYID`.
            Question::Id(id) if line == id.to_string() || line.starts_with("-NOPERM") => {}
            Question::Id(id) => return Err(format!("it is not the store {id}, but {line}").into()),
            Question::Login if line.starts_with('+') => {}
            Question::Login => {
                // The error for an unknown command quotes its arguments, and so the password.
                let error = line.split(", with args").next().unwrap_or_default();
                return Err(format!("it refuses the login: {error}").into());
            }
            Question::Ping if line.starts_with("-NOAUTH") => {
                return Err("it needs a login: set `primary_user` and `primary_password_file` in the section `cache`".into());
            }
            // `NOPERM` is accepted, because the replication user may lack the permission for
            // `PING`.
            Question::Ping if line.starts_with('+') || line.starts_with("-NOPERM") => {}
            // A primary with a failed disk rejects `PING`, but needs its replica to hand over.
            Question::Ping
                if line.starts_with("-MISCONF") && link.primary.upstream != Upstream::Address => {}
            Question::Ping => return Err(format!("it is not ready: {line}").into()),
        }
        let State::Greeting(questions) = &mut link.state else { return Ok(()) };
        questions.pop();
        if questions.is_empty() {
            questions.push(Question::Sync);
            let next = (self.replication.backlog.end + 1).to_string();
            let known = (self.replication.ids.present().as_bytes(), next.as_bytes());
            let (id, next) = if link.can_continue { known } else { (&b"?"[..], &b"-1"[..]) };
            if let Some(failover) = &mut self.replication.failover {
                failover.promotions += 1;
                link.ask(&[b"PSYNC", id, next, b"FAILOVER"]);
            } else {
                link.ask(&[b"PSYNC", id, next]);
            }
        }
        Ok(())
    }

    fn begin_sync(&mut self, line: &str) -> Result<(), Failure> {
        let mut words = line.split(' ');
        let link = &mut *self.link;
        match (words.next(), words.next(), words.next()) {
            (Some("+FULLRESYNC"), Some(id), Some(offset)) if id.len() == 40 => {
                let offset = offset.parse().map_err(|_| "it has sent a malformed offset")?;
                link.state = State::Receiving(Box::new(Transfer::new(id, offset)));
                // A full sync starts a new replication stream. Disconnects this store's replicas,
                // so that they sync again.
                self.clients.hang_up(mem::take(&mut self.replication.replicas).into_keys());
            }
            (Some("+CONTINUE"), id, start) if link.can_continue => {
                let start = start.map_or(Ok(self.replication.backlog.end), str::parse);
                let start = start.map_err(|_| "it has sent a malformed offset")?;
                let first_end = words.next().map_or(Ok(0), str::parse);
                let first_end = first_end.map_err(|_| "it has sent a malformed offset")?;
                let next_id =
                    id.filter(|id| *id != self.replication.id()).map(|id| (id.to_owned(), start));
                let event = ReplicationEvent::Continued(link.endpoint());
                link.state = State::Streaming(Box::new(Stream {
                    next_id,
                    first_end,
                    ..Stream::new(self.replication.database)
                }));
                link.has_synced = true;
                // The primary knows no durable offset of this connection yet.
                link.durable = DurableOffset::default();
                link.last_failure = None;
                self.replication.events.push_back(event);
            }
            _ => {
                let reason = format!("it cannot send its keys now: {line}");
                return Err(Failure { denies_sync: true, ..reason.into() });
            }
        }
        self.replication.end_failover(self.pauses, self.keyspace);
        Ok(())
    }

    /// Loads the next part of the primary's RDB file. Returns true if the file is complete.
    fn receive_file(&mut self) -> Result<bool, Failure> {
        let Self { link, replication, keyspace, persistence, scripts, .. } = self;
        let State::Receiving(transfer) = &mut link.state else { return Ok(false) };
        if !transfer.has_begun() {
            let Some(line) = take_line(&mut link.input)? else { return Ok(false) };
            transfer.begin(&line)?;
            keyspace.reset();
            // The old keys are deleted, so most commands must be refused until a complete RDB file
            // is loaded. The flag is set before parsing, so that it also applies if the file is
            // invalid.
            persistence.note_loading(Some(transfer.progress()), keyspace);
            replication.detach_files();
            // Drops a pending `BGREWRITEAOF`, because the store's files are rewritten anyway after
            // the full synchronisation.
            persistence.cancel_rewrite();
            // Marks the store as not synchronised, because a failover must not promote it while it
            // has only a part of the keys.
            link.has_synced = false;
            link.contact = None;
            link.durable = DurableOffset::default();
        }
        let is_complete = transfer.receive(keyspace, &mut link.input)?;
        persistence.note_loading(Some(transfer.progress()), keyspace);
        if is_complete {
            let id = mem::take(&mut transfer.id);
            let offset = transfer.offset;
            replication.database = transfer.database()?;
            scripts.load_from_primary(transfer.scripts());
            self.end_transfer(id, offset);
        }
        Ok(is_complete)
    }

    fn end_transfer(&mut self, id: String, offset: u64) {
        let now = self.now;
        self.persistence.note_loading(None, self.keyspace);
        let replication = &mut self.replication;
        replication.ids = StreamIds::new(id);
        replication.restart_stream(offset);
        let link = &mut *self.link;
        link.has_synced = true;
        link.can_continue = true;
        link.last_failure = None;
        link.state = State::Streaming(Box::new(Stream::new(replication.database)));
        link.send_offset(offset, now);
        let primary = link.endpoint();
        let keys = self.keyspace.len();
        replication.events.push_back(ReplicationEvent::Synced { primary, keys });
        self.keyspace.record_log(self.persistence.has_files());
    }

    /// Runs the received commands, and passes them on to the replicas of this store.
    fn apply_stream(&mut self) -> Result<(), Failure> {
        let Self { link, replication, keyspace, clients, scripts, .. } = self;
        let State::Streaming(stream) = &mut link.state else { return Ok(()) };
        let result = stream.reader.apply_with_scripts(
            keyspace,
            &link.input[stream.read..],
            &mut |keyspace, caller, args| scripts.replay(keyspace, caller, args),
        );
        let applied = (stream.reader.offset() - stream.applied) as usize;
        if let Ok(read) = result {
            stream.read += read;
            stream.read -= applied;
        }
        stream.applied = stream.reader.offset();
        replication.database = stream.reader.database();
        let wants_offset = stream.reader.take_offset_request();
        let notes = stream.reader.take_notes();
        let rest = stream.read;
        replication.backlog.push(&link.input[..applied]);
        if let Some((id, start)) = stream.next_id.take_if(|(_, at)| *at <= replication.backlog.end)
        {
            replication.ids.branch(id, start);
            clients.hang_up(replication.replicas.keys().copied());
        }
        link.input.drain(..applied);
        // The log reader stops at a comment line (`#`). Only append-only files may contain
        // comments, so a comment in the replication stream is an error.
        let has_comment = link.input.get(rest) == Some(&b'#');
        if wants_offset && !self.confirms_after_fsync {
            link.send_offset(replication.backlog.end, keyspace.now().instant);
        }
        for note in notes {
            replication.client_writes.adopt_note(&note);
            // A replica outside of the shard keeps its own setting.
            if link.primary.upstream != Upstream::Address {
                adopt_key_events(&note, keyspace, self.config);
            }
        }
        result.map_err(|error| Failure {
            is_refusal: matches!(error, LogError::Refused { .. }),
            ..Failure::unsupported(&error)
        })?;
        if has_comment {
            return Err(Failure::unsupported(&"it has sent a comment instead of a command"));
        }
        Ok(())
    }
}

/// Removes the next line from the input and returns it. Skips empty lines, which a primary sends
/// while it prepares the RDB file.
fn take_line(input: &mut Vec<u8>) -> Result<Option<String>, Failure> {
    let blanks = input.iter().take_while(|byte| **byte == b'\n').count();
    input.drain(..blanks);
    let Some(length) = memchr::memchr(b'\n', input) else {
        let is_too_long = input.len() > LINE_BYTES_MAX;
        return if is_too_long { Err("its reply is too long".into()) } else { Ok(None) };
    };
    let line = String::from_utf8_lossy(&input[..length]).trim_end().to_owned();
    input.drain(..=length);
    Ok(Some(line))
}

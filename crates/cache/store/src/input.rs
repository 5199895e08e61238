//! Receives bytes of one connection, and runs the requests in them.

use crate::{
    inline,
    session::{Session, Waits},
    state::StoreState,
};
use base::Duration;
use keyspace::{
    Arguments, KeyLocation, Keyspace, Span,
    command::{self, Command},
    request::{Parsed, Progress, ProtocolError, RequestLimits, parse},
};
use std::sync::Arc;

/// Maximum number of requests in a batch. A batch is parsed before its first request runs, so that
/// the keys of all its requests can be prefetched into the CPU cache together.
const BATCH_MAX: usize = 32;

/// Limit for the bytes of one client's requests in one turn (an iteration of the event loop), and
/// separately for its replies. Above the limit, the client's next commands wait until its replies
/// are sent. This keeps a long pipeline from using much memory or delaying other clients.
pub(crate) const TURN_BYTES: usize = 1024 * 1024;
/// Like `TURN_BYTES`, for replies while the output budget is full.
const TURN_BYTES_SCARCE: usize = 16 * 1024;
/// Like `TURN_BYTES`, for the time of one client's commands. It is checked between batches, and
/// after each slow command.
const TURN_TIME: Duration = Duration::from_millis(100);
/// Like `TURN_BYTES`, for the writes of all clients in the log.
const TURN_LOG_BYTES: usize = 64 * 1024 * 1024;
/// From this size, a request lends its buffer to the string that it stores. The allocator shrinks
/// such a block without a copy.
const LONG_REQUEST_BYTES_MIN: usize = 16 * 1024 * 1024;
/// A connection may always use this much memory for its input, transaction, subscriptions and
/// watched keys.
const USUAL_MEMORY_BYTES: usize = 16 * 1024;

/// Maximum size of the input that is buffered for a client while one of its commands is blocked. A
/// client that sends more is disconnected.
const HELD_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Like `HELD_BYTES_MAX`, for clients that have not logged in.
const HELD_BYTES_ANONYMOUS_MAX: usize = 1024 * 1024;

/// A request that is parsed but has not run.
#[derive(Clone, Copy, Debug)]
struct Pending {
    command: Option<&'static Command>,
    /// Index in `Scratch::spans` just after the last argument of this request.
    end: usize,
    /// Byte offset of the end of this request, from the start of the batch's input.
    bytes: usize,
    at: KeyLocation,
}

/// Buffers that all connections of a thread share.
#[derive(Debug, Default)]
pub(crate) struct Scratch {
    spans: Vec<Span>,
    pending: Vec<Pending>,
    locations: Vec<KeyLocation>,
}

/// Input that cannot be handled yet.
#[derive(Debug)]
pub(crate) enum Unhandled {
    /// The beginning of a request whose remaining bytes have not arrived yet.
    Partial { bytes: Vec<u8>, spans: Vec<Span>, progress: Progress },
    /// Requests that must wait for an earlier command. The first `handled` bytes belong to requests
    /// that have already run.
    Held { bytes: Vec<u8>, handled: usize },
}

/// Reason for the end of a batch.
enum End {
    Full,
    Inline(usize),
    Incomplete(Progress),
    Invalid(ProtocolError),
}

impl Session {
    /// Handles received bytes, and appends the replies to `output`.
    pub fn receive(
        &mut self,
        input: &[u8],
        state: &mut StoreState,
        scratch: &mut Scratch,
        output: &mut Vec<u8>,
    ) {
        match self.unhandled.take().map(|unhandled| *unhandled) {
            None => {
                let handled = self.serve(input, state, scratch, output);
                self.hold(input[handled..].to_vec(), 0, output);
            }
            Some(Unhandled::Held { mut bytes, mut handled }) => {
                bytes.extend_from_slice(input);
                handled += self.serve(&bytes[handled..], state, scratch, output);
                self.hold(bytes, handled, output);
            }
            Some(Unhandled::Partial { mut bytes, spans, progress }) => {
                // Grows the buffer only by the received bytes. The length that the request
                // announces is not allocated in advance.
                bytes.extend_from_slice(input);
                self.receive_rest(bytes, spans, progress, state, scratch, output);
            }
        }
    }

    fn receive_rest(
        &mut self,
        mut bytes: Vec<u8>,
        mut spans: Vec<Span>,
        mut progress: Progress,
        state: &mut StoreState,
        scratch: &mut Scratch,
        output: &mut Vec<u8>,
    ) {
        let parsed = if bytes.len() < progress.expected {
            Ok(Parsed::Incomplete)
        } else {
            parse(&bytes, &mut progress, &mut spans, self.request_limits())
        };
        match parsed {
            Ok(Parsed::Incomplete) => {
                self.unhandled = Some(Box::new(Unhandled::Partial { bytes, spans, progress }))
            }
            Ok(Parsed::Inline(_)) => {
                let handled = self.serve(&bytes, state, scratch, output);
                self.hold(bytes, handled, output);
            }
            Ok(Parsed::Request(_)) if self.is_closing() => {}
            Ok(Parsed::Request(end)) => {
                let args = Arguments::new(&bytes, &spans);
                if self.must_wait(state) || self.begins_pause(args, state) {
                    // `HELD_BYTES_MAX` does not apply here, because a single valid request can be
                    // larger than that limit.
                    self.unhandled = Some(Box::new(Unhandled::Held { bytes, handled: 0 }));
                    return;
                }
                let (command, at) = find(args, &state.keyspace);
                if end >= LONG_REQUEST_BYTES_MIN {
                    let rest = bytes.split_off(end);
                    bytes.shrink_to_fit();
                    let request = Arc::new(bytes);
                    state.keyspace.long_request = Some(Arc::clone(&request));
                    self.run(Arguments::new(&request, &spans), command, at, state, output);
                    state.keyspace.long_request = None;
                    let handled = self.serve(&rest, state, scratch, output);
                    return self.hold(rest, handled, output);
                }
                self.run(args, command, at, state, output);
                let handled = end + self.serve(&bytes[end..], state, scratch, output);
                self.hold(bytes, handled, output);
            }
            Err(error) => self.fail(&error, output),
        }
    }

    /// Counts the memory that the client has made the store use for its connection. Closes the
    /// connection if that memory has grown beyond the budget of all connections. Clients without a
    /// login have a budget of their own.
    pub fn count_memory(&mut self, state: &mut StoreState, output: &mut Vec<u8>) {
        let input = self.unhandled.as_deref().map_or(0, |unhandled| match unhandled {
            Unhandled::Partial { bytes, spans, .. } => bytes.len() + size_of_val(&spans[..]),
            Unhandled::Held { bytes, .. } => bytes.len(),
        });
        let queued = self.transaction.as_ref().map_or(0, |transaction| transaction.bytes);
        let blocked = state.keyspace.waiting_bytes(self.caller.client);
        let bytes = input + queued + blocked + self.watched_bytes + self.subscriptions.bytes();
        let before = self.memory.take().map_or(0, |memory| memory.bytes());
        if bytes <= USUAL_MEMORY_BYTES {
            return;
        }
        let budget = state.clients.memory_budget(self);
        self.memory =
            if bytes <= before { Some(budget.count(bytes)) } else { budget.reserve(bytes) };
        if self.memory.is_none() && !self.is_closing() {
            self.unhandled = None;
            state.keyspace.forget_client(self.caller.client);
            self.fail(
                &"ERR the connections of this store use too much memory: send less at once",
                output,
            );
        }
    }

    /// Whether the next request must wait for an earlier request of this client, or for the script
    /// of another client.
    fn must_wait(&self, state: &StoreState) -> bool {
        self.is_waiting() || state.scripts.blocks_silently()
    }

    /// Keeps `bytes[handled..]`, so that the requests in it can run later. Closes the connection if
    /// too many bytes are waiting.
    fn hold(&mut self, mut bytes: Vec<u8>, mut handled: usize, output: &mut Vec<u8>) {
        if handled == bytes.len() {
            return;
        }
        // Removing the handled bytes copies the remaining bytes. To keep the total cost linear,
        // they are removed only when they fill more than half of the buffer.
        if handled > bytes.len() / 2 {
            bytes = bytes[handled..].to_vec();
            handled = 0;
        }
        let is_known = self.user.is_some();
        let max = if is_known { HELD_BYTES_MAX } else { HELD_BYTES_ANONYMOUS_MAX };
        if bytes.len() - handled > max {
            return self.refuse_pipeline(max, output);
        }
        self.unhandled = Some(Box::new(Unhandled::Held { bytes, handled }));
    }

    /// Closes the connection, with an error in place of the reply to the first held request.
    fn refuse_pipeline(&mut self, bytes_max: usize, output: &mut Vec<u8>) {
        if !matches!(self.waits, None | Some(Waits::Output | Waits::Pause)) {
            // The error would pass for the reply to a command that has begun.
            return self.close();
        }
        let error = format!(
            "ERR more than {} MiB of commands are waiting, so this and all later ones have not \
             run: use shorter pipelines",
            bytes_max >> 20
        );
        self.fail(&error, output);
    }

    /// Runs the requests in `input` until the connection must wait. An incomplete request at the
    /// end is saved in `self.unhandled`. Returns the number of bytes that were run or saved.
    fn serve(
        &mut self,
        input: &[u8],
        state: &mut StoreState,
        scratch: &mut Scratch,
        output: &mut Vec<u8>,
    ) -> usize {
        let output_bytes =
            if state.clients.output_budget().is_full() { TURN_BYTES_SCARCE } else { TURN_BYTES };
        let mut rest = input;
        let output_max = output.len() + output_bytes;
        let mut started = None;
        let measured_max = state.timing.measured() + TURN_TIME;
        while !rest.is_empty() && !self.is_closing() {
            let handled = input.len() - rest.len();
            // The clock is first read after one batch, so that a single command does not pay for
            // it.
            let mut is_late = || {
                let now = state.timing.time();
                now.since(*started.get_or_insert(now)) > TURN_TIME
            };
            if handled > TURN_BYTES
                || output.len() > output_max
                || state.timing.measured() > measured_max
                || handled > 0 && (is_crowded(&state.keyspace) || is_late())
            {
                self.waits.get_or_insert(Waits::Output);
            }
            if self.must_wait(state) {
                return handled;
            }
            let (used, end) = parse_batch(rest, self.request_limits(), &state.keyspace, scratch);
            let (handled, spans) =
                self.run_batch(rest, state, scratch, output, (output_max, measured_max));
            rest = &rest[handled..];
            if handled < used || self.is_waiting() || self.is_closing() {
                continue;
            }
            match end {
                End::Full => {}
                End::Inline(length) => {
                    self.run_inline(&rest[..length], state, output);
                    if self.waits != Some(Waits::Pause) {
                        rest = &rest[length..];
                    }
                }
                End::Incomplete(_) if rest.is_empty() => {}
                End::Incomplete(progress) => {
                    let bytes = rest.to_vec();
                    let spans = scratch.spans[spans..].to_vec();
                    self.unhandled = Some(Box::new(Unhandled::Partial { bytes, spans, progress }));
                    break;
                }
                End::Invalid(error) => self.fail(&error, output),
            }
        }
        input.len()
    }

    /// Runs parsed requests until a request has to wait, or the output or the measured time exceeds
    /// its maximum. Returns the number of input bytes and the number of arguments that were
    /// consumed.
    fn run_batch(
        &mut self,
        input: &[u8],
        state: &mut StoreState,
        scratch: &mut Scratch,
        output: &mut Vec<u8>,
        (output_max, measured_max): (usize, Duration),
    ) -> (usize, usize) {
        if scratch.pending.len() > 1 {
            scratch.locations.clear();
            scratch.locations.extend(scratch.pending.iter().map(|pending| pending.at));
            state.keyspace.touch(&scratch.locations);
        }
        let mut first = 0;
        let mut handled = 0;
        for &Pending { command, end, bytes, at } in &scratch.pending {
            let args = Arguments::new(input, &scratch.spans[first..end]);
            if self.begins_pause(args, state) {
                break;
            }
            self.run(args, command, at, state, output);
            first = end;
            handled = bytes;
            let is_full = output.len() > output_max
                || state.timing.measured() > measured_max
                || is_crowded(&state.keyspace);
            if self.is_waiting() || self.is_closing() || is_full {
                break;
            }
        }
        (handled, first)
    }

    fn run_inline(&mut self, line: &[u8], state: &mut StoreState, output: &mut Vec<u8>) {
        match inline::split(line) {
            Ok(args) if self.begins_pause(args.borrow(), state) => {}
            Ok(args) => {
                let (command, at) = find(args.borrow(), &state.keyspace);
                self.run(args.borrow(), command, at, state, output);
            }
            Err(error) => self.fail(&error, output),
        }
    }
}

/// Whether messages or writes must be passed on before a pipeline continues.
fn is_crowded(keyspace: &Keyspace) -> bool {
    keyspace.pubsub.is_crowded() || keyspace.log_len() > TURN_LOG_BYTES
}

/// Finds the command of a request, and locates its first key.
fn find(args: Arguments<'_>, keyspace: &Keyspace) -> (Option<&'static Command>, KeyLocation) {
    let command = args.get(0).and_then(command::find).filter(|command| !command.is_subcommand);
    let at = match command {
        Some(command) if command.keys.first > 0 => keyspace.locate_first(command, args),
        // Only for the prefetch: the commands of a script locate their keys themselves.
        Some(command) if command.runs_script() && args.len() > 3 && &args[2] != b"0" => {
            keyspace.locate(&args[3])
        }
        _ => KeyLocation::default(),
    };
    (command, at)
}

/// Parses up to `BATCH_MAX` requests. Returns their size in bytes, and the reason for the end of
/// the batch.
fn parse_batch(
    input: &[u8],
    limits: RequestLimits,
    keyspace: &Keyspace,
    scratch: &mut Scratch,
) -> (usize, End) {
    scratch.spans.clear();
    scratch.pending.clear();
    let mut used = 0;
    while scratch.pending.len() < BATCH_MAX {
        let first = scratch.spans.len();
        let mut progress = Progress::default();
        match parse(&input[used..], &mut progress, &mut scratch.spans, limits) {
            Ok(Parsed::Request(length)) => {
                for span in &mut scratch.spans[first..] {
                    span.start += used as u32;
                    span.end += used as u32;
                }
                used += length;
                let (command, at) = find(Arguments::new(input, &scratch.spans[first..]), keyspace);
                scratch.pending.push(Pending {
                    command,
                    end: scratch.spans.len(),
                    bytes: used,
                    at,
                });
            }
            Ok(Parsed::Inline(length)) => return (used, End::Inline(length)),
            Ok(Parsed::Incomplete) => return (used, End::Incomplete(progress)),
            Err(error) => return (used, End::Invalid(error)),
        }
        if limits == RequestLimits::ANONYMOUS {
            // Before a login, a batch has only one request. The size limits of the next request
            // depend on whether this request logs the client in.
            return (used, End::Full);
        }
    }
    (used, End::Full)
}

//! State of one connection.

use crate::{
    accounts::Unreported,
    cluster::ClusterView,
    commands::{self, Context, Origin, hello::Greeting},
    input::Unhandled,
    scripts::continue_script,
    state::StoreState,
    subscriptions::Subscriptions,
    tracking::{Invalidation, TrackingOptions},
};
use base::{Instant, Now, Reservation};
use keyspace::{
    Arguments, Caller, CommandError, KeyLocation, OwnedArguments, Protocol, ReplyRoom, ReplyWriter,
    Subscription,
    command::{Command, Flag},
    request::{REQUEST_BYTES_MAX, RequestLimits},
};
use lua::Input;
use std::{collections::VecDeque, fmt, mem, sync::Arc};

/// Commands that a client of the primary endpoint may send without a login. Their replies fit into
/// a socket's buffer. Behind more unread replies, the relay would not see the connection close.
const COMMANDS_BEFORE_LOGIN_MAX: u8 = 16;
/// The last command of a new connection, as `CLIENT LIST` shows it.
pub(crate) const NO_COMMAND: &str = "NULL";
/// Clients should retry, because this also happens while an operator enables the protocol.
const UNEXPECTED_PROXY: &str =
    "LOADING Unexpected PROXY header: disable it in the proxy, or change cache.proxy_protocol_from";

/// Commands between `MULTI` and `EXEC`.
#[derive(Debug, Default)]
pub(crate) struct Transaction {
    pub commands: Vec<(&'static Command, OwnedArguments)>,
    /// Memory that the queued commands use, in bytes.
    pub bytes: usize,
    /// Whether a command was refused, so that `EXEC` must fail.
    pub is_broken: bool,
}

impl Transaction {
    fn queue(
        &mut self,
        command: &'static Command,
        args: OwnedArguments,
    ) -> Result<(), CommandError> {
        self.bytes += args.heap_size() + size_of::<(&Command, OwnedArguments)>();
        if self.bytes > REQUEST_BYTES_MAX {
            *self = Self { is_broken: true, ..Self::default() };
            return Err(CommandError::from("ERR the transaction is longer than 1 GiB"));
        }
        self.commands.push((command, args));
        Ok(())
    }
}

/// Event that a blocked connection waits for before it runs its next command.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Waits {
    /// A change of a key, for a blocking command such as `BLPOP`.
    Key,
    /// The end of a pause, which `CLIENT PAUSE`, `MIGRATE` or a failover has started.
    Pause,
    /// The end of the script that this connection runs.
    Script,
    /// The check of a password by `AUTH`.
    Auth,
    /// The check of a password by `HELLO`. Unlike for `AUTH`, the reply is a description of the
    /// server.
    Hello(Box<Greeting>),
    /// The commit of an `ACL SETUSER`.
    SetUser,
    /// The commit of an `ACL DELUSER`.
    RemoveUsers,
    /// The end of a `SAVE`.
    Save,
    /// The end of a `MIGRATE`.
    Migration,
    /// Acknowledgements from enough replicas for the writes of this connection (`WAIT`).
    Replicas,
    /// The transmission of earlier replies to the client.
    Output,
}

/// State of a client's `ASKING`, which allows one command to use a slot that this store is
/// importing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Asking {
    #[default]
    No,
    Next,
    /// `ASKING` applies to the current command. If that command runs a script, it also applies to
    /// the script's commands.
    Present,
}

/// Replies that the client wants, see `CLIENT REPLY`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Replies {
    #[default]
    On,
    Off,
    /// No reply to the next command.
    SkipNext,
    /// No reply to the current command.
    Skip,
}

/// Whether a client has come through the primary endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relayed {
    No,
    Yes,
    /// The store has stopped serving as the primary. The connection is closing, and gets no new
    /// replies.
    Dismissed,
}

#[derive(Debug)]
pub(crate) struct Session {
    pub caller: Caller,
    /// `None` while the client must log in.
    pub user: Option<Arc<str>>,
    pub unreported: Unreported,
    /// Revision of the accounts at which its password was checked.
    pub logged_in_at: base::Revision,
    /// The user of the latest attempt to log in, cut short, for `ACL LOG`.
    pub login_name: Box<str>,
    /// Time at which the connection is closed if the client has not logged in.
    pub login_due: Instant,
    pub address: Arc<str>,
    pub local_address: Arc<str>,
    pub name: Box<[u8]>,
    pub library: (Box<[u8]>, Box<[u8]>),
    pub connected: Now,
    pub last_active: Now,
    pub last_command: &'static str,
    pub unhandled: Option<Box<Unhandled>>,
    pub waits: Option<Waits>,
    pub transaction: Option<Box<Transaction>>,
    /// Commands of an `EXEC` that have not run yet.
    pub executing: VecDeque<(&'static Command, OwnedArguments)>,
    /// Size of its writes in the log from which that `EXEC` refuses its remaining commands.
    pub log_bytes_max: usize,
    /// Whether the commands of that `EXEC` may exceed the memory limit.
    pub may_overdraw: bool,
    /// In a cluster, the slot map that has admitted the first write of the running script or
    /// transaction.
    pub first_write_view: Option<Arc<ClusterView>>,
    /// Memory for the keys of `WATCH`; 0 if there are none.
    pub watched_bytes: usize,
    pub subscriptions: Subscriptions,
    /// Memory of the connection in a budget of the store, if it is more than usual; see
    /// `Session::count_memory`.
    pub memory: Option<Reservation>,
    pub replies: Replies,
    /// Options of `CLIENT TRACKING`. `None` if tracking is off.
    pub tracking: Option<Box<TrackingOptions>>,
    /// Whether the client is a replica that has requested the replication stream.
    pub is_replica: bool,
    /// Whether the client takes this store for a sentinel: see [`commands::opens_sentinel_dialog`].
    pub is_sentinel_client: bool,
    /// Whether the socket has not accepted all output yet.
    pub is_congested: bool,
    /// Whether the client has sent `MONITOR`.
    pub is_monitor: bool,
    /// The store at the other end, if its node has proved that it belongs to the cluster.
    pub store: Option<shards::StoreName>,
    pub relayed: Relayed,
    /// Counted only for relayed clients.
    pub commands_before_login: u8,
    /// Whether the connection has ended while its script was running.
    pub is_disconnected: bool,
    closing: bool,
    pub asking: Asking,
    /// Whether the client accepts reads from a replica, see `READONLY`.
    pub reads_replica: bool,
}

impl Session {
    pub fn new(caller: Caller, address: &str, local_address: &str, now: Now) -> Self {
        Self {
            caller,
            user: None,
            unreported: Unreported::default(),
            logged_in_at: base::Revision(0),
            login_due: now.instant,
            address: address.into(),
            local_address: local_address.into(),
            name: Box::default(),
            library: Default::default(),
            connected: now,
            last_active: now,
            login_name: Box::default(),
            last_command: NO_COMMAND,
            unhandled: None,
            waits: None,
            transaction: None,
            executing: VecDeque::new(),
            log_bytes_max: 0,
            may_overdraw: false,
            first_write_view: None,
            watched_bytes: 0,
            subscriptions: Subscriptions::default(),
            memory: None,
            replies: Replies::On,
            tracking: None,
            is_replica: false,
            is_sentinel_client: false,
            is_congested: false,
            is_monitor: false,
            store: None,
            relayed: Relayed::No,
            commands_before_login: 0,
            is_disconnected: false,
            closing: false,
            asking: Asking::default(),
            reads_replica: false,
        }
    }

    /// Commands of a transaction that have not run yet.
    pub fn queued(&self) -> impl Iterator<Item = &(&'static Command, OwnedArguments)> {
        let transaction = self.transaction.iter().flat_map(|transaction| &transaction.commands);
        transaction.chain(&self.executing)
    }

    /// Whether the connection ends after its output is sent.
    pub fn is_closing(&self) -> bool {
        self.closing
    }

    pub fn close(&mut self) {
        self.closing = true;
    }

    pub fn is_waiting(&self) -> bool {
        self.waits.is_some()
    }

    pub fn protocol(&self) -> Protocol {
        self.caller.protocol
    }

    pub fn request_limits(&self) -> RequestLimits {
        if self.user.is_some() { RequestLimits::USER } else { RequestLimits::ANONYMOUS }
    }

    /// Sends an error and then closes the connection.
    pub fn fail(&mut self, error: &dyn fmt::Display, output: &mut Vec<u8>) {
        self.close();
        ReplyWriter::new(output, self.protocol()).error(error);
    }

    /// Runs a request or queues it in the transaction.
    pub fn run(
        &mut self,
        args: Arguments<'_>,
        command: Option<&'static Command>,
        at: KeyLocation,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) {
        if args.is_empty() {
            return;
        }
        state.statistics.count_command();
        if self.is_replica {
            return self.run_for_replica(args, state);
        }
        if self.is_anonymous()
            && let Some(command) = command.or_else(|| commands::resolve(args).ok())
        {
            state.accounts.count_anonymous(self, command, state.now.instant);
        }
        let start = output.len();
        if let Some(command) = command
            && command.is_built()
            && self.is_plain()
            && !state.scripts.is_busy()
            && state.monitors.is_empty()
            && !state.refuses_commands()
            && state.cluster.admit_fast(self, command, at, &state.role, &state.keyspace)
        {
            self.last_command = command.name;
            let started = state.timing.begin(command, args.len());
            self.run_on_keys(command, args, at, state, output);
            if let Some(started) = started {
                self.end_timing(command, args, started, state);
            }
            state.timing.observe(command, args.len(), &output[start..]);
            state.errors.observe(&output[start..]);
            state.observe_denial(self, Origin::Client, &output[start..]);
            return state.keyspace.serve_waiting();
        }
        if let Err(error) = self.dispatch(args, command, at, state, output) {
            if let Ok(command) = commands::resolve(args) {
                state.timing.count_rejection(command);
                // Replicas and health checks send `PING` before their login.
                if self.user.is_none() && !command.has(Flag::NoAuth) && command.name != "ping" {
                    state.audit.record_denial(self, access::Denial::NoCredential, command.name);
                }
            }
            ReplyWriter::new(output, self.protocol()).error(&error);
        }
        state.errors.observe(&output[start..]);
        let origin = if self.transaction.is_some() { Origin::Transaction } else { Origin::Client };
        state.observe_denial(self, origin, &output[start..]);
        if !state.scripts.is_running() {
            // A blocked command has no reply yet. `CLIENT REPLY` is applied later, when that reply
            // is written.
            if !self.is_waiting() {
                self.suppress(start, output);
            }
            state.keyspace.serve_waiting();
        }
    }

    /// A replica only reports its offset. A reply would corrupt its stream, so any other command
    /// closes the connection.
    fn run_for_replica(&mut self, args: Arguments<'_>, state: &mut StoreState) {
        if !args[0].eq_ignore_ascii_case(b"replconf")
            || self.dispatch(args, None, KeyLocation::default(), state, &mut Vec::new()).is_err()
        {
            self.close();
        }
    }

    /// Whether the connection can use the fast path: it is logged in, wants replies, and uses no
    /// transaction, subscription or tracking. True for almost all connections.
    fn is_plain(&self) -> bool {
        self.user.is_some()
            && self.transaction.is_none()
            && self.subscriptions.is_empty()
            && self.replies == Replies::On
            && self.tracking.is_none()
    }

    /// Runs or queues a request with all checks. Returns an error only if the request is refused
    /// before it runs. `found` is the command with the request's name, if the caller knows it.
    fn dispatch(
        &mut self,
        args: Arguments<'_>,
        found: Option<&'static Command>,
        at: KeyLocation,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) -> Result<(), CommandError> {
        if is_http(args) {
            self.close();
            return Ok(());
        }
        if self.relayed == Relayed::Yes && is_proxy_header(args) {
            self.close();
            return Err(UNEXPECTED_PROXY.into());
        }
        self.limit_commands_before_login()?;
        self.asking = if self.asking == Asking::Next { Asking::Present } else { Asking::No };
        let command = self.admit(args, found).map_err(|error| self.reject(args, error, state))?;
        if let Err(redirect) = self.check_slot(command, args, state) {
            self.fail_transaction(args, state);
            return Err(redirect.into());
        }
        self.check_state(command, state).map_err(|error| self.reject(args, error, state))?;
        self.is_sentinel_client |= commands::opens_sentinel_dialog(self.last_command, command.name);
        self.last_command = command.name;
        if let Some(transaction) = &mut self.transaction
            && !commands::runs_in_transaction(command.name)
        {
            transaction.queue(command, args.into())?;
            ReplyWriter::new(output, self.protocol()).status("QUEUED");
            return Ok(());
        }
        // The position of a subcommand's key was unknown when the request was parsed.
        let at =
            if command.is_subcommand { state.keyspace.locate_first(command, args) } else { at };
        self.execute(command, args, at, state, output);
        self.forget_first_write();
        if let Some(tracking) = &mut self.tracking
            && !command.name.starts_with("client|")
            && self.transaction.is_none()
        {
            tracking.has_exception = false;
        }
        Ok(())
    }

    fn limit_commands_before_login(&mut self) -> Result<(), CommandError> {
        if self.user.is_some() || self.relayed == Relayed::No {
            return Ok(());
        }
        if self.commands_before_login == COMMANDS_BEFORE_LOGIN_MAX {
            self.close();
            return Err("NOAUTH too many commands without a login: send AUTH first".into());
        }
        self.commands_before_login += 1;
        Ok(())
    }

    /// Handles a refused command: marks the open transaction as failed, if there is one, and
    /// returns the error for the client.
    fn reject(
        &mut self,
        args: Arguments<'_>,
        error: CommandError,
        state: &mut StoreState,
    ) -> CommandError {
        self.fail_transaction(args, state);
        if !args[0].eq_ignore_ascii_case(b"exec") {
            return error;
        }
        let error = error.to_string();
        let reason = error.strip_prefix("ERR ").unwrap_or(&error);
        CommandError::Other(format!("EXECABORT Transaction discarded because of: {reason}").into())
    }

    /// Marks the transaction as failed because of a refused command. A refused `EXEC` ends the
    /// transaction.
    fn fail_transaction(&mut self, args: Arguments<'_>, state: &mut StoreState) {
        let Some(transaction) = &mut self.transaction else { return };
        if !args[0].eq_ignore_ascii_case(b"exec") {
            transaction.is_broken = true;
            return;
        }
        self.transaction = None;
        if mem::take(&mut self.watched_bytes) > 0 {
            state.keyspace.unwatch(self.caller.client);
        }
    }

    /// Runs a command, whether this crate or the store implements it. Measures its duration, and
    /// appends its reply or error to `output`.
    pub fn execute(
        &mut self,
        command: &'static Command,
        args: Arguments<'_>,
        at: KeyLocation,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) {
        let start = output.len();
        let started = state.timing.begin(command, args.len());
        if command.is_write
            && !self.caller.may_wait
            && let Some(view) = state.cluster.view()
        {
            self.first_write_view.get_or_insert_with(|| view.clone());
        }
        // A script precedes its commands, and `EXEC` follows them.
        let is_script = command.has(Flag::SkipMonitor);
        if is_script {
            state.monitors.show(self, command, args, state.now);
        }
        let changes = state.keyspace.changes();
        let result = self.execute_unmeasured(command, args, at, state, output);
        if command.is_write && state.keyspace.changes() != changes {
            state.scripts.note_write();
        }
        if !is_script {
            state.monitors.show(self, command, args, state.now);
        }
        if let Err(error) = result {
            if error.is_output_limit() {
                state.errors.count_rejection(edge::limits::OUTPUT);
            }
            output.truncate(start);
            ReplyWriter::new(output, self.protocol()).error(&error);
        }
        if self.waits == Some(Waits::Script)
            && let Some(starting) = state.scripts.starting_command()
        {
            let started = started.unwrap_or_else(|| state.timing.time());
            starting.get_or_insert_with(|| (command, args.into(), started));
            return;
        }
        if let Some(started) = started {
            self.end_timing(command, args, started, state);
        }
        state.timing.observe(command, args.len(), &output[start..]);
        self.remember_keys(command, args, state);
    }

    fn end_timing(
        &self,
        command: &'static Command,
        args: Arguments<'_>,
        started: Instant,
        state: &mut StoreState,
    ) {
        let now = state.now;
        if let Some(duration) = state.timing.end(command, started, now) {
            let client = (self.address.clone(), self.name.clone());
            state.timing.log_slow(args, duration, now, client);
        }
    }

    /// Adds the keys that a command has read to the table of `CLIENT TRACKING`. For a script, the
    /// keys of its calls count, not those that it declares.
    fn remember_keys(&self, command: &Command, args: Arguments<'_>, state: &mut StoreState) {
        let is_tracking = self.tracking.as_ref().is_some_and(|tracking| tracking.remembers_reads());
        if !is_tracking || !command.has(Flag::ReadOnly) || command.runs_script() {
            return;
        }
        if self.caller.is_script {
            state.scripts.count_effects(args.size() + args.len() * size_of::<Invalidation>());
        }
        let client = self.caller.client;
        state.report_changes(client);
        for (number, _) in command.keys_in(args) {
            state.tracking.remember(client, &args[number]);
        }
    }

    fn execute_unmeasured(
        &mut self,
        command: &'static Command,
        args: Arguments<'_>,
        at: KeyLocation,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) -> Result<(), CommandError> {
        commands::check_built(command)?;
        if let Some(handler) = commands::handler(command) {
            self.caller.rights.check(command, args)?;
            if command.name.starts_with("cluster|") && !state.answers_as_cluster() {
                return Err("ERR This instance has cluster support disabled".into());
            }
            commands::check_size(command, args)?;
            // The stores of the cluster synchronize all the time.
            let is_audited = crate::auditing::is_audited(command) && self.store.is_none();
            if is_audited {
                state.audit.check_room()?;
            }
            let start = output.len();
            // Most of these commands have effects, so their room is that of a write.
            let budget = state.clients.output_budget().clone();
            let reply = ReplyWriter::new(output, self.protocol())
                .within(Some(ReplyRoom::new(&budget, true)));
            let mut context = Context { session: self, state, args, reply };
            let result = handler(&mut context).and(context.reply.finish());
            if is_audited {
                let is_ok = result.is_ok() && output.get(start) != Some(&b'-');
                state.audit.record_command(self, command, args, is_ok);
            }
            return result;
        }
        self.run_on_keys(command, args, at, state, output);
        Ok(())
    }

    /// Runs a command that the keyspace implements.
    #[inline]
    fn run_on_keys(
        &mut self,
        command: &'static Command,
        args: Arguments<'_>,
        at: KeyLocation,
        state: &mut StoreState,
        output: &mut Vec<u8>,
    ) {
        let flushes = state.keyspace.flushes();
        if state.keyspace.run(command, args, at, &self.caller, output) {
            self.waits = Some(Waits::Key);
        }
        if state.keyspace.flushes() != flushes {
            state.audit.record_flush(self, command, &state.keyspace);
        }
    }

    /// Checks whether the connection may send this command now.
    fn admit(
        &self,
        args: Arguments<'_>,
        found: Option<&'static Command>,
    ) -> Result<&'static Command, CommandError> {
        let command = match found {
            Some(command) if !command.is_container => command,
            Some(_) | None => commands::resolve(args)?,
        };
        if !command.accepts(args.len()) {
            return Err(CommandError::Arity(command.name));
        }
        if self.transaction.is_some() && command.has(Flag::NoMulti) {
            return Err("ERR Command not allowed inside a transaction".into());
        }
        // Redis would queue it, so it must not abort the transaction. Sentinel relies on that.
        if self.transaction.is_none() {
            commands::check_built(command)?;
        }
        if self.user.is_none() && !command.has(Flag::NoAuth) {
            return Err(CommandError::from("NOAUTH Authentication required."));
        }
        // Checks the rights when a command is queued, because a missing right must fail the whole
        // transaction, as in Redis. They are checked again when the command runs.
        if self.transaction.is_some() {
            self.caller.rights.check(command, args)?;
        }
        if self.protocol() == Protocol::V2
            && !self.subscriptions.is_empty()
            && !commands::allowed_with_subscriptions(command.name)
        {
            return Err(CommandError::Other(
                format!("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", command.name).into(),
            ));
        }
        Ok(command)
    }

    /// Checks whether the store can run a command in its present state.
    fn check_state(&self, command: &Command, state: &mut StoreState) -> Result<(), CommandError> {
        if state.scripts.is_busy() && !command.has(Flag::AllowBusy) {
            return Err(state.scripts.busy_error());
        }
        if state.refuses_commands() {
            let writes = command.name == "exec" && self.queued().any(|(queued, _)| queued.is_write);
            state.check_state(command, writes)?;
            if command.denies_oom {
                state.persistence.check_space()?;
            }
            let needs_keys = |(queued, _): &(&Command, _)| !queued.has(Flag::Stale);
            if command.name == "exec" && self.queued().any(needs_keys) {
                state.replication.check_freshness(&state.role)?;
            }
        }
        // Checks the memory limit for the commands of a transaction. Outside a transaction, the
        // store checks it when the command runs.
        if let Some(transaction) = &self.transaction {
            if command.name == "exec"
                && !transaction.is_broken
                && !state.keyspace.has_failed_watch(self.caller.client)
            {
                transaction.admit(self.caller.database, state)?;
            } else if command.denies_oom {
                state.keyspace.check_memory()?;
            }
        }
        Ok(())
    }

    /// Removes the reply that begins at `start`, if the client has switched replies off with
    /// `CLIENT REPLY`.
    pub fn suppress(&mut self, start: usize, output: &mut Vec<u8>) {
        match self.replies {
            Replies::On => return,
            Replies::SkipNext => return self.replies = Replies::Skip,
            Replies::Skip => self.replies = Replies::On,
            Replies::Off => {}
        }
        // Confirmations of `SUBSCRIBE` and similar commands are always sent, because they are push
        // messages and not replies.
        if !self.last_command.ends_with("subscribe") {
            output.truncate(start);
        }
    }

    /// Unblocks the connection. `write` appends the reply to the command that has waited, which
    /// `CLIENT REPLY` may suppress.
    pub fn end_wait(&mut self, output: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
        let start = output.len();
        write(output);
        self.suppress(start, output);
        self.waits = None;
    }

    /// Whether the connection is no longer blocked and still has buffered requests to run.
    pub fn holds_input(&self) -> bool {
        !self.is_waiting() && matches!(self.unhandled.as_deref(), Some(Unhandled::Held { .. }))
    }

    /// Continues the script of this connection. If the script ends and is part of a transaction,
    /// runs the rest of the transaction.
    pub fn continue_script(&mut self, input: Input, state: &mut StoreState, output: &mut Vec<u8>) {
        let start = output.len();
        self.waits = None;
        let command = state.scripts.starting_command().and_then(Option::take);
        continue_script(self, state, input, output);
        state.errors.observe(&output[start..]);
        if let Some((command, args, started)) = command {
            if let Some(starting) = state.scripts.starting_command() {
                *starting = Some((command, args, started));
            } else {
                self.end_timing(command, args.borrow(), started, state);
                state.timing.observe(command, args.borrow().len(), &output[start..]);
            }
        }
        commands::transaction::resume_exec(self, state, output);
        self.forget_first_write();
        if !self.is_waiting() {
            self.suppress(start, output);
        }
    }

    /// Subjects the connection to all checks again, unless its script is still running.
    fn forget_first_write(&mut self) {
        if self.waits != Some(Waits::Script) {
            self.first_write_view = None;
        }
    }

    /// Ends `CLIENT TRACKING`.
    pub fn end_tracking(&mut self, state: &mut StoreState) {
        if let Some(options) = self.tracking.take() {
            state.tracking.disable(self.caller.client, &options);
            state.keyspace.record_changes(!state.tracking.is_idle());
        }
    }

    /// Removes everything that the store knows about the connection.
    pub fn end(&mut self, state: &mut StoreState) {
        let client = self.caller.client;
        self.end_tracking(state);
        state.accounts.report_anonymous(self, state.now.instant);
        state.keyspace.forget_client(client);
        if mem::take(&mut self.is_monitor) {
            state.monitors.remove(client);
        }
        state.replication.forget_client(client);
        if let Some(mut open) = state.open_move() {
            open.forget_importer(client);
        }
        for kind in [Subscription::Channel, Subscription::Pattern, Subscription::Shard] {
            for name in self.subscriptions.of(kind) {
                state.keyspace.pubsub.unsubscribe(client, kind, name);
            }
        }
    }
}

/// Whether a line belongs to an HTTP request. As in Redis, such a connection is closed before the
/// HTTP body is read, because a malicious web page can make a browser send Redis commands in that
/// body.
fn is_http(args: Arguments<'_>) -> bool {
    let first = &args[0];
    first.eq_ignore_ascii_case(b"post") || first.eq_ignore_ascii_case(b"host:")
}

/// Whether a line begins a header of the PROXY protocol. Version 2 begins with a null byte, which
/// reads as an empty word. If the connection went on, its client would take the error for the reply
/// to its first command.
fn is_proxy_header(args: Arguments<'_>) -> bool {
    matches!(
        (&args[0], args.get(1)),
        (b"PROXY", Some(b"TCP4" | b"TCP6" | b"UNKNOWN")) | (b"", None)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use keyspace::command;

    #[test]
    fn transaction_beyond_limit_is_dropped() {
        let get = command::find(b"get").expect("a command");
        let mut transaction = Transaction::default();
        assert!(transaction.queue(get, OwnedArguments::default()).is_ok());
        transaction.bytes = REQUEST_BYTES_MAX;
        assert!(transaction.queue(get, OwnedArguments::default()).is_err());
        assert!(transaction.is_broken && transaction.commands.is_empty());
    }
}

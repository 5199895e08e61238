//! Output that is no reply: messages of channels, lines of `MONITOR`, and invalidations of
//! `CLIENT TRACKING`.
//!
//! One command can cause a push for each subscription. So all receivers share the bytes of a long
//! message, and a client whose pushes do not fit into the output budget is disconnected, which
//! tells it that it has missed some.

use crate::{
    Store,
    monitor::MonitorOutput,
    session::Session,
    state::StoreState,
    tracking::{ForgottenKeys, Invalidation},
};
use keyspace::{
    ClientId, Message, Protocol, ReplyWriter, SMALL_REPLY_BYTES_MAX, Subscription, Use,
};
use std::{collections::BTreeMap, ops::Range, sync::Arc};

/// A part of the output from this size on may belong to several clients; see
/// [`Store::take_outgoing`].
pub const SHARED_BYTES_MIN: usize = 1024;

/// State of one call of [`Store::deliver_pushes`].
#[derive(Default)]
struct PushTurn {
    /// The last long message, and the place of its channel and content in the output.
    shared: Option<(Message, Range<usize>)>,
    /// Size of the pushes of each client for which the output budget had no room.
    overdrafts: BTreeMap<ClientId, usize>,
}

impl Store {
    /// Adds all waiting pushes to the output.
    pub(crate) fn deliver_pushes(&mut self) {
        let turn = &mut PushTurn::default();
        while let Some(message) = self.state.keyspace.pubsub.take_message() {
            let StoreState { cluster, role, clients, .. } = &mut self.state;
            if cluster.admit_message(message.client, &message.content.0, role, clients) {
                self.push_message(message, turn);
            }
        }
        for client in self.state.keyspace.pubsub.take_lost() {
            self.drop_receiver(client);
        }
        self.push_invalidations(turn);
        if let Some(output) = self.state.monitors.take_output() {
            self.push_monitor_lines(output, turn);
        }
    }

    fn push_invalidations(&mut self, turn: &mut PushTurn) {
        let script_client = self.state.scripts.client();
        self.state.tracking.begin_delivery(script_client);
        while let Some(Invalidation { client, keys }) =
            self.state.tracking.take_message(script_client)
        {
            self.invalidate(client, &keys, turn);
        }
    }

    fn push_monitor_lines(&mut self, output: MonitorOutput, turn: &mut PushTurn) {
        let MonitorOutput { clients, lines, has_gap } = output;
        let mut shared: Option<Range<usize>> = None;
        for client in clients {
            let new_bytes = if shared.is_some() { 0 } else { lines.len() };
            if has_gap {
                self.drop_receiver(client);
            } else if self.push(client, turn, new_bytes, |_, _| {}) {
                let range = shared.get_or_insert_with(|| {
                    let start = self.output.len();
                    self.output.buffer().extend_from_slice(&lines);
                    start..self.output.len()
                });
                self.output.send(client, range.clone(), self.state.clients.output_budget());
            }
        }
    }

    /// Appends a push for a client. Returns false if the client is gone or a replica, or was
    /// disconnected for lack of room. `following_bytes` is the size of a rest that the caller
    /// appends.
    fn push(
        &mut self,
        client: ClientId,
        turn: &mut PushTurn,
        following_bytes: usize,
        write: impl FnOnce(&mut Session, &mut Vec<u8>),
    ) -> bool {
        let session = self.state.clients.get_mut(client);
        let Some(session) = session.filter(|it| !it.is_closing() && !it.is_replica) else {
            return false;
        };
        let start = self.output.len();
        write(session, self.output.buffer());
        let end = self.output.len();
        if end + following_bytes > SMALL_REPLY_BYTES_MAX
            && self.state.clients.output_budget().is_full()
        {
            let overdraft = turn.overdrafts.entry(client).or_default();
            *overdraft += end - start + following_bytes;
            if *overdraft > SMALL_REPLY_BYTES_MAX {
                self.output.buffer().truncate(start);
                self.drop_receiver(client);
                return false;
            }
        }
        self.output.send(client, start..end, self.state.clients.output_budget());
        true
    }

    fn drop_receiver(&mut self, client: ClientId) {
        self.step(client, |session, state, _, _| {
            session.close();
            session.end(state);
        });
    }

    fn push_message(&mut self, message: Message, turn: &mut PushTurn) {
        let (channel, content) = &*message.content;
        let is_shared = channel.len() + content.len() >= SHARED_BYTES_MIN;
        let known = turn.shared.take_if(|(last, _)| Arc::ptr_eq(&last.content, &message.content));
        let new_bytes =
            if is_shared && known.is_none() { channel.len() + content.len() } else { 0 };
        let is_sent = self.push(message.client, turn, new_bytes, |session, output| {
            let mut reply = ReplyWriter::new(output, session.protocol());
            write_head(&message, &mut reply);
            if !is_shared {
                write_rest(&message, &mut reply);
            }
        });
        if !is_sent || !is_shared {
            return turn.shared = known;
        }
        let range = known.map_or_else(
            || {
                let start = self.output.len();
                write_rest(&message, &mut ReplyWriter::new(self.output.buffer(), Protocol::V2));
                start..self.output.len()
            },
            |(_, range)| range,
        );
        self.output.send(message.client, range.clone(), self.state.clients.output_budget());
        turn.shared = Some((message, range));
    }

    /// Sends an invalidation to a client that uses `CLIENT TRACKING`. If the client has set
    /// `REDIRECT`, the invalidation goes to the redirect target instead.
    fn invalidate(&mut self, client: ClientId, keys: &ForgottenKeys, turn: &mut PushTurn) {
        let session = self.state.clients.get(client);
        let Some(tracking) = session.and_then(|session| session.tracking.as_ref()) else { return };
        let Some(receiver) = tracking.redirect else {
            self.push(client, turn, 0, |session, output| {
                write_invalidation(keys, false, session, output);
            });
            return;
        };
        if self.state.clients.contains(receiver) {
            self.push(receiver, turn, 0, |session, output| {
                write_invalidation(keys, true, session, output);
            });
            return;
        }
        self.push(client, turn, 0, |session, output| {
            if let Some(tracking) = &mut session.tracking {
                tracking.is_redirect_broken = true;
            }
            if session.protocol() == Protocol::V3 {
                let mut reply = ReplyWriter::new(output, Protocol::V3);
                reply.push(2);
                reply.bulk(b"tracking-redir-broken");
                reply.integer(receiver.0 as i64);
            }
        });
    }
}

/// Writes an invalidation for `CLIENT TRACKING`. RESP2 has no push messages. So a RESP2 client
/// receives an invalidation only if it is the `REDIRECT` target, and then as a message on the
/// channel `__redis__:invalidate`.
fn write_invalidation(
    keys: &ForgottenKeys,
    is_redirected: bool,
    session: &Session,
    output: &mut Vec<u8>,
) {
    // Leaves out keys that the user may not read. Such keys can occur if the client tracks all keys
    // with a given prefix.
    let is_readable = |key: &&[u8]| session.caller.rights.allow(key, Use::READ);
    let keys: Option<Vec<&[u8]>> =
        keys.as_ref().map(|keys| keys.iter().map(|key| &**key).filter(is_readable).collect());
    if keys.as_ref().is_some_and(Vec::is_empty) {
        return;
    }
    let mut reply = ReplyWriter::new(output, session.protocol());
    if session.protocol() == Protocol::V3 {
        reply.push(2);
        reply.bulk(b"invalidate");
    } else if is_redirected && !session.subscriptions.is_empty() {
        reply.push(3);
        reply.bulk(b"message");
        reply.bulk(b"__redis__:invalidate");
    } else {
        return;
    }
    match keys {
        None => reply.null(),
        Some(keys) => {
            reply.array(keys.len());
            keys.iter().for_each(|key| reply.bulk(key));
        }
    }
}

/// Writes the part of a message that depends on the subscription.
fn write_head(message: &Message, reply: &mut ReplyWriter<'_>) {
    let (kind, pattern): (&[u8], _) = match message.kind {
        Subscription::Channel => (b"message", None),
        Subscription::Shard => (b"smessage", None),
        Subscription::Pattern => (b"pmessage", message.pattern.as_deref()),
    };
    reply.push(3 + usize::from(pattern.is_some()));
    reply.bulk(kind);
    if let Some(pattern) = pattern {
        reply.bulk(pattern);
    }
}

/// Writes channel and content, which are the same in both protocols.
fn write_rest(message: &Message, reply: &mut ReplyWriter<'_>) {
    let (channel, content) = &*message.content;
    reply.bulk(channel);
    reply.bulk(content);
}

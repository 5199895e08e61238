//! Client requests: member list, join tokens, removal, leadership transfer.

use crate::{
    Admission, Body, Cluster, Command, Effect, Output, Refusal, Reply, Request, Secret, Token,
    TokenId, succession::CHOSEN,
};
use base::{ConnectionId, Duration, Instant, NodeId, RequestId};

/// Maximum time for a leadership transfer.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum validity of a join token.
pub const TTL_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// Maximum number of waiting leadership transfers. Further requests are answered with `TimedOut`.
pub const TRANSFERS_MAX: usize = 64;
/// Minimum time between two deletions of expired tokens. There is no hurry, because expired tokens
/// are refused anyway.
const TOKEN_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// A client that waits for a node to become leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    to: ConnectionId,
    id: RequestId,
    next: NodeId,
    until: Instant,
}

impl Cluster {
    pub(crate) fn request(&mut self, to: ConnectionId, id: RequestId, request: Request) {
        let command = match request {
            Request::Members => {
                self.refresh_view();
                return self.reply(to, id, Reply::Members(self.view.clone()));
            }
            // Only a node that knows no voters refuses. A learner accepts the request, because the
            // voters commit the command.
            _ if self.membership.voters.is_empty() => Err(Refusal::NotFormed),
            Request::MakeToken { ttl, reusable } => self.make_token(ttl, reusable),
            Request::EndToken(token) if !self.replicated.tokens.contains_key(&token) => {
                Err(Refusal::UnknownToken(token))
            }
            Request::EndToken(token) => Ok(Command::EndTokens(vec![token])),
            Request::Remove { node, forced } => return self.remove(to, id, node, forced),
            Request::TransferLeader(next) => return self.transfer(to, id, next),
            Request::FinalizeUpgrade => return self.finalize_upgrade(to, id),
        };
        match command {
            Ok(command) => self.outputs.push_back(Output::Propose { to, id, command }),
            Err(why) => self.reply(to, id, Reply::Refused(why)),
        }
    }

    pub(crate) fn reply(&mut self, to: ConnectionId, id: RequestId, reply: Reply) {
        self.outputs.push_back(Output::Reply { to, id, reply });
    }

    fn make_token(&mut self, ttl: Duration, reusable: bool) -> Result<Command, Refusal> {
        if ttl > TTL_MAX {
            return Err(Refusal::TtlTooLong);
        }
        if self.secret().is_none() {
            // The first token creates the cluster secret, which new nodes receive when they present
            // a token.
            self.wanted.secret = Some(Secret::random(&mut self.rng));
            self.persist();
        }
        // Of two clocks that disagree, the stamp follows the later one. For a credential, the
        // earlier one is safe.
        let made_ms = self.time(self.now).stamp_ms.min(self.now.unix_ms);
        let expires_ms = made_ms.saturating_add(ttl.as_millis() as u64);
        let (id, key) = (TokenId(self.rng.next_u64()), Secret::random(&mut self.rng));
        Ok(if reusable {
            Command::MakeToken { id, key, expires_ms }
        } else {
            Command::MakeSingleToken { id, key, expires_ms }
        })
    }

    /// Binds a single-use token to the node that presented it. The node is admitted once the
    /// binding is committed.
    pub(crate) fn token_used(&mut self, id: TokenId, node: NodeId) {
        let is_unused = |token: &Token| token.admits == Admission::First;
        if self.replicated.tokens.get(&id).is_some_and(is_unused) {
            self.outputs.push_back(Output::ProposeInternal(Command::UseToken { id, node }));
        }
    }

    pub(crate) fn check_removal(&self, node: NodeId) -> Result<(), Refusal> {
        if self.replicated.removed.contains(&node) {
            return Ok(());
        }
        let known = self.membership.is_member(node)
            || self.gossip.as_ref().is_some_and(|gossip| gossip.member(node).is_some());
        if !known {
            return Err(Refusal::UnknownNode(node));
        }
        if !self.membership.voters.contains(&node) {
            return Ok(());
        }
        if self.membership.voters.len() == 1 {
            return Err(Refusal::LastVoter);
        }
        if self.can_do_without(node) { Ok(()) } else { Err(Refusal::NoMajority) }
    }

    /// Whether a majority of the voters other than `node` is alive.
    pub(crate) fn can_do_without(&self, node: NodeId) -> bool {
        let left: Vec<&NodeId> =
            self.membership.voters.iter().filter(|voter| **voter != node).collect();
        let alive = left.iter().filter(|voter| self.is_alive(***voter)).count();
        alive * 2 > left.len()
    }

    fn transfer(&mut self, to: ConnectionId, id: RequestId, next: NodeId) {
        if self.membership.leader == Some(next) {
            self.note_choice(next);
            return self.reply(to, id, Reply::Leads(next));
        }
        let can = self.membership.voters.contains(&next)
            && self.is_alive(next)
            && !self.replicated.removed.contains(&next);
        if !can {
            return self.reply(to, id, Reply::Refused(Refusal::CannotLead(next)));
        }
        if self.transfers.len() >= TRANSFERS_MAX {
            return self.reply(to, id, Reply::Refused(Refusal::TimedOut));
        }
        let until = self.now.instant.after(TRANSFER_TIMEOUT);
        self.transfers.push(Transfer { to, id, next, until });
        match self.membership.leader {
            Some(leader) if leader == self.me.node => self.transfer_requested(next),
            Some(leader) => {
                // A leader of an older release does not tell its successor.
                self.note_choice(next);
                // If the message is lost, the request times out.
                self.send(leader, Body::TransferLeader(next));
            }
            None => {}
        }
    }

    pub(crate) fn transfer_requested(&mut self, next: NodeId) {
        if next == CHOSEN || next == self.me.node {
            self.note_choice(self.me.node);
        } else if self.membership.leads && self.membership.voters.contains(&next) {
            self.note_choice(next);
            self.outputs.push_back(Output::Effect(Effect::TransferLeader(next)));
        }
    }

    /// Answers the transfers whose target has become leader.
    pub(crate) fn answer_transfers(&mut self) {
        let leader = self.membership.leader;
        let (done, wait): (Vec<Transfer>, Vec<Transfer>) =
            self.transfers.drain(..).partition(|transfer| Some(transfer.next) == leader);
        self.transfers = wait;
        for Transfer { to, id, next, until: _ } in done {
            self.reply(to, id, Reply::Leads(next));
        }
    }

    pub(crate) fn end_transfers(&mut self) {
        let now = self.now.instant;
        let (over, wait): (Vec<Transfer>, Vec<Transfer>) =
            self.transfers.drain(..).partition(|transfer| transfer.until <= now);
        self.transfers = wait;
        for Transfer { to, id, .. } in over {
            self.reply(to, id, Reply::Refused(Refusal::TimedOut));
        }
    }

    pub(crate) fn transfers_deadline(&self) -> Option<Instant> {
        self.transfers.iter().map(|transfer| transfer.until).min()
    }

    /// Proposes to delete expired tokens, and single-use tokens whose node has become a member.
    pub(crate) fn end_spent_tokens(&mut self) {
        let now = self.now;
        if !self.membership.leads
            || self.tokens_ended_at.is_some_and(|at| now.instant.since(at) < TOKEN_CHECK_INTERVAL)
        {
            return;
        }
        let is_member = |admits: Admission| matches!(admits, Admission::Node(node) if self.membership.is_member(node));
        let reached_ms = self.time(now).reached_ms;
        let over = self
            .replicated
            .tokens
            .iter()
            .filter(|(_, token)| token.expires_ms <= reached_ms || is_member(token.admits));
        let over: Vec<TokenId> = over.map(|(id, _)| *id).collect();
        if !over.is_empty() {
            self.tokens_ended_at = Some(now.instant);
            self.outputs.push_back(Output::ProposeInternal(Command::EndTokens(over)));
        }
    }
}

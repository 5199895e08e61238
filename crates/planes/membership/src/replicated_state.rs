//! Replicated state of the plane: join tokens, removed node ids, the protocol version in use, the
//! nodes that run the cache, and the names and addresses of the nodes.

use crate::{
    Address, Admission, Applied, Command, Error, JoinToken, Names, Outcome, Secret, TokenId,
    view::Token,
};
use base::{NodeId, Row};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of open join tokens.
pub const TOKENS_MAX: usize = 64;
/// Maximum number of removed node ids.
pub const REMOVED_MAX: usize = 4096;

const TOKENS: u8 = 0;
const REMOVED: u8 = 1;
/// Table with a row for each protocol version that has been in use.
pub const PROTOCOLS_TABLE: u8 = 2;
const CACHE: u8 = 3;
const NAMES: u8 = 4;
const STORES: u8 = 5;
const ADDRESSES: u8 = 6;
/// Format version, the first byte of a row's value.
const VERSION: u8 = 2;
/// Earlier protocol versions came into use without a finalization.
const FIRST_FINALIZED_PROTOCOL: u64 = 5;

/// State applied from the Raft log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReplicatedState {
    pub(crate) tokens: BTreeMap<TokenId, Token>,
    pub(crate) removed: BTreeSet<NodeId>,
    /// Newest protocol version of an applied command.
    pub(crate) protocol: u16,
    /// Node that runs the cache.
    pub(crate) cache: Option<NodeId>,
    pub(crate) names: Names,
    /// Peer addresses. Gossip forgets those of dead nodes when the others restart.
    pub(crate) addresses: BTreeMap<NodeId, Address>,
    /// Nodes that run stores of a Redis Cluster.
    pub(crate) with_stores: BTreeSet<NodeId>,
}

#[derive(Serialize, Deserialize)]
struct TokenRow {
    key: Secret,
    expires_ms: u64,
    admits: Admission,
}

impl ReplicatedState {
    /// Applies a command. The result depends only on the state and the command.
    pub(crate) fn apply(&mut self, command: &Command) -> Applied {
        match command {
            Command::MakeToken { id, key, expires_ms } => {
                self.make_token(*id, key, *expires_ms, Admission::All)
            }
            Command::MakeSingleToken { id, key, expires_ms } => {
                self.make_token(*id, key, *expires_ms, Admission::First)
            }
            Command::UseToken { id, node } => {
                let unused = self.tokens.get_mut(id).filter(|it| it.admits == Admission::First);
                let rows = unused.map(|token| {
                    token.admits = Admission::Node(*node);
                    token_row(*id, Some(token))
                });
                Applied { outcome: Outcome::Done, rows: rows.into_iter().collect() }
            }
            Command::EndTokens(ids) => {
                let ended = ids.iter().filter(|id| self.tokens.remove(id).is_some());
                let rows = ended.map(|id| token_row(*id, None)).collect();
                Applied { outcome: Outcome::Done, rows }
            }
            Command::Remove(node) => {
                if self.removed.len() >= REMOVED_MAX && !self.removed.contains(node) {
                    return Applied { outcome: Outcome::TooManyRemoved, rows: Vec::new() };
                }
                let rows = self.removed.insert(*node).then(|| plain_row(REMOVED, node.0));
                let released = [self.release_cache(*node), self.run_stores(*node, false)];
                let rows = rows.into_iter().chain(released.into_iter().flatten()).collect();
                Applied { outcome: Outcome::Done, rows }
            }
            Command::ClaimCache(node) => {
                let is_free = self.cache.is_none() && !self.removed.contains(node);
                let rows = is_free.then(|| plain_row(CACHE, node.0));
                self.cache = self.cache.or(is_free.then_some(*node));
                Applied { outcome: Outcome::Done, rows: rows.into_iter().collect() }
            }
            Command::ReleaseCache(node) => {
                let rows = self.release_cache(*node).into_iter().collect();
                Applied { outcome: Outcome::Done, rows }
            }
            Command::RunStores { node, runs } => {
                let row = self.run_stores(*node, *runs && !self.removed.contains(node));
                Applied { outcome: Outcome::Done, rows: row.into_iter().collect() }
            }
            Command::Name { node, name } => {
                Applied { outcome: Outcome::Done, rows: vec![self.grant_name(*node, name)] }
            }
            Command::Introduce { node, name, address } => {
                self.addresses.insert(*node, address.clone());
                let rows = vec![self.grant_name(*node, name), node_row(ADDRESSES, *node, address)];
                Applied { outcome: Outcome::Done, rows }
            }
            // The node calls `use_protocol` for every command.
            Command::FinalizeV5 | Command::FinalizeV6 | Command::Finalize { .. } => {
                Applied { outcome: Outcome::Done, rows: Vec::new() }
            }
        }
    }

    /// Forgets the state before a snapshot is read. The protocol version never decreases, so it
    /// stays in use meanwhile.
    pub(crate) fn reset(&mut self) {
        *self = Self { protocol: self.protocol, ..Self::default() };
    }

    fn grant_name(&mut self, node: NodeId, name: &Arc<str>) -> Row {
        self.names.grant(node, name, &self.removed);
        node_row(NAMES, node, &self.names.0[&node])
    }

    /// Ends the claim of a node to the cache, if it has one. Returns the deleted row.
    fn release_cache(&mut self, node: NodeId) -> Option<Row> {
        self.cache.take_if(|owner| *owner == node)?;
        Some(Row { value: None, ..plain_row(CACHE, node.0) })
    }

    /// Records whether a node runs stores. Returns the changed row.
    fn run_stores(&mut self, node: NodeId, runs: bool) -> Option<Row> {
        let Self { with_stores, .. } = self;
        let is_changed = if runs { with_stores.insert(node) } else { with_stores.remove(&node) };
        let row = plain_row(STORES, node.0);
        is_changed.then(|| Row { value: row.value.filter(|_| runs), ..row })
    }

    /// Records the protocol version of a command. Version 1 needs no row, because every build reads
    /// it.
    pub(crate) fn use_protocol(&mut self, protocol: u16) -> Vec<Row> {
        if protocol <= self.protocol {
            return Vec::new();
        }
        self.protocol = protocol;
        let row = (protocol > 1).then(|| plain_row(PROTOCOLS_TABLE, u64::from(protocol)));
        row.into_iter().collect()
    }

    fn make_token(
        &mut self,
        id: TokenId,
        key: &Secret,
        expires_ms: u64,
        admits: Admission,
    ) -> Applied {
        if self.tokens.len() >= TOKENS_MAX {
            return Applied { outcome: Outcome::TooManyTokens, rows: Vec::new() };
        }
        let token = Token { key: key.clone(), expires_ms, admits };
        let rows = vec![token_row(id, Some(&token))];
        self.tokens.insert(id, token);
        let token = JoinToken { id, key: key.clone() };
        Applied { outcome: Outcome::Token(token), rows }
    }

    /// Loads a row of the state tables.
    pub(crate) fn restore(&mut self, row: &Row) -> Result<(), Error> {
        let what = "a row of the cluster's tables";
        let value = match &row.value {
            Some(value) => value,
            None => return Err(Error::malformed(what, "it has no value")),
        };
        let number: [u8; 8] = row
            .key
            .as_slice()
            .try_into()
            .map_err(|_| Error::malformed(what, "its key is no id"))?;
        let number = u64::from_be_bytes(number);
        let rest = match value.split_first() {
            Some((&VERSION, rest)) => rest,
            Some((&found, _)) => return Err(Error::Version { what, found, known: VERSION }),
            None => return Err(Error::malformed(what, "it is empty")),
        };
        match row.table {
            TOKENS => {
                let TokenRow { key, expires_ms, admits } =
                    postcard::from_bytes(rest).map_err(|why| Error::malformed(what, why))?;
                self.tokens.insert(TokenId(number), Token { key, expires_ms, admits });
            }
            REMOVED => {
                self.removed.insert(NodeId(number));
            }
            PROTOCOLS_TABLE => {
                let protocol = u16::try_from(number);
                let protocol = protocol.map_err(|why| Error::malformed(what, why))?;
                self.protocol = self.protocol.max(protocol);
            }
            CACHE => self.cache = Some(NodeId(number)),
            STORES => {
                self.with_stores.insert(NodeId(number));
            }
            NAMES => {
                let name = postcard::from_bytes(rest).map_err(|why| Error::malformed(what, why))?;
                self.names.insert(NodeId(number), name);
            }
            ADDRESSES => {
                let address =
                    postcard::from_bytes(rest).map_err(|why| Error::malformed(what, why))?;
                self.addresses.insert(NodeId(number), address);
            }
            table => return Err(Error::malformed(what, format!("there is no table {table}"))),
        }
        Ok(())
    }
}

/// The protocol version whose finalization a row of this plane records, if any.
#[must_use]
pub fn finalized_protocol(table: u8, key: &[u8]) -> Option<u64> {
    let protocol = u64::from_be_bytes(key.try_into().ok()?);
    (table == PROTOCOLS_TABLE && protocol >= FIRST_FINALIZED_PROTOCOL).then_some(protocol)
}

/// Row without data besides its key.
fn plain_row(table: u8, key: u64) -> Row {
    Row { table, key: key.to_be_bytes().to_vec(), value: Some(vec![VERSION]) }
}

fn node_row(table: u8, node: NodeId, value: &impl Serialize) -> Row {
    let value = postcard::to_extend(value, vec![VERSION]).expect("the value is plain data");
    Row { value: Some(value), ..plain_row(table, node.0) }
}

fn token_row(id: TokenId, token: Option<&Token>) -> Row {
    let value = token.map(|Token { key, expires_ms, admits }| {
        let row = TokenRow { key: key.clone(), expires_ms: *expires_ms, admits: *admits };
        postcard::to_extend(&row, vec![VERSION])
            .expect("a token is plain data and memory does not refuse it")
    });
    Row { table: TOKENS, key: id.0.to_be_bytes().to_vec(), value }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::names::Name;
    use base::Rng;
    use testkit::{Format, decode_row, encode_row, samples};

    #[test]
    fn rows_restore_state_and_limits_refuse() {
        let mut replicated = ReplicatedState::default();
        let mut rows: BTreeMap<(u8, Vec<u8>), Option<Vec<u8>>> = BTreeMap::new();
        let mut rng = Rng::from_seed([1; 32]);
        let mut command = |replicated: &mut ReplicatedState, command: Command| {
            let applied = replicated.apply(&command);
            rows.extend(applied.rows.into_iter().map(|row| ((row.table, row.key), row.value)));
            let mut back = ReplicatedState::default();
            for ((table, key), value) in &rows {
                let row = Row { table: *table, key: key.clone(), value: value.clone() };
                if value.is_some() {
                    back.restore(&row).expect("a row of ours");
                }
            }
            assert_eq!(back, *replicated);
            applied.outcome
        };
        for id in 0..TOKENS_MAX as u64 {
            let key = Secret::random(&mut rng);
            let make = Command::MakeToken { id: TokenId(id), key, expires_ms: 7 };
            assert!(matches!(command(&mut replicated, make), Outcome::Token(_)));
        }
        let key = Secret::random(&mut rng);
        let make = Command::MakeToken { id: TokenId(99), key, expires_ms: 7 };
        assert_eq!(command(&mut replicated, make.clone()), Outcome::TooManyTokens);
        let end = Command::EndTokens(vec![TokenId(3), TokenId(77)]);
        assert_eq!(command(&mut replicated, end), Outcome::Done);
        assert!(matches!(command(&mut replicated, make), Outcome::Token(_)));
        let id = TokenId(4);
        for node in [NodeId(8), NodeId(9)] {
            assert_eq!(command(&mut replicated, Command::UseToken { id, node }), Outcome::Done);
            assert_eq!(
                replicated.tokens[&id].admits,
                Admission::All,
                "it admits any number of nodes"
            );
        }
        let key = Secret::random(&mut rng);
        command(&mut replicated, Command::EndTokens(vec![id]));
        command(&mut replicated, Command::MakeSingleToken { id, key, expires_ms: 7 });
        for node in [NodeId(8), NodeId(9)] {
            assert_eq!(command(&mut replicated, Command::UseToken { id, node }), Outcome::Done);
            assert_eq!(
                replicated.tokens[&id].admits,
                Admission::Node(NodeId(8)),
                "the first binding wins"
            );
        }
        assert_eq!(command(&mut replicated, Command::Remove(NodeId(5))), Outcome::Done);
        assert_eq!(command(&mut replicated, Command::Remove(NodeId(5))), Outcome::Done);
        assert_eq!(replicated.removed.len(), 1);
        let mut owner_after = |replicated: &mut _, change| {
            command(replicated, change);
            replicated.cache.map(|node| node.0)
        };
        assert_eq!(owner_after(&mut replicated, Command::ClaimCache(NodeId(5))), None, "removed");
        assert_eq!(owner_after(&mut replicated, Command::ClaimCache(NodeId(6))), Some(6));
        assert_eq!(owner_after(&mut replicated, Command::ClaimCache(NodeId(7))), Some(6));
        assert_eq!(owner_after(&mut replicated, Command::ReleaseCache(NodeId(7))), Some(6));
        assert_eq!(owner_after(&mut replicated, Command::ReleaseCache(NodeId(6))), None);
        assert_eq!(owner_after(&mut replicated, Command::ClaimCache(NodeId(7))), Some(7));
        assert_eq!(owner_after(&mut replicated, Command::Remove(NodeId(7))), None);
        for (node, runs) in [(7, true), (8, true), (9, true), (9, false)] {
            command(&mut replicated, Command::RunStores { node: NodeId(node), runs });
        }
        assert_eq!(replicated.with_stores, [NodeId(8)].into(), "7 is removed");
        for node in [7, 8, 9].map(NodeId) {
            let address = Address::new("web:7848").expect("plain text");
            command(&mut replicated, Command::Introduce { node, name: "web".into(), address });
        }
        assert_eq!(replicated.names.of_all(&[NodeId(8), NodeId(9)]), ["web", "web-2"]);
    }

    /// Each sample is a state with a single row: a token, a removed node, a protocol version, the
    /// cache's node, or a name.
    #[test]
    fn rows_keep_their_encoding() {
        let format: Format<ReplicatedState> = Format {
            name: "rows",
            version_at: 0,
            encode: |state| {
                let token = state.tokens.first_key_value();
                let token = token.map(|(id, token)| token_row(*id, Some(token)));
                let removed = state.removed.first().map(|node| plain_row(REMOVED, node.0));
                let cache = state.cache.map(|node| plain_row(CACHE, node.0));
                let protocol = || plain_row(PROTOCOLS_TABLE, u64::from(state.protocol));
                let name = state
                    .names
                    .0
                    .first_key_value()
                    .map(|(node, name)| node_row(NAMES, *node, name));
                encode_row(token.or(removed).or(cache).or(name).unwrap_or_else(protocol))
            },
            decode: |bytes| {
                let mut state = ReplicatedState::default();
                state.restore(&decode_row(bytes)).map_err(|error| error.to_string())?;
                Ok(state)
            },
        };
        let tokens = samples::<(TokenId, TokenRow)>().into_iter().map(|(id, row)| {
            let TokenRow { key, expires_ms, admits } = row;
            let tokens = BTreeMap::from([(id, Token { key, expires_ms, admits })]);
            ReplicatedState { tokens, ..ReplicatedState::default() }
        });
        let removed = ReplicatedState { removed: [NodeId(7)].into(), ..ReplicatedState::default() };
        let protocol = ReplicatedState { protocol: 2, ..ReplicatedState::default() };
        let cache = ReplicatedState { cache: Some(NodeId(7)), ..ReplicatedState::default() };
        let mut named = ReplicatedState::default();
        named.names.insert(NodeId(7), Name { requested: "a".into(), granted: "a-2".into() });
        let states: Vec<_> = tokens.chain([removed, protocol, cache, named]).collect();
        format.check(env!("CARGO_MANIFEST_DIR"), &states);
    }
}

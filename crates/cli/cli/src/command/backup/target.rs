//! Sends changes to the stores that serve their slots. Nodes do not forward writes, so each batch
//! goes to the node of its store.

use super::{
    owners::{self, Retries, not_serving},
    rewrite::{CHANGE_BYTES, Change, Outcome},
};
use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use api_types::{Base64, CacheBatch, CacheBatchResult, CacheOwner, CacheOwners};
use http::Method;
use keyspace::{Library, write_command};
use std::collections::BTreeMap;
use tokio::task::JoinSet;

/// Size of a piece of a batch. In Base64, it stays below the default of the limit `request_body`.
const PIECE_BYTES_MAX: usize = 512 << 10;

/// The cache that receives keys.
pub(crate) struct Target<'a> {
    client: &'a Client,
    cache: &'a str,
    /// Random number that names the restore.
    id: u64,
    owners: CacheOwners,
    /// The stores that have run a batch, each with a client for its node and its history at that
    /// time.
    written: BTreeMap<String, (Client, String)>,
    /// Changes that no store has run, in order, and their size.
    waiting: Vec<Change>,
    waiting_bytes: usize,
}

/// A store that serves slots of the target.
pub(crate) struct Primary {
    pub store: String,
    pub slots: Vec<u16>,
    pub state: CacheBatchResult,
}

async fn send_piece(
    client: &Client,
    store: &str,
    piece: &CacheBatch,
) -> Result<CacheBatchResult, Failure> {
    let call = Call::new(Method::POST, &["v1", "cache", "stores", store, "import"]);
    client.call(call.json(piece)).await
}

/// Sends a batch piece by piece.
async fn send(
    client: &Client,
    store: &str,
    id: u64,
    commands: &[u8],
) -> Result<CacheBatchResult, Failure> {
    let mut offset = 0;
    loop {
        let end = commands.len().min(offset + PIECE_BYTES_MAX);
        let last = end == commands.len();
        let commands = Base64(commands[offset..end].to_vec());
        let piece = CacheBatch { id, offset, commands, last, exclusive: None };
        let result = send_piece(client, store, &piece).await?;
        if last {
            return Ok(result);
        }
        offset = end;
    }
}

fn check_history(store: &str, before: &str, now: &str) -> Result<(), Failure> {
    if before == now {
        Ok(())
    } else {
        Err(not_serving(format!("store {store} has restarted or failed over")))
    }
}

impl<'a> Target<'a> {
    /// Waits until all owners accept writes in batches of `batch_bytes`. Also returns their state.
    pub(crate) async fn open(
        client: &'a Client,
        cache: &'a str,
        id: u64,
        batch_bytes: usize,
    ) -> Result<(Self, Vec<Primary>), Failure> {
        let mut retries = Retries::default();
        loop {
            let attempt = async {
                let target = Self::locate(client, cache, id).await?;
                let primaries = target.probe(batch_bytes).await?;
                Ok((target, primaries))
            };
            match attempt.await {
                Ok(opened) => return Ok(opened),
                Err(failure) => retries.wait(failure).await?,
            }
        }
    }

    async fn locate(client: &'a Client, cache: &'a str, id: u64) -> Result<Self, Failure> {
        let (owners, (written, waiting)) = (owners::list(client).await?, Default::default());
        Ok(Self { client, cache, id, owners, written, waiting, waiting_bytes: 0 })
    }

    /// Renews or ends the lease on each primary. One that fails does not hold up the others.
    pub(crate) async fn set_leases(
        client: &'a Client,
        cache: &'a str,
        id: u64,
        is_exclusive: bool,
    ) -> Result<(), Failure> {
        let target = Self::locate(client, cache, id).await?;
        let mut requests = JoinSet::new();
        for owner in target.owners.owners.iter().filter(|it| it.cache == cache) {
            let store = owner.store.clone();
            let store = store.ok_or_else(|| not_serving("a shard has no primary".to_owned()));
            let client = target.client_of(owner);
            let (commands, exclusive) = (Base64(Vec::new()), Some(is_exclusive));
            let piece = CacheBatch { id, offset: 0, commands, last: false, exclusive };
            requests.spawn(async move { send_piece(&client?, &store?, &piece).await.map(drop) });
        }
        requests.join_all().await.into_iter().collect()
    }

    async fn probe(&self, batch_bytes: usize) -> Result<Vec<Primary>, Failure> {
        let mut stores = BTreeMap::new();
        for slot in 0..keyspace::SLOTS as u16 {
            let (owner, store) = owners::find(&self.owners, self.cache, slot)?;
            let (_, slots) = stores.entry(store).or_insert((owner, Vec::new()));
            slots.push(slot);
        }
        // This piece fails if a node or a proxy accepts only smaller requests. It never runs,
        // because the empty batch replaces it.
        let commands = Base64(vec![0; batch_bytes.min(PIECE_BYTES_MAX)]);
        let largest = CacheBatch { id: self.id, offset: 0, commands, last: false, exclusive: None };
        let mut primaries = Vec::new();
        for (store, (owner, slots)) in stores {
            let client = self.client_of(owner)?;
            if batch_bytes > 0 {
                send_piece(&client, store, &largest).await?;
            }
            let state = send(&client, store, self.id, &[]).await?;
            primaries.push(Primary { store: store.to_owned(), slots, state });
        }
        Ok(primaries)
    }

    /// A client for the node of a store that [`Self::open`] has returned.
    pub(crate) fn client_of_store(&self, store: &str) -> Result<Client, Failure> {
        let owner = self.owners.owners.iter().find(|it| it.store.as_deref() == Some(store));
        self.client_of(owner.ok_or_else(|| not_serving(format!("store {store} has no slots")))?)
    }

    /// If the node of `--server` has the whole cache, its advertised address need not be reachable.
    fn client_of(&self, owner: &CacheOwner) -> Result<Client, Failure> {
        let owners = self.owners.owners.iter().filter(|it| it.cache == self.cache);
        let mut stores = owners.filter_map(|it| it.store.as_deref());
        if stores.all(|store| owners::node_of(store) == self.owners.node) {
            return Ok(self.client.clone());
        }
        let client = owner.api.as_deref().and_then(|address| self.client.with_node_at(address));
        client.ok_or_else(|| not_serving("the address of a node is unknown".to_owned()))
    }

    pub(crate) async fn add(&mut self, changes: Vec<Change>) -> Result<(), Failure> {
        for change in changes {
            self.waiting_bytes += change.commands.len();
            self.waiting.push(change);
            if self.waiting_bytes >= CHANGE_BYTES {
                self.flush().await?;
            }
        }
        Ok(())
    }

    /// Sends a function library to every shard. A shard that gets its first slots later receives it
    /// with them.
    pub(crate) async fn add_library(&mut self, library: &Library) -> Result<(), Failure> {
        self.run_everywhere(&library.load_command()).await
    }

    /// Deletes a function library from every shard that has it.
    pub(crate) async fn delete_library(&mut self, name: &str) -> Result<(), Failure> {
        self.run_everywhere(&[b"FUNCTION", b"DELETE", name.as_bytes()]).await
    }

    async fn run_everywhere(&mut self, command: &[&[u8]]) -> Result<(), Failure> {
        assert!(self.waiting.is_empty(), "a library has a batch to itself");
        let mut commands = Vec::new();
        write_command(&mut commands, command.iter().copied());
        let mut lacking: Vec<u16> = (0..keyspace::SLOTS as u16).collect();
        while let Some(&slot) = lacking.first() {
            self.waiting.push(Change {
                slot,
                database: 0,
                key: Vec::new(),
                commands: commands.clone(),
                outcome: Outcome::Lasting,
            });
            let store = self.flush_owner(slot).await.inspect_err(|_| self.waiting.clear())?;
            // The store may have just given slots to a new shard. Other nodes may not know that
            // yet.
            let (node, _) = &self.written[&store];
            self.owners.owners = owners::list(node).await?.owners;
            for owner in self.owners.owners.iter().filter(|it| it.store.as_ref() == Some(&store)) {
                lacking.retain(|slot| !owners::has_slot(owner, *slot));
            }
        }
        Ok(())
    }

    pub(crate) async fn flush(&mut self) -> Result<(), Failure> {
        while let Some(slot) = self.waiting.first().map(|change| change.slot) {
            self.flush_owner(slot).await?;
        }
        self.waiting_bytes = 0;
        Ok(())
    }

    /// Gets the owner of a slot to run its waiting changes, and returns the name of its store.
    ///
    /// Repeats only a batch that a store has refused as a whole. Any other failure leaves its
    /// outcome unknown.
    async fn flush_owner(&mut self, slot: u16) -> Result<String, Failure> {
        let mut retries = Retries::default();
        loop {
            match self.send_waiting(slot).await {
                Ok((store, client, history)) => {
                    let known =
                        self.written.entry(store.clone()).or_insert((client, history.clone()));
                    check_history(&store, &known.1, &history)?;
                    return Ok(store);
                }
                Err(failure) if failure.code() == "not-serving" => {
                    retries.wait(failure).await?;
                    self.owners = owners::list(self.client).await?;
                }
                // A temporary key may be missing only because of a failover.
                Err(failure) if failure.exit == Exit::Conflict => {
                    return self.check_written().await.and(Err(failure));
                }
                Err(failure) => return Err(failure),
            }
        }
    }

    /// Sends the waiting changes for the owner of a slot. Returns its store, the client for it, and
    /// its history.
    async fn send_waiting(&mut self, slot: u16) -> Result<(String, Client, String), Failure> {
        let (owner, store) = owners::find(&self.owners, self.cache, slot)?;
        let is_own = |it: &Change| owners::has_slot(owner, it.slot);
        let own: Vec<&[u8]> =
            self.waiting.iter().filter(|it| is_own(it)).map(|it| &it.commands[..]).collect();
        let client = self.client_of(owner)?;
        let result = send(&client, store, self.id, &own.concat()).await?;
        self.waiting.retain(|change| !is_own(change));
        Ok((store.to_owned(), client, result.history))
    }

    /// Checks that no store can have lost a batch.
    pub(crate) async fn check_written(&self) -> Result<(), Failure> {
        for (store, (client, history)) in &self.written {
            check_history(store, history, &send(client, store, self.id, &[]).await?.history)?;
        }
        Ok(())
    }
}

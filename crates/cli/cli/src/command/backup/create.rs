//! Writes a backup: the state that one node sends, and then the keys of each store.

use super::{
    owners::{self, Retries},
    sink::Sink,
    write_error,
};
use crate::{
    client::{Call, Client},
    command::cluster::recover::random,
    problem::{Exit, Failure},
    progress::Bar,
};
use api_types::CacheExport;
use std::{collections::BTreeSet, path::Path};
use storage::{
    BackupDecoder, BackupError, BackupHeader, BackupPart, KeyPart, KeyWriter, SavedKeys,
};

/// A backup that is being written. All its bytes pass the same checks as in a restore.
pub(super) struct Backup<'a> {
    client: &'a Client,
    file: &'a Path,
    target: &'a mut Sink,
    decoder: BackupDecoder,
    key_writer: KeyWriter,
    header: BackupHeader,
    bytes: u64,
}

fn incomplete(error: &BackupError) -> Failure {
    let next = "try again, or use another node";
    Failure::new(Exit::Unavailable, "incomplete", "no backup was written", error.to_string(), next)
}

/// Names the cache that is down or has lost its nodes, and the ways to a backup without it.
fn name_cache(failure: Failure, cache: &str, has_others: bool) -> Failure {
    if failure.code() != "incomplete" && failure.exit != Exit::NotFound {
        return failure;
    }
    let others = if has_others { ", and --cache NAME only the named caches" } else { "" };
    let next = format!(
        "see `trine cache info --cache {cache}`, and repeat the command; --no-keys saves all but \
         the keys{others}. If its nodes are gone for good, run \
         `trine cache remove {cache} --accept-loss`"
    );
    let detail = format!("the keys of the cache {cache} cannot be read, so no backup was written");
    failure.with_detail(&detail).with_next(&next)
}

impl<'a> Backup<'a> {
    pub(super) fn new(client: &'a Client, file: &'a Path, target: &'a mut Sink) -> Self {
        let (decoder, key_writer, header) = Default::default();
        Self { client, file, target, decoder, key_writer, header, bytes: 0 }
    }

    /// Saves the response to `state`, and the keys of `caches`. Returns header, keys and size of
    /// the backup.
    pub(super) async fn save(
        mut self,
        state: Call,
        caches: &BTreeSet<String>,
    ) -> Result<(BackupHeader, Option<SavedKeys>, u64), Failure> {
        let bar = Bar::of_bytes("saving the cluster state", None);
        let mut download = self.client.download_parts(state).await?;
        while let Some(chunk) = download.next().await? {
            let mut chunk = chunk.to_vec();
            if !caches.is_empty() {
                KeyWriter::announce(&mut chunk, self.bytes);
            }
            self.write(&chunk)?;
            bar.advance(chunk.len());
        }
        if !caches.is_empty() {
            self.decoder.finish_state().map_err(|error| incomplete(&error))?;
            for cache in caches {
                let saved = self.save_cache(cache).await;
                saved.map_err(|failure| name_cache(failure, cache, caches.len() > 1))?;
            }
            self.write_keys(&KeyPart::Last)?;
        }
        self.decoder.finish().map_err(|error| incomplete(&error))?;
        Ok((self.header, self.decoder.saved_keys().cloned(), self.bytes))
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.decoder.push(bytes);
        while let Some(part) = self.decoder.next_part().map_err(|error| incomplete(&error))? {
            if let BackupPart::Header(header) = part {
                self.header = header;
            }
        }
        self.bytes += bytes.len() as u64;
        self.target.write(bytes).map_err(|error| write_error(self.file, &error))
    }

    fn write_keys(&mut self, part: &KeyPart) -> Result<(), Failure> {
        let record = self.key_writer.encode(part);
        self.write(&record)
    }

    /// Asks only for slots that are still missing, so a slot that moves meanwhile is saved once.
    async fn save_cache(&mut self, cache: &str) -> Result<(), Failure> {
        let mut missing: BTreeSet<u16> = (0..keyspace::SLOTS as u16).collect();
        let mut retries = Retries::default();
        while let Some(&first) = missing.first() {
            let last = (first..).take_while(|slot| missing.contains(slot)).last().unwrap_or(first);
            match self.save_section(cache, first, last).await {
                Ok(saved) => {
                    for slot in saved.into_iter().flat_map(|[first, last]| first..=last) {
                        missing.remove(&slot);
                    }
                    retries = Retries::default();
                }
                Err(failure) => retries.wait(failure).await?,
            }
        }
        Ok(())
    }

    /// Saves those slots of a range that belong to the owner of the first one, and returns them.
    async fn save_section(
        &mut self,
        cache: &str,
        first: u16,
        last: u16,
    ) -> Result<Vec<[u16; 2]>, Failure> {
        let all = owners::list(self.client).await?;
        let (_, store) = owners::find(&all, cache, first)?;
        let call = Call::get(&["v1", "cache", "stores", store, "export"])
            .with("node", Some(owners::node_of(store)))
            .with("snapshot", Some(u64::from_le_bytes(random()?)))
            .with("first_slot", Some(first))
            .with("last_slot", Some(last));
        let label = format!("saving keys of {store}, from slot {first} of {}", keyspace::SLOTS);
        let bar = Bar::of_bytes(&label, None);
        let mut part = 0_u64;
        loop {
            let CacheExport { slots, keys, commands, last, .. } =
                self.client.call(call.clone().with("part", Some(part))).await?;
            if part == 0 {
                self.write_keys(&KeyPart::Begin {
                    cache: cache.to_owned(),
                    slots: slots.clone(),
                    keys,
                })?;
            }
            bar.advance(commands.0.len());
            self.write_keys(&KeyPart::Commands(commands.0))?;
            if last {
                return self.write_keys(&KeyPart::End).map(|()| slots);
            }
            part += 1;
        }
    }
}

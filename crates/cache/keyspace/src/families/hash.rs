//! Hashes: fields with values. Each field can expire on its own.

mod arguments;
mod expiry;
mod extended;
mod number;
mod random;
mod read;
mod write;

use crate::{
    command::Handler,
    error::CommandError,
    key_map::KeyLocation,
    keyspace::Keyspace,
    observers::Class,
    value::{Collection, Fields, Hash},
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("hdel", write::hdel),
    ("hexists", read::hexists),
    ("hexpire", expiry::hexpire),
    ("hexpireat", expiry::hexpireat),
    ("hexpiretime", expiry::hexpiretime),
    ("hget", read::hget),
    ("hgetall", read::hgetall),
    ("hgetdel", extended::hgetdel),
    ("hgetex", extended::hgetex),
    ("hincrby", number::hincrby),
    ("hincrbyfloat", number::hincrbyfloat),
    ("hkeys", read::hkeys),
    ("hlen", read::hlen),
    ("hmget", read::hmget),
    ("hmset", write::hmset),
    ("hpersist", expiry::hpersist),
    ("hpexpire", expiry::hpexpire),
    ("hpexpireat", expiry::hpexpireat),
    ("hpexpiretime", expiry::hpexpiretime),
    ("hpttl", expiry::hpttl),
    ("hrandfield", random::hrandfield),
    ("hscan", read::hscan),
    ("hset", write::hset),
    ("hsetex", extended::hsetex),
    ("hsetnx", write::hsetnx),
    ("hstrlen", read::hstrlen),
    ("httl", expiry::httl),
    ("hvals", read::hvals),
];

impl Keyspace {
    /// Returns the fields of a key for reading.
    fn fields(&mut self, at: KeyLocation, key: &[u8]) -> Result<Fields<'_>, CommandError> {
        let (hasher, now) = (self.keys.hasher(), self.now.unix_ms);
        Ok(Fields { hash: self.collection::<Hash>(at, key)?, hasher, now })
    }

    /// Removes the expired fields among `names`, and logs their removal as `HDEL`. Call it before a
    /// command changes these fields. A replica then gets the same result, even if its clock
    /// differs.
    fn expire_named_fields<'a>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        names: impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), CommandError> {
        let fields = self.fields(at, key)?;
        if fields.hash.is_none_or(|hash| hash.earliest_expiry() > fields.now) {
            return Ok(());
        }
        let is_expired = |name: &&[u8]| {
            let field = fields.hash.and_then(|hash| hash.get(&fields.hasher, name));
            field.is_some_and(|field| !fields.is_live(&field))
        };
        let expired: Vec<&[u8]> = names.filter(is_expired).collect();
        let hasher = self.keys.hasher();
        self.update::<Hash, _>(at, key, |hash| {
            expired.iter().for_each(|name| {
                hash.remove(&hasher, name);
            });
        })?;
        self.report_expired_fields(at, key, &expired);
        Ok(())
    }

    /// Removes expired fields from a hash, up to a limit per call. Returns how many were removed.
    pub(crate) fn expire_fields(&mut self, at: KeyLocation, key: &[u8]) -> usize {
        let (hasher, now) = (self.keys.hasher(), self.now.unix_ms);
        let swept = self.keys.change(at, key, |value| {
            let hash = Hash::from_value_mut(value)?;
            Some((hash.remove_expired(&hasher, now), hash.len()))
        });
        let Some((expired, len)) = swept.flatten() else { return 0 };
        if len == 0 {
            self.remove(at, key);
        }
        let expired: Vec<&[u8]> = expired.iter().map(|name| &**name).collect();
        self.report_expired_fields(at, key, &expired);
        expired.len()
    }

    fn report_expired_fields(&mut self, at: KeyLocation, key: &[u8], names: &[&[u8]]) {
        if names.is_empty() {
            return;
        }
        self.effects.record_unasked(key, [b"HDEL", key].into_iter().chain(names.iter().copied()));
        self.expired_fields += names.len() as u64;
        self.notify(key, Class::Hash, "hexpired");
        if self.keys.find(at, key).is_none() {
            self.notify(key, Class::Generic, "del");
        }
    }
}

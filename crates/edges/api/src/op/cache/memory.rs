//! GET /v1/cache/memory: the largest keys and prefixes in one part of a walk through all keys.

use super::{
    client_rights, no_answer, own_keys,
    text::beginning,
    walk::{KEYS_MAX, Progress, Query, Span, Walk},
};
use crate::{
    operation::{Api, Context, HttpRequest, Next, Plan, Step},
    problem::Problem,
};
use api_types::{CacheMemory, KeyPrefix, LargeKey, key_text, text_bytes};
use bytes::Bytes;
use edge::{MemoryUsage, Then, ask};

/// Maximum length of the requested prefix in bytes. Each listed prefix repeats it.
const PREFIX_BYTES_MAX: usize = 1024;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let prefix = text_bytes(&request.params.take("prefix").unwrap_or_default());
    if prefix.len() > PREFIX_BYTES_MAX {
        let why = format!("it is longer than {PREFIX_BYTES_MAX} bytes");
        return Err(Problem::invalid("parameter `prefix` is not accepted", why, "shorten it"));
    }
    let walk = Walk::take(request, KEYS_MAX)?;
    Ok(Plan::new(own_keys(), |cx| walk.run(cx, Memory { prefix: prefix.into() })))
}

struct Memory {
    prefix: Bytes,
}

impl Query for Memory {
    type Part = CacheMemory;

    const PATH: &'static str = "/v1/cache/memory";

    fn params(&self) -> Vec<(&'static str, String)> {
        vec![("prefix", key_text(&self.prefix))]
    }

    fn ask(
        self,
        cx: &Context<'_>,
        Span { store, cursor, limit }: Span,
        then: impl Then<Api, (CacheMemory, Option<u64>)>,
    ) -> Next {
        let (prefix, rights) = (self.prefix, client_rights(cx)?);
        Step::ask(ask::cache::Memory { store, prefix, cursor, limit, rights }, |cx, mut replies| {
            let usage = replies.pop().flatten().ok_or_else(no_answer)?;
            then(cx, (describe(&usage), usage.next))
        })
    }

    fn next(part: &CacheMemory) -> Option<(&str, u64)> {
        part.next_store.as_deref().zip(part.next.as_ref()?.parse().ok())
    }

    fn complete(part: CacheMemory, Progress { is_first, next, missing }: Progress) -> CacheMemory {
        let complete = is_first && next.is_none() && missing.is_empty();
        let (next_store, next) = next.unzip();
        CacheMemory { complete, next: next.map(|it| it.to_string()), next_store, missing, ..part }
    }
}

fn describe(usage: &MemoryUsage) -> CacheMemory {
    let largest = usage.largest.iter().map(|key| LargeKey {
        key: beginning(&key.name, key_text),
        db: key.database.index(),
        kind: key.kind.to_owned(),
        bytes: key.bytes,
        length: key.len,
    });
    let prefixes = usage.prefixes.iter().map(|it| KeyPrefix {
        prefix: key_text(&it.prefix),
        db: it.database.index(),
        keys: it.keys,
        bytes: it.bytes,
    });
    CacheMemory {
        keys: usage.keys,
        bytes: usage.bytes,
        largest: largest.collect(),
        prefixes: prefixes.collect(),
        ..CacheMemory::default()
    }
}

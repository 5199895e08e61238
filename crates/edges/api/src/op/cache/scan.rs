//! GET /v1/cache/keys: lists the keys of a database in pages.

use super::{
    client_rights, no_answer, own_keys,
    text::{beginning, check_database, take_database},
    walk::{Progress, Query, Span, Walk},
};
use crate::{
    operation::{Api, Context, HttpRequest, Next, Plan, Step},
    params::Params,
    problem::Problem,
};
use api_types::{CacheKeyDetails, CacheKeys, Time, key_text, text_bytes, value_text};
use bytes::Bytes;
use edge::{Database, ListedKey, Then, ask};

/// Maximum length of a pattern in bytes, because matching a long pattern is slow.
const PATTERN_BYTES_MAX: usize = 1024;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let pattern = take_pattern(&mut request.params)?.into();
    let database = take_database(&mut request.params)?.unwrap_or_default();
    let walk = Walk::take(request, 1000)?;
    Ok(Plan::new(own_keys(), move |cx| {
        check_database(cx, database)?;
        walk.run(cx, Scan { database, pattern })
    }))
}

fn take_pattern(params: &mut Params) -> Result<Vec<u8>, Problem> {
    let (name, pattern) = match (params.take("pattern"), params.take("contains")) {
        (pattern, None) => ("pattern", text_bytes(pattern.as_deref().unwrap_or("*"))),
        (None, Some(text)) => ("contains", containing(&text_bytes(&text))),
        (Some(_), Some(_)) => {
            let why = "`pattern` and `contains` exclude each other";
            return Err(Problem::invalid("no keys were listed", why, "send one of them"));
        }
    };
    if pattern.len() > PATTERN_BYTES_MAX {
        let why = format!("it is longer than {PATTERN_BYTES_MAX} bytes");
        let what = format!("parameter `{name}` is not accepted");
        return Err(Problem::invalid(what, why, "shorten it"));
    }
    Ok(pattern)
}

/// The pattern of the keys that contain these bytes.
fn containing(bytes: &[u8]) -> Vec<u8> {
    let mut pattern = vec![b'*'];
    for &byte in bytes {
        pattern.extend(b"*?[\\".contains(&byte).then_some(b'\\'));
        pattern.push(byte);
    }
    pattern.push(b'*');
    pattern
}

struct Scan {
    database: Database,
    pattern: Bytes,
}

impl Query for Scan {
    type Part = CacheKeys;

    const PATH: &'static str = "/v1/cache/keys";

    fn params(&self) -> Vec<(&'static str, String)> {
        // A node of 0.4.0 can list database 0, but rejects the parameter.
        let database = Some(self.database).filter(|it| *it != Database::FIRST);
        let database = database.map(|it| ("db", it.to_string()));
        database.into_iter().chain([("pattern", value_text(&self.pattern))]).collect()
    }

    fn ask(
        self,
        cx: &Context<'_>,
        Span { store, cursor, limit }: Span,
        then: impl Then<Api, (CacheKeys, Option<u64>)>,
    ) -> Next {
        let (Self { database, pattern }, rights) = (self, client_rights(cx)?);
        let request = ask::cache::Keys { store, database, pattern, cursor, limit, rights };
        Step::ask(request, |cx, mut replies| {
            let found = replies.pop().flatten().ok_or_else(no_answer)?;
            let (keys, next) = found.ok_or_else(slow_pattern)?;
            let (keys, details) = keys.into_iter().map(split).unzip();
            then(cx, (CacheKeys { keys, details, ..CacheKeys::default() }, next))
        })
    }

    fn next(part: &CacheKeys) -> Option<(&str, u64)> {
        part.next_store.as_deref().zip(part.next)
    }

    fn complete(part: CacheKeys, Progress { next, missing, .. }: Progress) -> CacheKeys {
        let (next_store, next) = next.unzip();
        CacheKeys { next, next_store, missing, ..part }
    }
}

fn split(ListedKey { name, kind, bytes, expiry }: ListedKey) -> (String, CacheKeyDetails) {
    let details = CacheKeyDetails {
        kind: kind.to_owned(),
        bytes,
        ttl_ms: expiry.map(|expiry| expiry.ttl_ms),
        expires_at: expiry.map(|expiry| Time { unix_ms: expiry.unix_ms }),
        cut: name.rest.is_some(),
    };
    (beginning(&name, key_text), details)
}

fn slow_pattern() -> Problem {
    Problem::invalid(
        "parameter `pattern` is not accepted",
        "it takes too long to match",
        "use a shorter part after each *",
    )
}

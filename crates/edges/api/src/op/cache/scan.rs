//! GET /v1/cache/keys: lists keys in pages, one primary store after the other.

use super::{
    NodeResponses, StoreReplies, all_keys, no_answer, read_at, single_owner, status, store_name,
    stores,
};
use crate::{
    all_nodes,
    operation::{Context, HttpRequest, Next, Plan, Step, json, relay},
    problem::Problem,
};
use api_types::{CacheKeyDetails, CacheKeys, CacheStatus};
use edge::{ListedKey, NodeResponse, ask};

/// Largest number of keys that one request examines.
const KEYS_MAX: usize = 10_000;
/// Maximum length of a pattern in bytes, because matching a long pattern is slow.
const PATTERN_BYTES_MAX: usize = 1024;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let pattern = params.take("pattern").unwrap_or_else(|| "*".to_owned());
    if pattern.len() > PATTERN_BYTES_MAX {
        let why = format!("it is longer than {PATTERN_BYTES_MAX} bytes");
        return Err(Problem::invalid("parameter `pattern` is not accepted", why, "shorten it"));
    }
    let scan = Scan {
        pattern,
        store: params.take("store"),
        cursor: params.take_as("cursor", "the `next` of an earlier response")?.unwrap_or(0),
        limit: params.limit(1000, KEYS_MAX)?,
        node_only: request.node_only,
    };
    Ok(Plan::new(all_keys(), |cx| scan.run(cx)))
}

#[derive(Debug)]
struct Scan {
    pattern: String,
    /// Name of the store to scan. `None` starts with the first store.
    store: Option<String>,
    cursor: u64,
    limit: usize,
    node_only: bool,
}

/// Position of the scan: the store whose keys this page lists.
#[derive(Debug)]
struct Position {
    store: String,
    next_store: Option<String>,
    missing: Vec<String>,
}

impl Position {
    /// `next` is the cursor of the next page in the same store, or `None` if that store is
    /// finished.
    fn respond(self, keys: Vec<String>, details: Vec<CacheKeyDetails>, next: Option<u64>) -> Next {
        let Self { store, next_store, missing } = self;
        let next_store = if next.is_some() { Some(store) } else { next_store };
        let next = next_store.is_some().then(|| next.unwrap_or(0));
        json(&CacheKeys { keys, details, next, next_store, missing })
    }

    fn of_own_store(self, request: ask::cache::Keys) -> Next {
        Step::ask(request, |_, mut replies| {
            match replies.pop().flatten().ok_or_else(no_answer)? {
                Some((keys, next)) => {
                    let (keys, details) = keys.into_iter().map(split).unzip();
                    self.respond(keys, details, next)
                }
                None => Err(Problem::invalid(
                    "parameter `pattern` is not accepted",
                    "it takes too long to match",
                    "use a shorter part after each *",
                )),
            }
        })
    }

    fn of_other_node(self, response: NodeResponse) -> Next {
        let Ok(part) = serde_json::from_slice::<CacheKeys>(response.body.as_bytes()) else {
            return relay(response);
        };
        // At the end of a store, the other node returns a cursor into its own next store. That
        // cursor is ignored, because this node chooses the next store.
        let is_same = part.next_store.as_ref() == Some(&self.store);
        self.respond(part.keys, part.details, part.next.filter(|_| is_same))
    }
}

fn split(ListedKey { name, kind, bytes, ttl_ms }: ListedKey) -> (String, CacheKeyDetails) {
    (name, CacheKeyDetails { kind: kind.to_owned(), bytes, ttl_ms })
}

impl Scan {
    fn run(self, cx: &Context<'_>) -> Next {
        if self.node_only {
            return Step::ask(ask::cache::Status {}, |cx, replies| {
                self.list_primaries(cx, status::of_node(cx, StoreReplies::new(cx, replies)?))
            });
        }
        if let Some(node) = single_owner(cx) {
            return self.list(cx, &[store_name(&cx.names().of(node), 1)], Vec::new());
        }
        all_nodes::read(cx, status::PATH.into(), |cx, responses| {
            status::of_cluster(cx, NodeResponses::new(cx, responses)?)
                .map_or_else(relay, |status| self.list_primaries(cx, status))
        })
    }

    fn list_primaries(self, cx: &Context<'_>, status: CacheStatus) -> Next {
        let (mut names, mut missing) = (Vec::new(), status.silent);
        for store in status.stores.into_iter().filter(stores::has_own_keys) {
            if store.node.is_some() {
                names.push(store.name);
            } else if !store.slots.is_empty() {
                missing.push(store.name);
            }
        }
        if names.is_empty() && self.store.is_none() {
            let keys = CacheKeys {
                keys: Vec::new(),
                details: Vec::new(),
                next: None,
                next_store: None,
                missing,
            };
            return json(&keys);
        }
        self.list(cx, &names, missing)
    }

    /// Requests a page of keys from the store that the client has named, or else from the first
    /// store in `names`.
    fn list(self, cx: &Context<'_>, names: &[String], missing: Vec<String>) -> Next {
        if self.store.is_none() && self.cursor > 0 && names.len() > 1 {
            let (why, next) =
                ("each store has its own cursors", "also send `next_store` as `store`");
            return Err(Problem::invalid("parameter `store` is missing", why, next));
        }
        let is_chosen = |name: &String| self.store.as_ref().is_none_or(|store| store == name);
        let mut rest = names.iter().skip_while(|name| !is_chosen(name));
        let store = rest.next().ok_or_else(|| self.unknown_store())?;
        let (node, number) = store.split_once('/').ok_or_else(|| self.unknown_store())?;
        let number = number.parse().map_err(|_| self.unknown_store())?;
        let position = Position { store: store.clone(), next_store: rest.next().cloned(), missing };
        let (pattern, cursor, limit) = (self.pattern.as_str(), self.cursor, self.limit);
        if node == cx.node_name() {
            let pattern = pattern.into();
            return position.of_own_store(ask::cache::Keys {
                store: number,
                pattern,
                cursor,
                limit,
            });
        }
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs([("store", store.as_str()), ("pattern", pattern)])
            .finish();
        let uri = format!("/v1/cache/keys?{query}&cursor={cursor}&limit={limit}");
        let node = crate::names::member(node, cx.views).map_err(|_| self.unknown_store())?;
        read_at(cx, node, uri.into(), |_, response| position.of_other_node(response))
    }

    fn unknown_store(&self) -> Problem {
        let store = self.store.as_deref().unwrap_or("the first store");
        Problem::conflict(
            "no keys were listed",
            format!("{store} is not a primary any more, or did not answer"),
            "begin again without `store` and `cursor`",
        )
    }
}

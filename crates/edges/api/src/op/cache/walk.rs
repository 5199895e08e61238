//! Walks through the keys of a cache in parts, one primary store after the other.

use super::{
    NodeResponses, StoreReplies, is_auto, pass_on, read_at, single_owner, status, store_name,
    stores, text::QUOTED,
};
use crate::{
    all_nodes,
    operation::{Api, Context, HttpRequest, Next, Step, json, relay},
    params::Params,
    problem::Problem,
};
use api_types::{CacheStatus, CacheStore, is_quoted};
use edge::{Then, ask};
use serde::{Serialize, de::DeserializeOwned};

/// Largest number of keys that one request examines.
pub(super) const KEYS_MAX: usize = 10_000;

/// What a walk reads from each store.
pub(super) trait Query: Send + 'static {
    /// The response.
    type Part: Default + Serialize + DeserializeOwned;

    const PATH: &'static str;

    /// The parameters with which another node repeats this query.
    fn params(&self) -> Vec<(&'static str, String)>;

    /// Reads a part from a store of this node. `then` also receives the store's next cursor.
    fn ask(
        self,
        cx: &Context<'_>,
        span: Span,
        then: impl Then<Api, (Self::Part, Option<u64>)>,
    ) -> Next;

    /// The store and the cursor at which a response continues.
    fn next(part: &Self::Part) -> Option<(&str, u64)>;

    fn complete(part: Self::Part, progress: Progress) -> Self::Part;
}

/// Consecutive keys of a store.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    /// Number of the store on its node.
    pub(super) store: usize,
    pub(super) cursor: u64,
    /// Number of keys to examine.
    pub(super) limit: usize,
}

/// The place of a part in the whole walk.
pub(super) struct Progress {
    pub(super) is_first: bool,
    /// Store and cursor of the next part.
    pub(super) next: Option<(String, u64)>,
    /// Nodes and stores that the walk cannot visit.
    pub(super) missing: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Walk {
    /// Name of the store to scan. `None` starts with the first store.
    store: Option<String>,
    cursor: u64,
    limit: usize,
    node_only: bool,
}

impl Walk {
    pub(super) fn take(request: &mut HttpRequest, default_limit: usize) -> Result<Self, Problem> {
        let params = &mut request.params;
        Ok(Self {
            store: params.take("store"),
            cursor: params.take_as("cursor", "the `next` of an earlier response")?.unwrap_or(0),
            limit: params.limit(default_limit, KEYS_MAX)?,
            node_only: request.node_only,
        })
    }

    pub(super) fn run(self, cx: &Context<'_>, query: impl Query) -> Next {
        if self.node_only {
            return Step::ask(ask::cache::Status {}, |cx, replies| {
                let status = status::of_node(cx, StoreReplies::new(cx, replies)?);
                self.visit_primaries(cx, query, status)
            });
        }
        if let Some(node) = single_owner(cx) {
            return self.visit(cx, query, &[store_name(&cx.names().of(node), 1)], Vec::new());
        }
        all_nodes::read(cx, status::uri(cx), |cx, responses| {
            status::of_cluster(cx, NodeResponses::new(cx, responses)?)
                .map_or_else(relay, |status| self.visit_primaries(cx, query, status))
        })
    }

    fn visit_primaries<Q: Query>(self, cx: &Context<'_>, query: Q, status: CacheStatus) -> Next {
        // A silent replica or spare has no keys of its own.
        let is_complete = is_auto(cx) && leased_slots(&status) == usize::from(stores::SLOTS);
        let mut missing = if is_complete { Vec::new() } else { status.silent };
        let mut names = Vec::new();
        for store in status.stores.into_iter().filter(stores::has_own_keys) {
            if store.node.is_some() {
                names.push(store.name);
            } else if !store.slots.is_empty() {
                missing.push(store.name);
            }
        }
        if names.is_empty() && self.store.is_none() {
            let progress = Progress { is_first: true, next: None, missing };
            return json(&Q::complete(Q::Part::default(), progress));
        }
        self.visit(cx, query, &names, missing)
    }

    /// Requests a part from the store that the client has named, or else from the first store in
    /// `names`.
    fn visit<Q: Query>(
        self,
        cx: &Context<'_>,
        query: Q,
        names: &[String],
        missing: Vec<String>,
    ) -> Next {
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
        let is_first = self.cursor == 0 && names.first() == Some(store);
        let (current, following) = (store.clone(), rest.next().cloned());
        let respond = move |part, cursor: Option<u64>| {
            let next = cursor.map(|it| (current, it)).or(following.map(|store| (store, 0)));
            json(&Q::complete(part, Progress { is_first, next, missing }))
        };
        if node == cx.node_name() {
            let span = Span { store: number, cursor: self.cursor, limit: self.limit };
            return query.ask(cx, span, |_, (part, cursor)| respond(part, cursor));
        }
        let node = crate::names::member(node, cx.views).map_err(|_| self.unknown_store())?;
        let store = store.clone();
        read_at(cx, node, self.uri(&query, &store).into(), move |cx, response| {
            let Ok(part) = serde_json::from_slice(response.body.as_bytes()) else {
                return pass_on(cx, node, response);
            };
            // At the end of a store, the other node returns a cursor into its own next store. That
            // cursor is ignored, because this node chooses the next store.
            let cursor = Q::next(&part).filter(|(next, _)| *next == store).map(|next| next.1);
            respond(part, cursor)
        })
    }

    /// The request for the node of a store.
    fn uri<Q: Query>(&self, query: &Q, store: &str) -> String {
        let mut params = Params::default();
        params.set("store", store);
        params.set("cursor", &self.cursor.to_string());
        params.set("limit", &self.limit.to_string());
        for (name, value) in query.params() {
            params.set(name, &value);
            if is_quoted(&value) {
                params.set(QUOTED, "true");
            }
        }
        params.with_path(Q::PATH)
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

/// Number of the slots whose primaries have answered, and have not been replaced.
fn leased_slots(status: &CacheStatus) -> usize {
    let has_lease = |store: &&CacheStore| {
        store.numbers.as_ref().and_then(|it| it.lease_ms).is_some_and(|lease_ms| lease_ms > 0)
    };
    status.stores.iter().filter(has_lease).map(CacheStore::slots_len).sum()
}

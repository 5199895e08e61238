//! Decides which cache a request under /v1/cache is about. The session calls this before the
//! route's parser, and passes the result on as [`Context::cache`].

use super::list::{Cache, DEFAULT_NAME};
use crate::{
    operation::{Context, HttpRequest, Plan},
    params::Params,
    problem::Problem,
};
use base::NodeId;
use edge::{Right, Views};
use std::sync::Arc;

/// The first protocol whose nodes all accept the parameter `cache`.
const CHOICE_PROTOCOL: u16 = 7;

/// What a route is about if the request names no cache.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    /// All caches, or the one that its shard or node belongs to.
    Any,
    /// The stores of this node.
    OwnStores,
    /// The default cache.
    Default,
}

/// `None` for a route outside of /v1/cache.
fn subject(path: &str) -> Option<Subject> {
    let mut segments = path.split('/').skip(2);
    (segments.next() == Some("cache")).then(|| match segments.next() {
        Some("shards" | "moves" | "drains" | "plan" | "switches" | "owners") => Subject::Any,
        Some("stores") => Subject::OwnStores,
        _ => Subject::Default,
    })
}

/// Takes the parameter `cache`, and returns the chosen cache. `None` if the request is about no
/// single cache, or if there is none. `me` is this node.
///
/// Afterwards, the request's URI is the one to forward to other nodes.
pub(crate) fn choose(
    route: &str,
    request: &mut HttpRequest,
    views: &dyn Views,
    me: NodeId,
) -> Result<Option<Cache>, Problem> {
    let Some(subject) = subject(route) else { return Ok(None) };
    let is_local = subject == Subject::OwnStores || request.node_only && subject != Subject::Any;
    let all = Cache::all(views);
    let own = all.iter().find(|cache| cache.nodes.contains(&me)).filter(|_| is_local);
    let chosen = match request.params.take("cache") {
        Some(name) => {
            let named = all.iter().find(|cache| *cache.name == name);
            Some(named.ok_or_else(|| unknown(&name, &all, "correct `--cache` (`cache=`)"))?)
        }
        None if subject == Subject::Any || all.is_empty() => None,
        None => {
            let default = own.or_else(|| all.iter().find(|cache| cache.is_default()));
            if default.is_none() && !is_local {
                return Err(ambiguous(&all));
            }
            default
        }
    };
    if let Some(cache) = chosen.filter(|_| own.is_some()) {
        cache.check_node(views, me)?;
    }
    let mut forwarded = request.params.clone();
    if let Some(name) = chosen.and_then(|cache| cache.forwarded_name(views)) {
        forwarded.set("cache", name);
    }
    request.uri = forwarded.with_path(request.uri.path()).parse().map_err(|_| {
        Problem::invalid("the request is too long", "its URI exceeds 64 KiB", "use a Redis client")
    })?;
    request.params.take(super::text::QUOTED);
    Ok(chosen.cloned())
}

/// Marks a request under /v1/cache if one of its keys is quoted: see [`super::text::QUOTED`].
pub(crate) fn mark_quoted(route: &str, segments: &[String], params: &mut Params) {
    let is_quoted = |text: &String| api_types::is_quoted(text);
    if subject(route).is_some() && segments.iter().chain(params.values()).any(is_quoted) {
        params.set(super::text::QUOTED, "true");
    }
}

/// Makes a plan that uses keys require the permission for the chosen cache.
pub(crate) fn bind(plan: &mut Plan, cache: Option<&Cache>) {
    if let Right::Cache(right) = &mut plan.requirement.right {
        right.cache = cache.map_or(DEFAULT_NAME.into(), |cache| Arc::clone(&cache.name));
    }
}

impl Cache {
    /// The parameter `cache` for other nodes, if they need and accept it. With it, the nodes of
    /// other caches answer at once, so that a blocked store there delays nothing. Without it, the
    /// asking node still ignores their responses.
    pub(super) fn forwarded_name(&self, views: &dyn Views) -> Option<&str> {
        let is_accepted = views.cluster().is_some_and(|view| view.protocol >= CHOICE_PROTOCOL);
        (!self.is_alone && is_accepted).then_some(&self.name)
    }

    /// Fails unless the stores of a node belong to this cache.
    pub(super) fn check_node(&self, views: &dyn Views, node: NodeId) -> Result<(), Problem> {
        if self.includes(node) {
            return Ok(());
        }
        let names = crate::names::of_nodes(views);
        Err(Problem::conflict(
            format!("{} runs no store of the cache {}", names.of(node), self.name),
            format!("its nodes are {}", api_types::sorted(names.of_all(&self.nodes)).join(", ")),
            "use one of these nodes, or name another cache; `trine cache list` shows them",
        ))
    }
}

impl<'a> Context<'a> {
    /// The same context for another cache.
    pub(crate) fn with_cache(&self, cache: Option<&'a Cache>) -> Self {
        Self { cache, ..self.clone() }
    }
}

fn names(all: &[Cache]) -> String {
    if all.is_empty() {
        return "no node runs a cache".to_owned();
    }
    let names: Vec<&str> = all.iter().map(|cache| &*cache.name).collect();
    format!("the cluster has these caches: {}", names.join(", "))
}

pub(super) fn unknown(name: &str, all: &[Cache], next: &'static str) -> Problem {
    let what = format!("there is no cache `{name:.80}`");
    Problem::new(404, "unknown-cache", what, names(all), next)
}

fn ambiguous(all: &[Cache]) -> Problem {
    let next = "choose one with `--cache NAME` (`cache=NAME`)";
    Problem::new(400, "ambiguous-cache", "the request names no cache", names(all), next)
}

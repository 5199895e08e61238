//! Finds the configs or services that a missing name may have meant.
//!
//! The search uses the ordinary list routes, so it reveals only names that the user may list.

use crate::{
    client::{Call, Client},
    options::ScopeOptions,
    output,
    problem::{Exit, Failure},
};
use api_types::{List, Namespace};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

const PAGE_ITEMS: usize = 1_000;
/// Maximum number of items that are read from one list.
const ITEMS_MAX: usize = 10_000;
/// Maximum number of other namespaces to search. Each costs a request.
const NAMESPACES_MAX: usize = 50;
const SUGGESTIONS_MAX: usize = 5;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Name {
    namespace: String,
    group: String,
    #[serde(alias = "data_id")]
    name: String,
}

/// Returns similar names in the same namespace, and equal names in others, the closest first.
/// `kind` is `configs` or `services`.
pub(super) async fn find(
    client: &Client,
    kind: &str,
    name: &str,
    scope: &ScopeOptions,
) -> Vec<Name> {
    // The explanation is valid without suggestions.
    search(client, kind, name, scope).await.unwrap_or_else(|failure| {
        output::message(&format!("note: similar names are unknown: {}", failure.why()));
        Vec::new()
    })
}

async fn search(
    client: &Client,
    kind: &str,
    name: &str,
    scope: &ScopeOptions,
) -> Result<Vec<Name>, Failure> {
    let own = scope.namespace.namespace.as_str();
    let names_in = |namespace: &str| Call::get(&["v1", kind]).with("namespace", Some(namespace));
    let mut found: Vec<Name> = list(client, names_in(own)).await?;
    if found.is_empty() {
        // The user may be allowed to list only this group.
        found = list(client, names_in(own).with("group", Some(&scope.group))).await?;
    }
    found.retain(|it| is_similar(name, &it.name) && (it.name != name || it.group != scope.group));
    let namespaces: Vec<Namespace> = list(client, Call::get(&["v1", "namespaces"])).await?;
    for other in namespaces.iter().filter(|other| &*other.id != own).take(NAMESPACES_MAX) {
        let names: Vec<Name> =
            list(client, names_in(&other.id).with("contains", Some(name))).await?;
        found.extend(names.into_iter().filter(|it| it.name == name));
    }
    found.sort_by_cached_key(|it| strsim::osa_distance(name, &it.name));
    found.truncate(SUGGESTIONS_MAX);
    Ok(found)
}

/// Reads a list. It is empty if the user may not read it.
async fn list<T: DeserializeOwned>(client: &Client, call: Call) -> Result<Vec<T>, Failure> {
    let mut items = Vec::new();
    for offset in (0..ITEMS_MAX).step_by(PAGE_ITEMS) {
        let call = call.clone().with("offset", Some(offset)).with("limit", Some(PAGE_ITEMS));
        let page: List<T> = match client.call(call).await {
            Err(failure) if failure.exit == Exit::Denied => break,
            result => result?,
        };
        items.extend(page.items);
        if items.len() >= page.count {
            break;
        }
    }
    Ok(items)
}

/// Whether two names differ only in case, file extension, or by a typing error.
fn is_similar(wanted: &str, other: &str) -> bool {
    let wanted = stem(wanted);
    let errors_max = (wanted.chars().count() / 3).min(2);
    strsim::osa_distance(&wanted, &stem(other)) <= errors_max
}

/// The name in lowercase, without the extension of a config type.
fn stem(name: &str) -> String {
    let name = name.to_lowercase();
    match name.rsplit_once('.') {
        Some((stem, _)) if config::type_by_ending(&name).is_some() => stem.to_owned(),
        Some(_) | None => name,
    }
}

/// A sentence with the suggestions, if there are any.
pub(super) fn sentence(names: &[Name]) -> Option<String> {
    let show = |Name { namespace, group, name }: &Name| format!("{namespace}/{group}/{name}");
    let names: Vec<_> = names.iter().map(show).collect();
    (!names.is_empty()).then(|| format!("Similar names: {}.", names.join(", ")))
}

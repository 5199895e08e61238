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
use edge::shell_word;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

const PAGE_ITEMS: usize = 1_000;
/// Maximum number of items that are read from one list.
const ITEMS_MAX: usize = 10_000;
/// Maximum number of other namespaces to search. Each costs a request.
const NAMESPACES_MAX: usize = 50;
const SUGGESTIONS_MAX: usize = 5;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Name {
    namespace: String,
    group: String,
    #[serde(alias = "data_id")]
    name: String,
}

/// The service or config that a command names.
pub(crate) struct Wanted {
    kind: &'static str,
    name: String,
    scope: ScopeOptions,
}

impl Wanted {
    pub(crate) fn service(name: &str, scope: &ScopeOptions) -> Self {
        Self { kind: "services", name: name.to_owned(), scope: scope.clone() }
    }

    pub(crate) fn config(data_id: &str, scope: &ScopeOptions) -> Self {
        Self { kind: "configs", name: data_id.to_owned(), scope: scope.clone() }
    }

    /// The arguments that would select similar names, the closest first.
    fn alternatives(&self, mut names: Vec<Name>) -> Vec<String> {
        let is_in_group = |it: &Name| it.group == self.scope.group;
        if names.iter().any(|it| it.name == self.name && is_in_group(it)) {
            // Something else is missing, such as an instance or a revision.
            return Vec::new();
        }
        names.retain(|it| is_similar(&self.name, &it.name));
        names.sort_by_cached_key(|it| strsim::osa_distance(&self.name, &it.name));
        let arguments = |it: &Name| {
            let name = shell_word(&it.name);
            if is_in_group(it) {
                format!("`{name}`")
            } else {
                format!("`{name} --group {}`", shell_word(&it.group))
            }
        };
        names.iter().take(SUGGESTIONS_MAX).map(arguments).collect()
    }
}

/// Adds similar names to the error of a command that did not find what it `wanted`.
///
/// Scripts often test whether a name exists, so this searches only one namespace.
pub(crate) async fn suggest(
    client: &Client,
    wanted: Option<Wanted>,
    result: Result<(), Failure>,
) -> Result<(), Failure> {
    let (failure, wanted) = match (result, wanted) {
        (Err(failure), Some(wanted)) if failure.exit == Exit::NotFound => (failure, wanted),
        (result, _) => return result,
    };
    // A failed search must not replace the error of the command.
    let names = names_in_namespace(client, wanted.kind, &wanted.scope).await.unwrap_or_default();
    let alternatives = wanted.alternatives(names);
    if alternatives.is_empty() {
        return Err(failure);
    }
    let next = format!("did you mean {}?\n{}", alternatives.join(" or "), failure.advice());
    Err(failure.with_next(&next))
}

/// Returns similar names in the same namespace, and equal names in others, the closest first.
/// `kind` is `configs` or `services`.
pub(crate) async fn find(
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
    let mut found = names_in_namespace(client, kind, scope).await?;
    found.retain(|it| is_similar(name, &it.name) && (it.name != name || it.group != scope.group));
    let namespaces: Vec<Namespace> = list(client, Call::get(&["v1", "namespaces"])).await?;
    for other in namespaces.iter().filter(|other| &*other.id != own).take(NAMESPACES_MAX) {
        let names: Vec<Name> =
            list(client, list_call(kind, &other.id).with("contains", Some(name))).await?;
        found.extend(names.into_iter().filter(|it| it.name == name));
    }
    found.sort_by_cached_key(|it| strsim::osa_distance(name, &it.name));
    found.truncate(SUGGESTIONS_MAX);
    Ok(found)
}

async fn names_in_namespace(
    client: &Client,
    kind: &str,
    scope: &ScopeOptions,
) -> Result<Vec<Name>, Failure> {
    let call = list_call(kind, &scope.namespace.namespace);
    let names = list(client, call.clone()).await?;
    if !names.is_empty() {
        return Ok(names);
    }
    // The user may be allowed to list only this group.
    list(client, call.with("group", Some(&scope.group))).await
}

fn list_call(kind: &str, namespace: &str) -> Call {
    Call::get(&["v1", kind]).with("namespace", Some(namespace))
}

/// Reads a list. It is empty if the user may not read it.
pub(crate) async fn list<T: DeserializeOwned>(
    client: &Client,
    call: Call,
) -> Result<Vec<T>, Failure> {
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
pub(crate) fn is_similar(wanted: &str, other: &str) -> bool {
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
pub(crate) fn sentence(names: &[Name]) -> Option<String> {
    let show = |Name { namespace, group, name }: &Name| format!("{namespace}/{group}/{name}");
    let names: Vec<_> = names.iter().map(show).collect();
    (!names.is_empty()).then(|| format!("Similar names: {}.", names.join(", ")))
}

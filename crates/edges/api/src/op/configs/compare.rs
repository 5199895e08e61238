//! GET /v1/config-comparison: lists the configs that are missing or differ between two namespaces.

use super::validation::content_type;
use crate::{
    content_diff::compare_contents,
    filter::Filter,
    names,
    op::{config_resource, no_namespace},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, PUBLIC_NAMESPACE, Principal};
use api_types::{ConfigDifference, ExistsIn, List, NamespaceComparison};
use base::Consistency;
use config::{ConfigKey, Entry};
use edge::{Compute, ContentDiff, ContentPair, Right, Views};
use std::{collections::BTreeMap, sync::Arc};

/// The two namespaces of a comparison or a promotion.
#[derive(Debug)]
pub(super) struct Namespaces {
    pub(super) source: Arc<str>,
    pub(super) target: Arc<str>,
}

impl Namespaces {
    pub(super) fn parse(from: &str, to: &str) -> Result<Self, Problem> {
        let source = names::namespace(from)?;
        let target = names::namespace(to)?;
        if source == target {
            let what = format!("`from` and `to` are both `{source}`");
            return Err(Problem::invalid(
                what,
                "they must be different namespaces",
                "correct one of them",
            ));
        }
        Ok(Self { source, target })
    }

    /// A misspelt namespace would look as if all its configs were missing.
    pub(super) fn require_existing(&self, views: &dyn Views) -> Result<(), Problem> {
        let listed = views.listed_namespaces();
        for id in [&self.source, &self.target] {
            if **id != *PUBLIC_NAMESPACE && !listed.contains_key(id) {
                return Err(no_namespace(id));
            }
        }
        Ok(())
    }

    /// The keys of a config in the source and in the target.
    pub(super) fn keys(&self, key: &ConfigKey) -> [ConfigKey; 2] {
        [&self.source, &self.target]
            .map(|id| ConfigKey { namespace: Arc::clone(id), ..key.clone() })
    }
}

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let from = params.required("from", "the id of the source namespace")?;
    let to = params.required("to", "the id of the target namespace")?;
    let namespaces = Namespaces::parse(&from, &to)?;
    let filter = params.filter()?;
    let (offset, limit) = params.short_page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |cx| {
        namespaces.require_existing(cx.views)?;
        let comparison =
            Comparison { user: cx.principal.clone(), namespaces, filter, offset, limit };
        Step::ask(Compute::new(move |views| comparison.run(views)), |_, result| json(&result))
    });
    Ok(plan.with_consistency(consistency))
}

struct Comparison {
    user: Principal,
    namespaces: Namespaces,
    filter: Filter,
    offset: usize,
    limit: usize,
}

impl Comparison {
    fn run(&self, views: &dyn Views) -> NamespaceComparison {
        let access = views.access();
        let may_read = |key: &ConfigKey| {
            access.allows(&self.user, Action::Read, &config_resource(key)).is_ok()
        };
        let selects = |Entry { key, .. }: &Entry| {
            self.filter.matches(&key.group, &key.data_id) && may_read(key)
        };
        let [sources, targets] = [&self.namespaces.source, &self.namespaces.target]
            .map(|id| views.configs(Some(id), &selects, 0, usize::MAX).items);
        // Without both permissions, even the existence of the other config must stay unknown.
        let (readable, forbidden): (Vec<_>, Vec<_>) = pair_up(&sources, &targets)
            .partition(|pair| self.namespaces.keys(&pair.either().key).iter().all(may_read));
        let (equal, different): (Vec<_>, Vec<_>) = readable.into_iter().partition(Pair::is_equal);
        let shown = different.iter().skip(self.offset).take(self.limit);
        let diffs = compare_contents(&shown.clone().map(Pair::contents).collect::<Vec<_>>());
        let items = shown.zip(diffs).map(|(pair, diff)| pair.describe(diff)).collect();
        NamespaceComparison {
            page: List { count: different.len(), offset: self.offset, items },
            equal: equal.len(),
            forbidden: forbidden.len(),
        }
    }
}

fn pair_up<'a>(
    sources: &'a [Arc<Entry>],
    targets: &'a [Arc<Entry>],
) -> impl Iterator<Item = Pair<'a>> {
    let mut pairs: BTreeMap<_, Pair<'a>> = BTreeMap::new();
    for entry in sources {
        pairs.entry((&entry.key.group, &entry.key.data_id)).or_default().source = Some(entry);
    }
    for entry in targets {
        pairs.entry((&entry.key.group, &entry.key.data_id)).or_default().target = Some(entry);
    }
    pairs.into_values()
}

/// The configs with the same group and data id.
#[derive(Default)]
struct Pair<'a> {
    source: Option<&'a Entry>,
    target: Option<&'a Entry>,
}

impl Pair<'_> {
    fn either(&self) -> &Entry {
        self.target.or(self.source).expect("a pair is created for a config")
    }

    fn is_equal(&self) -> bool {
        self.source.map(|entry| &entry.content) == self.target.map(|entry| &entry.content)
    }

    fn contents(&self) -> ContentPair {
        ContentPair {
            content_type: content_type(&self.either().key, None, Some(self.either())),
            before: self.target.map(|entry| Arc::clone(&entry.content)),
            after: self.source.map(|entry| Arc::clone(&entry.content)),
        }
    }

    fn describe(&self, diff: ContentDiff) -> ConfigDifference {
        let ConfigKey { group, data_id, .. } = self.either().key.clone();
        let exists_in = match (self.source, self.target) {
            (Some(_), Some(_)) => ExistsIn::Both,
            (Some(_), None) => ExistsIn::Source,
            (None, _) => ExistsIn::Target,
        };
        let keys = diff.changes.into_iter().map(Into::into).collect();
        ConfigDifference {
            group,
            data_id,
            exists_in,
            compared_by: diff.by.into(),
            keys,
            more_keys: diff.more,
        }
    }
}

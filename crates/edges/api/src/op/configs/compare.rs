//! GET /v1/config-comparison: lists the configs that are missing or differ between two namespaces.

use crate::{
    content_diff::{Budget, Compared, Detail, Pair, compare},
    filter::Filter,
    names,
    op::{config_resource, no_namespace},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, PUBLIC_NAMESPACE, Principal};
use api_types::{ComparedBy, ConfigDifference, ExistsIn, List, NamespaceComparison};
use base::Consistency;
use config::{ConfigKey, Entry};
use edge::{Compute, Right, Views};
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
    let folds = params.take_as("fold", "`true` or `false`")?.unwrap_or(false);
    let (offset, limit) = params.short_page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |cx| {
        namespaces.require_existing(cx.views)?;
        let comparison =
            Comparison { user: cx.principal.clone(), namespaces, filter, folds, offset, limit };
        Step::ask(Compute::new(move |views| comparison.run(views)), |_, result| json(&result))
    });
    Ok(plan.with_consistency(consistency))
}

struct Comparison {
    user: Principal,
    namespaces: Namespaces,
    filter: Filter,
    folds: bool,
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
            .partition(|pair| self.namespaces.keys(pair.key).iter().all(may_read));
        let (equal, unequal): (Vec<_>, Vec<_>) = readable.into_iter().partition(is_equal);
        let mut scan = Budget::for_scan();
        let (folded, different): (Vec<_>, Vec<_>) =
            unequal.into_iter().partition(|pair| self.folds && is_folded(*pair, &mut scan));
        let detail = if self.folds { Detail::Folded } else { Detail::Overview };
        let mut budget = Budget::default();
        let shown = different.iter().skip(self.offset).take(self.limit);
        let items = shown.map(|pair| describe(*pair, detail, &mut budget)).collect();
        NamespaceComparison {
            page: List { count: different.len(), offset: self.offset, items },
            equal: equal.len(),
            folded: folded.len(),
            forbidden: forbidden.len(),
        }
    }
}

/// Pairs the configs with the same group and data id.
fn pair_up<'a>(
    sources: &'a [Arc<Entry>],
    targets: &'a [Arc<Entry>],
) -> impl Iterator<Item = Pair<'a>> {
    let name = |key: &'a ConfigKey| (&key.group, &key.data_id);
    let empty = |key| Pair { key, before: None, after: None };
    let mut pairs: BTreeMap<_, Pair<'a>> = BTreeMap::new();
    for entry in sources.iter().map(Arc::as_ref) {
        pairs.entry(name(&entry.key)).or_insert(empty(&entry.key)).after = Some(entry.into());
    }
    for entry in targets.iter().map(Arc::as_ref) {
        pairs.entry(name(&entry.key)).or_insert(empty(&entry.key)).before = Some(entry.into());
    }
    pairs.into_values()
}

fn is_equal(pair: &Pair<'_>) -> bool {
    pair.before.map(|it| it.content) == pair.after.map(|it| it.content)
}

/// Whether nothing waits for a promotion. A config that could not be compared stays visible.
fn is_folded(pair: Pair<'_>, budget: &mut Budget) -> bool {
    if exists_in(pair) != ExistsIn::Both {
        return false;
    }
    let diff = compare(pair, Detail::Folded, budget).diff;
    diff.compared_by != ComparedBy::Nothing && diff.keys.is_empty()
}

fn exists_in(pair: Pair<'_>) -> ExistsIn {
    match (pair.after, pair.before) {
        (Some(_), Some(_)) => ExistsIn::Both,
        (Some(_), None) => ExistsIn::Source,
        (None, _) => ExistsIn::Target,
    }
}

fn describe(pair: Pair<'_>, detail: Detail, budget: &mut Budget) -> ConfigDifference {
    let ConfigKey { group, data_id, .. } = pair.key.clone();
    let Compared { diff, folded_keys, .. } = compare(pair, detail, budget);
    ConfigDifference { group, data_id, exists_in: exists_in(pair), diff, folded_keys }
}

//! GET /v1/config-comparison: lists the configs that are missing or differ between two namespaces.

use crate::{
    content_diff::{Budget, Compared, Detail, Pair, compare, folds},
    filter::Filter,
    names,
    op::{listing::Visibility, no_namespace},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{PUBLIC_NAMESPACE, Principal};
use api_types::{ConfigDifference, ExistsIn, List, NamespaceComparison};
use base::Consistency;
use config::{ConfigKey, Entry};
use edge::{Compute, Folding, Right, Views};
use std::{cmp::Ordering, sync::Arc};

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
        let visibilities = [(); 2].map(|()| Visibility::new(views, &self.user));
        let [sources, targets] = [0, 1].map(|side| {
            let selects = |Entry { key, .. }: &Entry| {
                self.filter.matches(&key.group, &key.data_id)
                    && visibilities[side].shows_config(key)
            };
            let id = [&self.namespaces.source, &self.namespaces.target][side];
            views.configs(Some(id), &selects, 0, usize::MAX).items
        });
        let (mut equal, mut folded, mut forbidden) = (0, 0, 0);
        let (mut different, mut scan) = (Vec::new(), Scan::default());
        for (pair, both) in pair_up(&sources, &targets) {
            // Without both permissions, even the existence of the other config must stay unknown.
            let may_read_both = || {
                let keys = self.namespaces.keys(pair.key);
                keys.iter().zip(&visibilities).all(|(key, it)| it.shows_config(key))
            };
            match both {
                None if !may_read_both() => forbidden += 1,
                Some([source, target]) if has_equal_content(source, target) => equal += 1,
                Some(both) if self.folds && scan.folds(views, pair, both) => folded += 1,
                Some(_) | None => different.push(pair),
            }
        }
        let detail = if self.folds { Detail::Folded } else { Detail::Overview };
        let mut budget = Budget::default();
        let shown = different.iter().skip(self.offset).take(self.limit);
        let items = shown.map(|pair| describe(*pair, detail, &mut budget)).collect();
        let page = List { count: different.len(), offset: self.offset, items };
        NamespaceComparison { page, equal, folded, forbidden }
    }
}

/// The config in the source and in the target.
type Both<'a> = [&'a Arc<Entry>; 2];

/// Pairs the configs with the same group and data id. Both lists are sorted.
fn pair_up<'a>(
    sources: &'a [Arc<Entry>],
    targets: &'a [Arc<Entry>],
) -> impl Iterator<Item = (Pair<'a>, Option<Both<'a>>)> {
    let name = |entry: &'a Arc<Entry>| (&entry.key.group, &entry.key.data_id);
    let (mut sources, mut targets) = (sources.iter().peekable(), targets.iter().peekable());
    std::iter::from_fn(move || {
        let next = sources.peek().zip(targets.peek());
        let order = next.map_or(Ordering::Equal, |(a, b)| name(a).cmp(&name(b)));
        let source = sources.next_if(|_| order.is_le());
        let target = targets.next_if(|_| order.is_ge());
        let [after, before] = [source, target].map(|entry| entry.map(|it| it.as_ref().into()));
        let pair = Pair { key: &source.or(target)?.key, before, after };
        Some((pair, source.zip(target).map(Both::from)))
    })
}

fn has_equal_content(source: &Entry, target: &Entry) -> bool {
    source.md5 == target.md5 && source.content == target.content
}

/// Finds the pairs in which nothing waits for a promotion, within one [`Budget::for_scan`].
#[derive(Default)]
struct Scan {
    /// Share of the budget. A remembered pair counts too: otherwise each page would fold more pairs
    /// than the one before, and the offsets would skip configs.
    spent: f64,
}

impl Scan {
    /// A config that could not be compared stays visible.
    fn folds(&mut self, views: &dyn Views, pair: Pair<'_>, both: Both<'_>) -> bool {
        if self.spent >= 1.0 {
            return false;
        }
        let Folding { is_folded, cost } = views.folding(both, &|| {
            let mut budget = Budget::for_scan();
            let is_folded = folds(pair, &mut budget);
            Folding { is_folded, cost: budget.spent_share_of(&Budget::for_scan()) }
        });
        self.spent += cost;
        is_folded
    }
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

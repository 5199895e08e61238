//! GET /v1/config-search: finds configs by name, group, tag or content, among all that the user may
//! read.

use crate::{
    content_diff::{Budget, Pair},
    op::config_resource,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
    search::{Needle, Search, matched_lines},
};
use access::{Action, Principal};
use api_types::{ConfigMatch, List, MatchedLine};
use base::Consistency;
use config::Entry;
use edge::{Compute, Right, Views};
use std::{collections::BTreeSet, sync::Arc};

/// A part of a config that can be searched. The shortest come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Field {
    Name,
    Group,
    Tag,
    Content,
}

impl Field {
    fn parse(name: &str) -> Result<Self, Problem> {
        match name {
            "name" => Ok(Self::Name),
            "group" => Ok(Self::Group),
            "tag" => Ok(Self::Tag),
            "content" => Ok(Self::Content),
            _ => Err(Problem::invalid(
                format!("parameter `in` contains `{name:.80}`"),
                "it must list `name`, `group`, `tag` or `content`, separated by commas",
                "correct it or leave it out",
            )),
        }
    }

    fn of(self, entry: &Entry) -> &str {
        match self {
            Self::Name => &entry.key.data_id,
            Self::Group => &entry.key.group,
            Self::Tag => &entry.details.tags,
            Self::Content => &entry.content,
        }
    }
}

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let search = Search::parse(params)?;
    let fields = match params.take("in") {
        Some(names) => names.split(',').map(Field::parse).collect::<Result<_, _>>()?,
        None => BTreeSet::from([Field::Name, Field::Group, Field::Tag, Field::Content]),
    };
    let consistency = params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |cx| {
        let user = cx.principal.clone();
        let job = Compute::new(move |views| find(views, &user, &search, &fields));
        Step::ask(job, |_, found| json(&found))
    });
    Ok(plan.with_consistency(consistency))
}

fn find(
    views: &dyn Views,
    user: &Principal,
    search: &Search,
    fields: &BTreeSet<Field>,
) -> List<ConfigMatch> {
    let Search { needle, namespace, offset, limit } = search;
    let access = views.access();
    // The permission comes first, so that the duration reveals nothing about other contents.
    let matches = |entry: &Entry| {
        access.allows(user, Action::Read, &config_resource(&entry.key)).is_ok()
            && fields.iter().any(|field| needle.is_in(field.of(entry)))
    };
    let mut budget = Budget::default();
    let describe = |entry: &Arc<Entry>| {
        let has_lines = fields.contains(&Field::Content) && needle.is_in(&entry.content);
        let (lines, more_lines) =
            if has_lines { excerpt(entry, needle, &mut budget) } else { (Vec::new(), false) };
        ConfigMatch { config: entry.as_ref().into(), lines, more_lines }
    };
    let page = views.configs(namespace.as_deref(), &matches, *offset, *limit);
    List { count: page.count, offset: *offset, items: page.items.iter().map(describe).collect() }
}

fn excerpt(entry: &Entry, needle: &Needle, budget: &mut Budget) -> (Vec<MatchedLine>, bool) {
    let pair = Pair { key: &entry.key, before: None, after: Some(entry.into()) };
    let keys = budget.take_contents(pair).and_then(|()| pair.keys(budget).ok());
    matched_lines(&entry.content, keys.as_ref().map(|[_, after]| after), needle)
}

//! GET /v1/config-search: finds configs by name, group, tag or content, among all that the user may
//! read.
//!
//! It covers every content that clients get or may get next: published versions, gray versions and
//! pending change requests.

use crate::{
    content_diff::{Budget, Pair},
    op::{change_requests, listing::Visibility},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
    search::{Needle, Search, matched_lines},
};
use access::Principal;
use api_types::{ConfigMatch, List, MatchedLine};
use base::Consistency;
use config::{ChangeRequest, Entry, GrayName};
use edge::{Compute, Right, Views, ask::config::ReadChangeRequests};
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
    // A content moves from a request or a gray version to the published one. Reading them in this
    // order finds a content that moves during the search.
    let plan = Plan::new(Right::Everyone, move |_| {
        Step::ask(ReadChangeRequests { id: None }, move |cx, requests| {
            let user = cx.principal.clone();
            let job = Compute::new(move |views| find(views, &requests, &user, &search, &fields));
            Step::ask(job, |_, found| json(&found))
        })
    });
    Ok(plan.with_consistency(consistency))
}

/// Where a content is stored, in the order of the results.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Version {
    Published,
    Gray(GrayName),
    Requested(u64),
}

fn find(
    views: &dyn Views,
    requests: &[Arc<ChangeRequest>],
    user: &Principal,
    search: &Search,
    fields: &BTreeSet<Field>,
) -> List<ConfigMatch> {
    let Search { needle, namespace, offset, limit } = search;
    let access = views.access();
    let visibility = Visibility::new(views, user);
    // The permission comes first, so that the duration reveals nothing about other contents.
    let matches = |entry: &Entry| {
        namespace.as_ref().is_none_or(|id| *id == entry.key.namespace)
            && visibility.shows_config(&entry.key)
            && fields.iter().any(|field| needle.is_in(field.of(entry)))
    };
    let mut found = Vec::new();
    for request in requests {
        if request.is_pending() && change_requests::is_visible(&access, user, request) {
            let matching = requested_entries(request).filter(matches);
            found.extend(matching.map(|entry| (Arc::new(entry), Version::Requested(request.id))));
        }
    }
    for grays in views.all_grays() {
        for (name, gray) in grays.versions.iter().filter(|(_, gray)| matches(&gray.entry)) {
            found.push((Arc::new(gray.entry.clone()), Version::Gray(name.clone())));
        }
    }
    // Later published versions cannot be on this page.
    let published = views.configs(namespace.as_deref(), &matches, 0, offset.saturating_add(*limit));
    let count = found.len() + published.count;
    found.extend(published.items.into_iter().map(|entry| (entry, Version::Published)));
    found.sort_by(|a, b| (&a.0.key, &a.1).cmp(&(&b.0.key, &b.1)));

    let mut budget = Budget::default();
    let describe = |(entry, version): (Arc<Entry>, Version)| {
        let has_lines = fields.contains(&Field::Content) && needle.is_in(&entry.content);
        let (lines, more_lines) =
            if has_lines { excerpt(&entry, needle, &mut budget) } else { (Vec::new(), false) };
        let (gray, change_request) = match version {
            Version::Published => (None, None),
            Version::Gray(name) => (Some(name.to_string()), None),
            Version::Requested(id) => (None, Some(id)),
        };
        ConfigMatch { config: entry.as_ref().into(), gray, change_request, lines, more_lines }
    };
    let items = found.into_iter().skip(*offset).take(*limit).map(describe).collect();
    List { count, offset: *offset, items }
}

/// The new versions of a request, with the revision, time and author of its submission.
fn requested_entries(request: &ChangeRequest) -> impl Iterator<Item = Entry> {
    request.keys().zip(request.after.iter()).filter_map(|(key, after)| {
        let after = after.as_ref()?;
        Some(Entry {
            key: key.clone(),
            content: Arc::clone(&after.content),
            md5: Arc::clone(&after.md5),
            details: after.details.as_ref().clone(),
            revision: request.created,
            created: request.created,
            created_ms: request.created_ms,
            modified_ms: request.created_ms,
            author: request.author.clone(),
        })
    })
}

fn excerpt(entry: &Entry, needle: &Needle, budget: &mut Budget) -> (Vec<MatchedLine>, bool) {
    let pair = Pair { key: &entry.key, before: None, after: Some(entry.into()) };
    let keys = budget.take_contents(pair).and_then(|()| pair.keys(budget).ok());
    matched_lines(&entry.content, keys.as_ref().map(|[_, after]| after), needle)
}

//! GET /v1/namespaces: returns the namespaces in pages. With `watch=true`, sends all of them after
//! each change.

use crate::{
    operation::{HttpRequest, Plan, json, stream},
    problem::Problem,
    stream::Watch,
};
use access::{Action, PUBLIC_NAMESPACE, Resource};
use api_types::{List, Namespace};
use base::Consistency;
use edge::{Right, Version, Views};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (offset, limit) = request.params.page()?;
    let watch = request.params.take_as("watch", "`true` or `false`")?.unwrap_or(false);
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Namespaces);
    let is_resumed = request.headers.contains_key("last-event-id");
    let plan = Plan::new(right, move |cx| {
        if watch {
            return stream(Watch::Namespaces { changed: true, sent: None, is_resumed });
        }
        let all = all(cx.views);
        json(&List {
            count: all.len(),
            offset,
            items: all.into_iter().skip(offset).take(limit).collect(),
        })
    });
    Ok(plan.with_consistency(consistency))
}

/// All namespaces. The default one comes first.
pub(crate) fn all(views: &dyn Views) -> Vec<Namespace> {
    let others = views.listed_namespaces().into_iter().map(|(id, known)| describe(id, known));
    let access = views.access();
    let with_settings = |namespace: Namespace| {
        let setting = access.config_consistency.get(&namespace.id);
        Namespace {
            consistency: setting.map(|it| it.demand().to_string()),
            protected: access.is_protected(&namespace.id),
            etag: Version::of_namespace(&access, &namespace.id).to_string(),
            ..namespace
        }
    };
    std::iter::once(public()).chain(others).map(with_settings).collect()
}

/// The default namespace, which always exists.
fn public() -> Namespace {
    Namespace {
        id: PUBLIC_NAMESPACE.into(),
        name: PUBLIC_NAMESPACE.into(),
        description: "the default namespace".into(),
        implicit: false,
        protected: false,
        consistency: None,
        etag: String::new(),
    }
}

fn describe(id: Arc<str>, known: Option<access::Namespace>) -> Namespace {
    let implicit = known.is_none();
    let (name, description) =
        known.map_or_else(|| (id.clone(), Arc::default()), |it| (it.name, it.description));
    Namespace { id, name, description, implicit, ..public() }
}

//! GET /v1/namespaces: returns the namespaces in pages. With `watch=true`, sends all of them after each change.

use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right},
    problem::Problem,
    stream::Watch,
};
use access::{Action, PUBLIC_NAMESPACE, Resource};
use api_types::{List, Namespace};
use base::Consistency;
use edge::Views;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let page = request.params.page()?;
    let watch = request.params.take_as("watch", "`true` or `false`")?.unwrap_or(false);
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Namespaces);
    if watch {
        return Ok(Plan::new(right, NamespaceWatch).with_consistency(consistency));
    }
    Ok(Plan::new(right, NamespaceList { page }).with_consistency(consistency))
}

#[derive(Debug)]
struct NamespaceList {
    page: (usize, usize),
}

#[derive(Debug)]
struct NamespaceWatch;

impl Operation for NamespaceWatch {
    fn resume(&mut self, _cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        Ok(Next::Watch(Watch::Namespaces { changed: true, sent: None }))
    }
}

/// All namespaces. The default one comes first.
pub(crate) fn all(views: &dyn Views) -> Vec<Namespace> {
    let others = views.listed_namespaces().into_iter().map(|(id, known)| describe(id, known));
    std::iter::once(public()).chain(others).collect()
}

/// The default namespace, which always exists.
fn public() -> Namespace {
    Namespace {
        id: PUBLIC_NAMESPACE.into(),
        name: PUBLIC_NAMESPACE.into(),
        description: "the default namespace".into(),
        implicit: false,
    }
}

fn describe(id: Arc<str>, known: Option<access::Namespace>) -> Namespace {
    let implicit = known.is_none();
    let (name, description) =
        known.map_or_else(|| (id.clone(), Arc::default()), |it| (it.name, it.description));
    Namespace { id, name, description, implicit }
}

impl Operation for NamespaceList {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (all, (offset, limit)) = (all(cx.views), self.page);
        let count = all.len();
        let items = all.into_iter().skip(offset).take(limit).collect();
        Ok(HttpResponse::json(&List { count, offset, items }))
    }
}

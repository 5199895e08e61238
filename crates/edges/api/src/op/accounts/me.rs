//! GET /v1/me: returns the user, and what the client may do. Needs no login, so that a login page
//! can use it.

use crate::{
    op::namespaces::list,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{AccessLevel, Me, Namespace, NamespaceAccess};
use edge::{Login, Right};
use std::sync::Arc;

pub(crate) fn parse(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    // Uses the current view, even if it is stale, because this node also authorizes requests with
    // it.
    Ok(Plan::new(Right::Everyone, start))
}

/// Only the namespaces grow with the data. A login page gets none, so it waits for no worker.
fn start(cx: &Context<'_>) -> Next {
    match access_level(&cx.views.access(), cx, &Resource::Namespaces) {
        AccessLevel::None => me(cx),
        AccessLevel::Read | AccessLevel::Write => Step::heavy(cx, Box::new(|cx| me(cx))),
    }
}

fn me(cx: &Context<'_>) -> Next {
    let (access, user) = (cx.views.access(), cx.principal.name());
    let level = |resource| access_level(&access, cx, &resource);
    let namespaces = match level(Resource::Namespaces) {
        AccessLevel::None => Vec::new(),
        AccessLevel::Read | AccessLevel::Write => {
            list::all(cx.views).into_iter().map(|one| namespace_access(one, &level)).collect()
        }
    };
    let roles = access.roles.get(user).into_iter().flatten();
    let permissions = roles.filter_map(|role| access.permissions.get(role)).flatten();
    json(&Me {
        user: (!user.is_empty()).then(|| user.into()),
        provider: access.provider_of(user).map(|provider| provider.label().into()),
        login_required: cx.facts.login != Login::Open,
        sso: cx.views.has_provider(access::Provider::Oidc),
        admin: level(Resource::Accounts) == AccessLevel::Write,
        server: level(Resource::Server),
        locks: level(Resource::Lock("*".into())),
        namespaces,
        permissions: permissions.map(Into::into).collect(),
    })
}

fn access_level(access: &access::View, cx: &Context<'_>, resource: &Resource) -> AccessLevel {
    let may = |action| access.allows(cx.principal, action, resource).is_ok();
    match (may(Action::Read), may(Action::Write)) {
        (true, true) => AccessLevel::Write,
        (true, false) => AccessLevel::Read,
        (false, _) => AccessLevel::None,
    }
}

/// Access to all services and all configs of a namespace. Listing them requires this access.
fn namespace_access(
    Namespace { id, name, .. }: Namespace,
    level: &impl Fn(Resource) -> AccessLevel,
) -> NamespaceAccess {
    let (namespace, all) = (Arc::clone(&id), Arc::<str>::from("*"));
    let (group, data_id) = (Arc::clone(&all), Arc::clone(&all));
    let configs = level(Resource::Config { namespace, group, data_id });
    let (namespace, group) = (Arc::clone(&id), Arc::clone(&all));
    let services = level(Resource::Service { namespace, group, name: all });
    NamespaceAccess { id, name, services, configs }
}

//! GET /v1/users: returns the users with their roles.

use crate::{
    operation::{HttpRequest, Next, Plan, json},
    problem::Problem,
    search::Needle,
};
use access::{Action, Resource};
use api_types::{List, User};
use base::Consistency;
use edge::{Right, Version};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_list(request, |access, contains, (offset, limit)| {
        let names = || access.user_names().filter(|name| contains.is_in(name));
        let user = |name: &std::sync::Arc<str>| User {
            name: name.clone(),
            provider: access.provider_of(name).map(|provider| provider.label().into()),
            roles: access.roles.get(name).into_iter().flatten().cloned().collect(),
            password_fingerprint: access::password_fingerprint(
                access.password_hash(name).unwrap_or_default(),
            ),
            etag: Version::of_user(access, name).to_string(),
        };
        let items = names().skip(offset).take(limit).map(user).collect();
        json(&List { count: names().count(), offset, items })
    })
}

/// Parses the request for a list of users or roles. `list` receives the text that names must
/// contain, and the page.
pub(crate) fn parse_list(
    request: &mut HttpRequest,
    list: fn(&access::View, &Needle, (usize, usize)) -> Next,
) -> Result<Plan, Problem> {
    let contains = request.params.contains();
    let page = request.params.page()?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(Plan::new(right, move |cx| list(&cx.views.access(), &contains, page))
        .with_consistency(consistency))
}

//! GET /v1/users: returns the users with their roles.

use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{List, User};
use base::Consistency;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_list(request, |contains, page| UserList { contains, page })
}

/// Parses the request for a list of users or roles. `list` receives the text that names must contain, and the page.
pub(crate) fn parse_list<L: Operation + 'static>(
    request: &mut HttpRequest,
    list: impl FnOnce(String, (usize, usize)) -> L,
) -> Result<Plan, Problem> {
    let contains = request.params.take("contains").unwrap_or_default();
    let page = request.params.page()?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(Plan::new(right, list(contains, page)).with_consistency(consistency))
}

#[derive(Debug)]
struct UserList {
    contains: String,
    page: (usize, usize),
}

impl Operation for UserList {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let access = cx.views.access();
        let names = || access.users.keys().filter(|name| name.contains(&self.contains));
        let (offset, limit) = self.page;
        let user = |name: &std::sync::Arc<str>| User {
            name: name.clone(),
            roles: access.roles.get(name).into_iter().flatten().cloned().collect(),
            password_fingerprint: access::password_fingerprint(
                access.password_hash(name).unwrap_or_default(),
            ),
        };
        let items = names().skip(offset).take(limit).map(user).collect();
        Ok(HttpResponse::json(&List { count: names().count(), offset, items }))
    }
}

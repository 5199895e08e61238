//! `trine whoami`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{AccessLevel, Me};

pub(crate) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let me: Me = client.call(Call::get(&["v1", "me"])).await?;
    output::write(format, &me, || rows(&me));
    Ok(())
}

fn rows(me: &Me) -> Rows {
    let user = match &me.user {
        Some(user) => user.to_string(),
        None if me.login_required => "not logged in".to_owned(),
        None => "no login required".to_owned(),
    };
    let mut rows = Rows::new(&["SUBJECT", "ACCESS"]);
    let mut push = |subject: String, access: &str| rows.push([subject, access.to_owned()]);
    push("user".to_owned(), &user);
    push("users, roles and permissions".to_owned(), if me.admin { "write" } else { "none" });
    push("cluster".to_owned(), level(me.server));
    push("all locks".to_owned(), level(me.locks));
    for namespace in &me.namespaces {
        push(format!("all services of {}", namespace.id), level(namespace.services));
        push(format!("all configs of {}", namespace.id), level(namespace.configs));
    }
    for permission in &me.permissions {
        push(permission.resource.to_string(), &permission.action);
    }
    rows
}

fn level(level: AccessLevel) -> &'static str {
    match level {
        AccessLevel::None => "none",
        AccessLevel::Read => "read",
        AccessLevel::Write => "write",
    }
}

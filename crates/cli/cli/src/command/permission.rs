//! `trine permission list|grant|revoke`.

use super::{
    service,
    shared::{
        condition::{self, Seen},
        known_cache,
        revocation::{self, Consent},
    },
};
use crate::{
    client::{Call, Client},
    options::PageOptions,
    output::{self, Format, Rows},
    problem::Failure,
};
use access::Permission;
use api_types::{List, Role};
use clap::Subcommand;
use http::Method;

/// Commands for permissions.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the permissions of the roles
    List(PageOptions),
    /// Give a permission to a role
    Grant(PermissionOfRole),
    /// Take a permission from a role
    Revoke {
        #[command(flatten)]
        permission: PermissionOfRole,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct PermissionOfRole {
    /// Name of the role; at least one user must have it
    role: String,
    /// Pattern NAMESPACE:GROUP:TYPE/NAME, e.g. 'public:*:*'. TYPE is naming or config, and *
    /// matches any text. For a lock, the whole pattern is lock/NAME; for all locks, grpc/lock. For
    /// keys of all caches, it is cache/PATTERN; of one, cache@NAME/PATTERN. For backups, it is
    /// backup. In protected namespaces, approve/PATTERN allows reviews, and direct/PATTERN allows
    /// writes without one
    resource: String,
    /// r to read, w to write, rw for both
    #[arg(value_parser = ["r", "w", "rw"])]
    action: String,
}

impl PermissionOfRole {
    /// The server accepts any pattern, so that a migration can copy those of Nacos.
    fn require_known_type(&self) -> Result<(), Failure> {
        let permission = Permission {
            resource: self.resource.as_str().into(),
            action: self.action.as_str().into(),
        };
        if permission.has_known_type() {
            return Ok(());
        }
        Err(Failure::usage(
            "nothing was granted",
            format!("`{}` names no type of resource, so it would allow nothing", self.resource),
            "use NAMESPACE:GROUP:config/NAME, NAMESPACE:GROUP:naming/NAME, NAMESPACE:GROUP:*, \
             lock/NAME, cache/PATTERN, cache@NAME/PATTERN, backup, \
             approve/NAMESPACE:GROUP:* or direct/NAMESPACE:GROUP:*",
        ))
    }

    /// The name in `cache@NAME/PATTERN`.
    fn cache(&self) -> Option<&str> {
        let (name, _) = self.resource.strip_prefix("cache@")?.split_once('/')?;
        Some(name)
    }

    fn call(&self, method: Method) -> Call {
        Call::new(method, &["v1", "roles", &self.role, "permissions"])
            .with("resource", Some(&self.resource))
            .with("action", Some(&self.action))
    }
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    let call = match &verb {
        Verb::List(page) => {
            let call = Call::get(&["v1", "roles"]).query(page.query());
            let list: List<Role> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
            return Ok(());
        }
        Verb::Grant(permission) => {
            permission.require_known_type()?;
            if let Some(cache) = permission.cache() {
                known_cache::note_if_unknown(client, cache).await;
            }
            permission.call(Method::PUT)
        }
        Verb::Revoke { permission, consent } => {
            let PermissionOfRole { role, resource, action } = permission;
            let seen = Seen::by_person(client, "role", role).await?;
            consent.obtain_for_role(client, role).await?;
            consent
                .obtain(client, &[("role", role), ("resource", resource), ("action", action)])
                .await?;
            condition::unless_changed(client, seen, permission.call(Method::DELETE)).await?
        }
    };
    revocation::send(client, call, "changed", "nothing to change").await?;
    Ok(())
}

fn rows(roles: &[Role]) -> Rows {
    let mut rows = Rows::new(&["ROLE", "RESOURCE", "ACTION"]);
    for role in roles {
        for permission in &role.permissions {
            let resource = permission.resource.to_string();
            rows.push([role.name.to_string(), resource, permission.action.to_string()]);
        }
    }
    rows
}

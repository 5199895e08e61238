//! `ACL`: shows and changes the users of the access plane.

mod change;
mod show;

use super::{Context, Handler};
use cache::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("acl|cat", show::categories),
    ("acl|deluser", change::remove_users),
    ("acl|dryrun", show::dry_run),
    ("acl|getuser", show::user),
    ("acl|list", show::list),
    ("acl|save", change::save),
    ("acl|setuser", change::set_user),
    ("acl|users", show::users),
    ("acl|whoami", show::own_name),
];

/// Refuses users who are no administrators of Trine, even if their ACL allows the command. The accounts also give access to
/// the registry and the config center, so rights to the cache are not enough to manage them.
fn check_administrator(context: &Context<'_, '_>) -> Result<(), CommandError> {
    if context.session.caller.rights.is_administrator {
        return Ok(());
    }
    Err("NOPERM only a user with the role ROLE_ADMIN may read or change users".into())
}

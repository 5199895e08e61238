//! `ACL`: shows and changes the users of the access plane. `keyspace::Rights` allows most subcommands only to administrators.

mod change;
mod show;

use super::Handler;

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

//! `ACL`: shows and changes the users of the access plane. `keyspace::Rights` allows most
//! subcommands only to administrators.

mod change;
mod log;
mod show;

pub(crate) use log::{Denials, Origin};

use super::Handler;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("acl|cat", show::categories),
    ("acl|deluser", change::remove_users),
    ("acl|dryrun", show::dry_run),
    ("acl|genpass", show::new_password),
    ("acl|getuser", show::user),
    ("acl|list", show::list),
    ("acl|log", log::show),
    ("acl|save", change::save),
    ("acl|setuser", change::set_user),
    ("acl|users", show::users),
    ("acl|whoami", show::own_name),
];

//! The permission for backups.

use super::{apply, company, permission};
use crate::{Action, Change, Principal, Resource};

fn allows(granted: &str, action: Action, resource: &Resource) -> bool {
    let mut access = company();
    apply(
        &mut access,
        5,
        Change::Permit { role: "devs".into(), permission: permission(granted, "rw") },
    );
    access.view().allows(&Principal::User("dev".into()), action, resource).is_ok()
}

#[test]
fn backup_permission_allows_only_backups() {
    for action in [Action::Read, Action::Write] {
        assert!(allows("backup", action, &Resource::Backup));
        assert!(!allows("backup", action, &Resource::Accounts));
        assert!(!allows("backup", action, &Resource::Lock("backup".into())));
    }
    assert!(!allows("backup", Action::Write, &Resource::Server));
}

#[test]
fn patterns_and_guests_get_no_backup() {
    for pattern in ["*", "*:*:*", "back*", "backup/*", "cache/*"] {
        assert!(!allows(pattern, Action::Read, &Resource::Backup), "{pattern}");
    }
    assert!(company().view().allows(&Principal::Guest, Action::Read, &Resource::Backup).is_err());
}

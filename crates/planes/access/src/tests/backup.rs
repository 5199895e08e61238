//! The permission for backups, and the progress of a continuous backup.

use super::{apply, company, permission};
use crate::{Action, Change, Command, Outcome, Principal, Resource};
use base::LogIndex;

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

#[test]
fn continuous_backup_advances_only_within_the_log() {
    let advance = |saved| Change::AdvanceContinuousBackup { saved: LogIndex(saved) };
    let mut access = company();
    for (index, change, expected) in [
        (10, Change::EndContinuousBackup, (Outcome::Unchanged, 0, false)),
        (11, advance(9), (Outcome::Changed, 9, true)),
        (12, advance(8), (Outcome::Unchanged, 9, true)),
        (13, advance(13), (Outcome::Conflict, 9, true)),
        (14, Change::EndContinuousBackup, (Outcome::Changed, 9, false)),
        (15, advance(14), (Outcome::Changed, 14, true)),
    ] {
        let outcome = access.apply(LogIndex(index), &Command { change, at_ms: 0 }).outcome;
        let backup = access.view().continuous_backup;
        assert_eq!((outcome, backup.saved.0, backup.is_expected), expected, "entry {index}");
    }
}

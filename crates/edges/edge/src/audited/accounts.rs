//! Audit events for users, roles, permissions and namespaces.

use access::{Change, Permission, Protection, Request};
use audit::{Category, Event};

pub(super) fn of_access(request: &Request, actor: &str) -> Option<Event> {
    match request {
        Request::Change(change) => of_change(change, actor),
        // A login with a known password sends no request, so the edges report logins themselves.
        Request::Attempt(_) | Request::DirectoryAttempt(_) | Request::Attempted { .. } => None,
    }
}

fn of_change(change: &Change, actor: &str) -> Option<Event> {
    use Change as C;
    let event = |action: &str, name: &str| Event::new(Category::Access, action, name);
    let text = |it: &Permission| format!("{} {}", it.action, it.resource);
    Some(match change {
        C::Initialize { .. } | C::CreateAdministrator { .. } => {
            event("user.create", access::ADMINISTRATOR)
        }
        C::CreateUser { name, .. } => event("user.create", name),
        C::ChangePassword { name, .. } => {
            let category = if **name == *actor { Category::Password } else { Category::Access };
            Event::new(category, "user.set_password", name)
        }
        C::RemoveUser { name } | C::ReplaceCacheUser { name, after: None, .. } => {
            event("user.remove", name)
        }
        C::ReplaceCacheUser { name, before, after: Some(after) } => {
            let hash = before.as_ref().map_or(access::NO_PASSWORD, |it| &*it.password_hash);
            let note = if *hash == *after.password_hash { "" } else { "password changed; " };
            event("user.set_acl", name).with(format_args!("{note}{}", after.rules))
        }
        // Any user of the provider causes this one, so it must not evict the changes of
        // administrators.
        C::SyncExternalUser(user) => Event::new(Category::Login, "user.sync", &user.name)
            .with(audit::list(user.roles.iter()))
            .with_identity(user.provider.label(), &user.subject),
        C::CreateApiToken { name, role, .. } => event("token.create", name).with(role),
        C::RevokeApiToken { name } => event("token.revoke", name),
        // No client requests it, and it changes nobody's access.
        C::PruneApiTokens => return None,
        C::RotateTokenKey { grace_ms, .. } => {
            event("token_key.rotate", "cluster").with(format_args!("grace={}s", grace_ms / 1000))
        }
        C::EndSession { name, session } => {
            Event::new(Category::Login, "logout", name).with(format_args!("session={session}"))
        }
        C::RecordBackup => Event::new(Category::Backup, "backup.complete", "cluster"),
        // It comes every minute, even without a new backup. Each download has its own record.
        C::AdvanceContinuousBackup { .. } => return None,
        C::EndContinuousBackup => Event::new(Category::Backup, "backup.unfollow", "cluster"),
        C::Grant { user, role } => event("role.grant", role).with(user),
        C::Revoke { user: Some(user), role } => event("role.revoke", role).with(user),
        C::Revoke { user: None, role } => event("role.remove", role),
        C::Permit { role, permission } => event("permission.add", role).with(text(permission)),
        C::Forbid { role, permission } => event("permission.remove", role).with(text(permission)),
        C::CreateNamespace { id, .. } => event("namespace.create", id),
        C::UpdateNamespace { id, .. } | C::PatchNamespace { id, .. } => {
            event("namespace.update", id)
        }
        C::SetConfigConsistency { id, .. } => event("namespace.set_consistency", id),
        C::RemoveNamespace { id } => event("namespace.remove", id),
        C::SetProtection { id, protection } => match protection {
            Protection::Protect => event("namespace.protect", id),
            Protection::Unprotect { reason } => {
                event("namespace.unprotect", id).with(format_args!("reason={reason:?}"))
            }
            Protection::RemoveNamespace { reason } => {
                event("namespace.remove", id).with(format_args!("reason={reason:?}"))
            }
        },
    })
}

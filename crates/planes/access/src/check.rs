//! Validation of changes, independent of the state.

use crate::{
    Change, Namespace, PUBLIC_NAMESPACE, Permission, Protection,
    allow::{ONE_CACHE_PREFIX, split_cache},
    api_token,
    cache_user::{self, RULES_PREFIX},
    means_public,
    token_key::{check_key, check_rotation},
};

/// Length of the token key in bytes: the output size of HMAC-SHA256.
pub const TOKEN_KEY_BYTES: usize = 32;

const NAME_CHARS_MAX: usize = 64;
const NAMESPACE_NAME_CHARS_MAX: usize = 256;
const DESCRIPTION_CHARS_MAX: usize = 1024;
/// Maximum length of a permission pattern. Limits the cost of matching, which grows with pattern
/// length × resource name length.
const PATTERN_CHARS_MAX: usize = 1024;

/// Checks a change, independent of the state.
///
/// # Errors
/// A message that describes the problem and how to fix it.
pub fn change(change: &Change) -> Result<(), String> {
    match change {
        Change::Initialize { token_key, password_hash, protocol: _ } => {
            check_key(token_key)?;
            password_hash.as_deref().map_or(Ok(()), bcrypt_hash)
        }
        Change::RotateTokenKey { key, grace_ms } => check_rotation(key, *grace_ms),
        Change::RecordBackup
        | Change::AdvanceContinuousBackup { .. }
        | Change::EndContinuousBackup
        | Change::PruneApiTokens
        | Change::EndSession { .. } => Ok(()),
        Change::CreateAdministrator { password_hash } => bcrypt_hash(password_hash),
        Change::CreateUser { name, password_hash }
        | Change::ChangePassword { name, password_hash, .. } => {
            user(name).and(bcrypt_hash(password_hash))
        }
        Change::RemoveUser { name } => external_user(name),
        Change::SyncExternalUser(external) => external.check(),
        Change::CreateApiToken { name, role: of, .. } => api_token::check_name(name).and(role(of)),
        Change::RevokeApiToken { name } => api_token::check_name(name),
        Change::Grant { user: name, role: given } => user(name).and(role(given)),
        Change::Revoke { user: name, role: taken } => {
            name.as_deref().map_or(Ok(()), user)?;
            role(taken)
        }
        Change::Permit { role: of, permission: right } => {
            role(of)?;
            granted_permission(right)
        }
        // Any stored permission can be removed, even if it would not be accepted today.
        Change::Forbid { role: of, permission: _ } => role(of),
        Change::CreateNamespace { id, namespace: content }
        | Change::UpdateNamespace { id, namespace: content } => {
            namespace_id(id)?;
            if means_public(id) {
                return Err(format!(
                    "namespace {id}: Nacos clients use it for `public`, so choose another id"
                ));
            }
            namespace(content)
        }
        Change::PatchNamespace { id, name, description } => {
            namespace_id(id)?;
            let name = name.as_ref().unwrap_or(id).clone();
            namespace(&Namespace { name, description: description.clone().unwrap_or_default() })
        }
        Change::SetConfigConsistency { id, .. } if **id == *PUBLIC_NAMESPACE => Ok(()),
        Change::SetConfigConsistency { id, .. } | Change::RemoveNamespace { id } => {
            namespace_id(id)
        }
        Change::SetProtection { id, protection } => {
            if **id != *PUBLIC_NAMESPACE || matches!(protection, Protection::RemoveNamespace { .. })
            {
                namespace_id(id)?;
            }
            protection.check()
        }
        Change::ReplaceCacheUser { name, before: _, after } => {
            user(name)?;
            let Some(after) = after else { return Ok(()) };
            role(&cache_user::role_of(name))?;
            bcrypt_hash(&after.password_hash)?;
            permission(&after.permission())
        }
    }
}

/// Whether the name is `.` or `..`. Browsers and proxies remove such segments from a URL path, so a
/// request for this name would reach a different resource.
fn is_dots(name: &str) -> bool {
    [".", ".."].contains(&name)
}

/// Checks the name of a local user.
///
/// # Errors
/// The rule for such names.
pub fn user(name: &str) -> Result<(), String> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._@-".contains(&byte);
    let is_valid = !name.is_empty() && name.len() <= NAME_CHARS_MAX && name.bytes().all(allowed);
    if !is_valid || is_dots(name) {
        return Err(format!(
            "user name {}: 1 to {NAME_CHARS_MAX} characters of [0-9A-Za-z._@-] are allowed, except `.` and `..`",
            shown(name)
        ));
    }
    Ok(())
}

/// Names from an identity provider belong to people, so they may have more characters than local
/// names.
pub(crate) fn external_user(name: &str) -> Result<(), String> {
    // The Hangul fillers count as letters.
    const INVISIBLE: [char; 4] = ['\u{115f}', '\u{1160}', '\u{3164}', '\u{ffa0}'];
    let allowed =
        |c: char| (c.is_alphanumeric() || "._@-'+·".contains(c)) && !INVISIBLE.contains(&c);
    let is_valid = !name.is_empty() && name.len() <= NAME_CHARS_MAX && name.chars().all(allowed);
    if !is_valid || is_dots(name) {
        return Err(format!(
            "user name {}: 1 to {NAME_CHARS_MAX} bytes of letters, digits and ._@-'+· are allowed, except `.` and `..`",
            shown(name)
        ));
    }
    Ok(())
}

pub(crate) fn role(name: &str) -> Result<(), String> {
    let strange = |c: char| c.is_control() || c.is_whitespace();
    let is_valid = !name.is_empty() && name.chars().count() <= NAME_CHARS_MAX;
    if !is_valid || name.contains(strange) || is_dots(name) {
        return Err(format!(
            "role {}: 1 to {NAME_CHARS_MAX} characters without spaces are allowed, except `.` and `..`",
            shown(name)
        ));
    }
    Ok(())
}

fn granted_permission(right: &Permission) -> Result<(), String> {
    if crate::allow::is_for_review(right) && *right.action == *"r" {
        return Err(format!(
            "resource {}: it allows no reads, so use the action w",
            shown(&right.resource)
        ));
    }
    if right.resource.starts_with(RULES_PREFIX) {
        return Err(format!(
            "resource {}: only the cache can validate ACL rules, so set them with `ACL SETUSER`",
            shown(&right.resource)
        ));
    }
    let names_a_cache = |(cache, _): (&str, &str)| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        !cache.is_empty() && cache.bytes().all(is_plain)
    };
    if right.resource.starts_with(ONE_CACHE_PREFIX)
        && !split_cache(&right.resource).is_some_and(names_a_cache)
    {
        return Err(format!(
            "resource {}: use cache@NAME/PATTERN with the exact name of one cache, or cache/PATTERN for all",
            shown(&right.resource)
        ));
    }
    permission(right)
}

fn permission(permission: &Permission) -> Result<(), String> {
    let Permission { resource, action } = permission;
    let too_long = resource.chars().count() > PATTERN_CHARS_MAX;
    if resource.is_empty() || too_long || resource.contains(char::is_control) {
        return Err(format!(
            "resource {}: 1 to {PATTERN_CHARS_MAX} characters, as in `public:*:*`, are allowed",
            shown(resource)
        ));
    }
    if !["r", "w", "rw"].contains(&action.as_ref()) {
        return Err(format!("action {}: r, w or rw is allowed", shown(action)));
    }
    Ok(())
}

/// Checks that a bcrypt hash can be verified without panic and in bounded time. Hashes may be
/// imported, and one with cost 31 would keep a CPU busy for days.
///
/// # Errors
/// A description of the problem. It does not contain the hash.
pub fn bcrypt_hash(hash: &str) -> Result<(), String> {
    // The message must not contain the hash.
    let wrong = |why: &str| Err(format!("password hash: {why}; a bcrypt hash is needed"));
    let [b'$', b'2', variant, b'$', tens, ones, b'$', rest @ ..] = hash.as_bytes() else {
        return wrong("it does not begin with $2b$ and a cost");
    };
    if !b"aby".contains(variant) {
        return wrong("only the variants 2a, 2b and 2y are allowed");
    }
    if !tens.is_ascii_digit() || !ones.is_ascii_digit() {
        return wrong("the cost is not a number");
    }
    let cost = (tens - b'0') * 10 + (ones - b'0');
    if !(4..=14).contains(&cost) {
        return wrong("the cost is not between 4 and 14");
    }
    let allowed = |byte: &u8| byte.is_ascii_alphanumeric() || b"./".contains(byte);
    if rest.len() != 53 || !rest.iter().all(allowed) {
        return wrong("it is not 60 characters of bcrypt's alphabet");
    }
    Ok(())
}

fn namespace_id(id: &str) -> Result<(), String> {
    if id == PUBLIC_NAMESPACE {
        return Err(format!("namespace {id}: it always exists and cannot be changed"));
    }
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    if id.is_empty() || id.len() > NAME_CHARS_MAX || !id.bytes().all(allowed) {
        return Err(format!(
            "namespace {}: 1 to {NAME_CHARS_MAX} characters of [0-9A-Za-z_-] are allowed",
            shown(id)
        ));
    }
    Ok(())
}

fn namespace(namespace: &Namespace) -> Result<(), String> {
    let Namespace { name, description } = namespace;
    if name.trim().is_empty() || name.chars().count() > NAMESPACE_NAME_CHARS_MAX {
        return Err(format!(
            "namespace name {}: 1 to {NAMESPACE_NAME_CHARS_MAX} characters are allowed",
            shown(name)
        ));
    }
    if description.chars().count() > DESCRIPTION_CHARS_MAX {
        return Err(format!(
            "namespace description: at most {DESCRIPTION_CHARS_MAX} characters are allowed"
        ));
    }
    Ok(())
}

/// Quotes untrusted text for a message, shortened and without control characters.
fn shown(text: &str) -> String {
    let start: String = text.chars().take(NAME_CHARS_MAX).collect();
    let more = if start.len() < text.len() { "…" } else { "" };
    format!("{start:?}{more}")
}

//! External users and API tokens.

use super::{apply, company, hash, view};
use crate::{
    ADMINISTRATOR_ROLE, Access, Action, ApiToken, Change, ExternalUser, GroupRole, Outcome,
    Provider, Resource, TOKEN_TTL, TokenError, check_change, format::rows,
};

fn sync(name: &str, subject: &str, roles: &[&str]) -> Change {
    Change::SyncExternalUser(ExternalUser {
        name: name.into(),
        provider: Provider::Oidc,
        subject: subject.into(),
        roles: roles.iter().map(|role| (*role).into()).collect(),
    })
}

/// A token named `ci` that expires at 1000 ms, and the change that creates it.
fn token(secret: &str, role: &str) -> (String, Change) {
    let (text, token) = ApiToken::generate("ci", secret, 0, Some(1000));
    (text, Change::CreateApiToken { name: "ci".into(), role: role.into(), token, creator: None })
}

fn commit(access: &mut Access, change: Change) -> Outcome {
    let index = view(access).revision.0 + 1;
    apply(access, index, change).outcome
}

#[test]
fn external_user_cannot_take_name_of_another_user() {
    let mut access = company();
    commit(&mut access, Change::CreateUser { name: "Bob".into(), password_hash: hash("bob") });
    assert_eq!(commit(&mut access, sync("ann", "1", &["devs"])), Outcome::Changed);
    for name in ["nacos", "dev", "bob", "ann"] {
        assert_eq!(commit(&mut access, sync(name, "2", &["devs"])), Outcome::Exists("user"));
        assert_eq!(commit(&mut access, sync(name, "2", &[])), Outcome::Unchanged);
    }
    assert!(check_change(&sync("token:ci", "2", &["devs"])).is_err());
}

#[test]
fn external_login_replaces_roles_of_existing_sessions() {
    let mut access = company();
    commit(&mut access, sync("ann", "1", &[ADMINISTRATOR_ROLE]));
    let session = view(&access).issue("ann", 0, TOKEN_TTL, "").expect("there is a key");
    assert!(view(&access).is_administrator("ann"));
    commit(&mut access, sync("ann", "1", &["devs"]));
    assert!(!view(&access).is_administrator("ann"));
    assert!(view(&access).authenticate(&session, 0).is_ok());
    assert_eq!(commit(&mut access, sync("ann", "1", &["devs"])), Outcome::Unchanged);
    commit(&mut access, sync("ann", "1", &[]));
    assert_eq!(view(&access).authenticate(&session, 0), Err(TokenError::UnknownUser));
    commit(&mut access, sync("ann", "2", &["devs"]));
    assert_eq!(view(&access).authenticate(&session, 0), Err(TokenError::Ended));
}

#[test]
fn renamed_external_user_loses_former_name() {
    let mut access = company();
    commit(&mut access, sync("ann", "1", &["devs"]));
    commit(&mut access, sync("anna", "1", &["devs"]));
    assert!(!view(&access).users.contains_key("ann"));
    assert_eq!(view(&access).origins.len(), 1);
}

#[test]
fn external_user_gets_no_password_and_no_local_role() {
    let mut access = company();
    commit(&mut access, sync("ann", "1", &["devs"]));
    for change in [
        Change::reset_password("ann".into(), hash("ann")),
        Change::ReplaceCacheUser { name: "ann".into(), before: None, after: None },
        Change::Grant { user: "ann".into(), role: "ops".into() },
        Change::Revoke { user: Some("ann".into()), role: "devs".into() },
    ] {
        assert_eq!(commit(&mut access, change), Outcome::NotLocal);
    }
    assert_eq!(view(&access).login_hash("ann"), None);
}

#[test]
fn last_local_administrator_cannot_be_removed() {
    let mut access = company();
    commit(&mut access, sync("ann", "1", &[ADMINISTRATOR_ROLE]));
    commit(&mut access, token("secret", ADMINISTRATOR_ROLE).1);
    let remove = |name: &str| Change::RemoveUser { name: name.into() };
    assert_eq!(commit(&mut access, remove("nacos")), Outcome::LastAdministrator);
    assert_eq!(commit(&mut access, remove("ann")), Outcome::Changed);
}

#[test]
fn group_rule_matches_only_whole_names() {
    let rules: [GroupRole; 1] = ["devs=cn=dev,dc=a".parse().expect("a rule")];
    let count = |provider, group: &str| GroupRole::roles(&rules, provider, &[group.into()]).len();
    assert_eq!(count(Provider::Ldap, "CN=Dev,DC=a"), 1);
    assert_eq!(count(Provider::Oidc, "CN=Dev,DC=a"), 0);
    assert_eq!(count(Provider::Ldap, "cn=dev,dc=a,dc=b"), 0);
    assert!(["devs", "devs=", "=dev"].iter().all(|text| text.parse::<GroupRole>().is_err()));
}

#[test]
fn api_token_has_only_its_role_and_expires() {
    let mut access = company();
    let (text, create) = token("secret", "devs");
    commit(&mut access, create.clone());
    assert_eq!(commit(&mut access, create), Outcome::Exists("token"));
    let view = view(&access);
    let principal = view.authenticate(&text, 999).expect("valid");
    assert_eq!(principal.name(), "token:ci");
    assert!(view.allows(&principal, Action::Write, &Resource::Accounts).is_err());
    assert!(view.finds_token(format!("accessToken={text}&a=b").as_bytes(), 0));
    assert_eq!(view.authenticate(&text, 1000), Err(TokenError::ApiTokenExpired));
    let login = crate::VerifiedLogin {
        authorization: view.authorization("token:ci".into()),
        session: None,
    };
    assert_eq!(
        [999, 1000].map(|ms| view.login_status(&login, ms)),
        [crate::LoginStatus::Valid, crate::LoginStatus::Ended]
    );
    for wrong in ["trine_", "trine_ci.", "trine_ci.secreT", "trine_nacos.secret"] {
        assert_eq!(view.authenticate(wrong, 0), Err(TokenError::ApiTokenUnknown));
    }
}

#[test]
fn revoked_api_token_stays_refused_if_name_is_reused() {
    let mut access = company();
    let (text, create) = token("old", ADMINISTRATOR_ROLE);
    commit(&mut access, create);
    let admitted = view(&access).verify_token(&text, 0).expect("valid");
    commit(&mut access, Change::RevokeApiToken { name: "ci".into() });
    assert_eq!(commit(&mut access, token("new", ADMINISTRATOR_ROLE).1), Outcome::Changed);
    assert_eq!(view(&access).authenticate(&text, 0), Err(TokenError::ApiTokenUnknown));
    assert!(!view(&access).still_allows(&admitted, Vec::new));
    assert!(view(&access).is_revoked("token:ci", admitted.logged_in_at));
}

#[test]
fn long_lived_api_token_nears_its_limit_before_it_expires() {
    const HOUR_MS: u64 = 3_600_000;
    for (hours, hours_left, percent) in
        [(100, 20, 80), (9000, 14 * 24, 80), (9000, 2000, 0), (100, 0, 0), (10, 1, 0)]
    {
        let (_, token) = ApiToken::generate("ci", "secret", 0, Some(hours * HOUR_MS));
        let mut access = company();
        let create =
            Change::CreateApiToken { name: "ci".into(), role: "devs".into(), token, creator: None };
        commit(&mut access, create);
        let [.., lifetime] = view(&access).limit_usage((hours - hours_left) * HOUR_MS);
        assert_eq!(lifetime.percent, percent, "{hours_left} of {hours} hours are left");
    }
}

#[test]
fn api_token_ends_with_its_role() {
    let mut access = company();
    let (text, create) = token("secret", "devs");
    commit(&mut access, create);
    commit(&mut access, Change::Revoke { user: None, role: "devs".into() });
    assert_eq!(view(&access).authenticate(&text, 0), Err(TokenError::ApiTokenUnknown));
}

#[test]
fn api_token_is_restored_from_rows_without_secret() {
    let (text, create) = token("secret", "devs");
    let mut restored = crate::View::empty();
    for row in apply(&mut company(), 9, create).rows {
        let value = row.value.as_deref().expect("a new row");
        assert_eq!(memchr::memmem::find(value, b"secret"), None);
        rows::read(&row).expect("a valid row").apply_to(&mut restored);
    }
    assert!(restored.authenticate(&text, 0).is_ok());
}

#[test]
fn external_name_may_have_letters_of_any_script() {
    for (sent, name) in [("O'Brien", "o'brien"), ("a+b@c", "a+b@c"), ("张伟", "张伟"), ("İÉ", "ié")]
    {
        assert_eq!(ExternalUser::canonical_name(sent), Some(name.into()));
        assert_eq!(check_change(&sync(name, "1", &["devs"])), Ok(()));
        assert_eq!(check_change(&Change::RemoveUser { name: name.into() }), Ok(()));
    }
    for name in ["a b", "a:b", "a\u{202e}", "a\u{200b}", "a\u{3164}", "..", &"张".repeat(22)] {
        assert_eq!(ExternalUser::canonical_name(name), None, "{name}");
    }
}

//! Logouts, and the status of logins after each kind of change.

use super::{company, hash, key};
use crate::{
    Access, Change, Command, ENDED_SESSIONS_MAX, LoginStatus, TOKEN_TTL, TokenError, VerifiedLogin,
};
use base::LogIndex;

const DAY_MS: u64 = 86_400_000;

fn apply(access: &mut Access, change: Change, at_ms: u64) {
    access.apply(LogIndex(access.view().revision.0 + 1), &Command { change, at_ms });
}

fn log_in(access: &Access, user: &str, at_ms: u64, nonce: &str) -> (String, VerifiedLogin) {
    let token = access.view().issue(user, at_ms, TOKEN_TTL, nonce).unwrap();
    let login = access.view().verify_login(&token, at_ms).unwrap();
    (token, login)
}

fn logout(login: &VerifiedLogin) -> Change {
    Change::EndSession { name: login.authorization.user.clone(), session: login.session.unwrap() }
}

fn end_new_sessions(access: &mut Access, count: usize, at_ms: u64) {
    for number in 0..count {
        let (_, login) = log_in(access, "dev", at_ms, &number.to_string());
        apply(access, logout(&login), at_ms);
    }
}

#[test]
fn each_change_leads_to_its_status() {
    let (_, login) = log_in(&company(), "dev", 0, "own");
    let (_, sibling) = log_in(&company(), "dev", 0, "sibling");
    let password = |keeps_tokens| Change::ChangePassword {
        name: "dev".into(),
        password_hash: hash("new"),
        authorized_at: None,
        keeps_tokens,
    };
    for (change, expected) in [
        (Change::RemoveUser { name: "dev".into() }, LoginStatus::Revoked),
        (password(false), LoginStatus::Revoked),
        (password(true), LoginStatus::Valid),
        (logout(&login), LoginStatus::Ended),
        (logout(&sibling), LoginStatus::Valid),
        (Change::RotateTokenKey { key: key(9), grace_ms: 0 }, LoginStatus::Ended),
        (Change::RotateTokenKey { key: key(9), grace_ms: 1000 }, LoginStatus::Valid),
    ] {
        let mut access = company();
        apply(&mut access, change.clone(), 0);
        for now_ms in [0, DAY_MS] {
            assert_eq!(
                access.view().login_status(&login, now_ms),
                expected,
                "{change:?} at {now_ms}"
            );
        }
    }
}

#[test]
fn too_many_logouts_end_all_sessions_of_that_user() {
    let mut access = company();
    let [(own, _), (foreign, _)] = ["dev", "nacos"].map(|user| log_in(&access, user, 0, "kept"));
    end_new_sessions(&mut access, ENDED_SESSIONS_MAX, 0);
    assert!(access.view().authenticate(&own, 0).is_ok());
    end_new_sessions(&mut access, 1, 0);
    assert_eq!(access.view().authenticate(&own, 0), Err(TokenError::LoggedOut));
    assert!(access.view().authenticate(&foreign, 0).is_ok());
    let (_, next) = log_in(&access, "dev", 0, "next");
    assert_eq!(access.view().login_status(&next, 0), LoginStatus::Valid);
}

#[test]
fn logouts_of_expired_tokens_no_longer_count() {
    let mut access = company();
    end_new_sessions(&mut access, ENDED_SESSIONS_MAX, 0);
    let (token, _) = log_in(&access, "dev", DAY_MS, "kept");
    end_new_sessions(&mut access, ENDED_SESSIONS_MAX, DAY_MS);
    assert!(access.view().authenticate(&token, DAY_MS).is_ok());
}

#[test]
fn forged_login_ends_with_its_key_and_password() {
    let mut access = company();
    let (_, mut login) = log_in(&access, "dev", 0, "");
    login.authorization.logged_in_at.0 = u64::MAX;
    apply(&mut access, Change::RotateTokenKey { key: key(9), grace_ms: 0 }, 0);
    apply(
        &mut access,
        Change::ChangePassword {
            name: "dev".into(),
            password_hash: hash("new"),
            authorized_at: None,
            keeps_tokens: false,
        },
        0,
    );
    assert_eq!(access.view().login_status(&login, 0), LoginStatus::Revoked);
}

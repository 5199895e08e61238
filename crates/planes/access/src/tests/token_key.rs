//! Rotation of the token key.

use super::{company, key};
use crate::{
    Access, Applied, Authorization, Change, Command, Input, Outcome, RETIRED_KEYS_MAX, Secret,
    TOKEN_TTL, TokenKeyRow, check_change,
};
use base::{LogIndex, Now, Revision};

const HOUR_MS: u64 = 3_600_000;

fn rotate(access: &mut Access, at_ms: u64, grace_ms: u64) -> Applied {
    let index = access.view().revision.0 + 1;
    let change = Change::RotateTokenKey { key: key(100 + index as u8), grace_ms };
    access.apply(LogIndex(index), &Command { change, at_ms })
}

fn issue(access: &Access) -> String {
    access.view().issue("nacos", 0, TOKEN_TTL, "").expect("there is a key")
}

fn accepts(access: &Access, token: &str, now_ms: u64) -> bool {
    access.view().authenticate(token, now_ms).is_ok()
}

#[test]
fn old_key_is_valid_until_the_grace_period_ends() {
    let mut access = company();
    let old = issue(&access);
    rotate(&mut access, 1000, 500);
    assert!(accepts(&access, &old, 1499));
    assert!(!accepts(&access, &old, 1500));
    assert!(accepts(&access, &issue(&access), 1500));
}

#[test]
fn lagging_node_accepts_new_tokens_early_in_a_long_grace() {
    let lagging = company();
    let mut access = company();
    rotate(&mut access, 0, 6 * HOUR_MS);
    for (now_ms, has_old_key) in [(0, true), (HOUR_MS - 1000, true), (HOUR_MS, false)] {
        let token = access.view().issue("nacos", now_ms, TOKEN_TTL, "").expect("there is a key");
        assert_eq!(accepts(&lagging, &token, now_ms), has_old_key);
        assert!(accepts(&access, &token, now_ms + 5 * HOUR_MS - 1));
    }
}

#[test]
fn second_rotation_never_extends_a_grace_period() {
    for (grace_ms, end_ms) in [(100, 200), (9000, 500)] {
        let mut access = company();
        let old = issue(&access);
        rotate(&mut access, 0, 500);
        rotate(&mut access, 100, grace_ms);
        assert!(accepts(&access, &old, end_ms - 1));
        assert!(!accepts(&access, &old, end_ms));
    }
}

#[test]
fn immediate_rotation_revokes_all_keys_on_any_clock() {
    let mut access = company();
    let mut tokens = vec![issue(&access)];
    for _ in 0..RETIRED_KEYS_MAX {
        assert_eq!(rotate(&mut access, 1000, 500).outcome, Outcome::Changed);
        tokens.push(issue(&access));
    }
    assert!(matches!(rotate(&mut access, 1000, 500).outcome, Outcome::Full { .. }));
    assert!(tokens.iter().all(|token| accepts(&access, token, 0)));
    rotate(&mut access, 1000, 0);
    assert!(!tokens.iter().any(|token| accepts(&access, token, 0)));
}

#[test]
fn expired_keys_make_room() {
    let mut access = company();
    for round in 0..=RETIRED_KEYS_MAX as u64 {
        assert_eq!(rotate(&mut access, round * 500, 500).outcome, Outcome::Changed);
    }
}

#[test]
fn write_admitted_with_a_revoked_key_has_no_effect() {
    let mut access = company();
    let admitted = access.view().authorization("nacos".into());
    let forged = Authorization { logged_in_at: Revision(u64::MAX), ..admitted };
    rotate(&mut access, 0, 500);
    assert!(access.view().still_allows(&forged, Vec::new));
    rotate(&mut access, 0, 0);
    let later = access.view().authorization("nacos".into());
    rotate(&mut access, 0, 500);
    assert!(!access.view().still_allows(&forged, Vec::new));
    assert!(access.view().still_allows(&later, Vec::new));
}

#[test]
fn rows_with_keys_are_recognized_and_restored() {
    let mut access = company();
    let rows = rotate(&mut access, 0, 500).rows;
    let kinds: Vec<_> = rows.iter().map(|row| TokenKeyRow::of(row.table, &row.key)).collect();
    assert_eq!(kinds, [Some(TokenKeyRow::Current), Some(TokenKeyRow::Retired), None]);
    let mut restored = company();
    restored.step(Now::START, Input::Restore(rows));
    assert_eq!(restored.view(), access.view());
}

#[test]
fn short_key_and_long_grace_period_are_refused() {
    let longest = 24 * HOUR_MS;
    let check = |key, grace_ms| check_change(&Change::RotateTokenKey { key, grace_ms });
    assert_eq!(check(key(1), longest), Ok(()));
    assert!(check(key(1), longest + 1).is_err());
    assert!(check(Secret::new(vec![1; 31]), 0).is_err());
}

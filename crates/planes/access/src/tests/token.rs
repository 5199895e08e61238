//! Tests of the token validation.

use super::{apply, company, hash, view};
use crate::{
    CacheUser, Change, Principal, TOKEN_BYTES_MAX, TOKEN_CLOCK_SKEW_MAX, TOKEN_TTL, TokenError,
    View,
};
use base::Duration;
use base64::{
    Engine,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use hmac::{Hmac, KeyInit, Mac};
use proptest::prelude::*;
use sha2::{Sha256, Sha512};

const NOW_MS: u64 = 1_700_000_000_000;
const NOW: u64 = NOW_MS / 1000;
const HS256: &str = r#"{"alg":"HS256"}"#;

fn claims(exp: impl std::fmt::Display) -> String {
    format!(r#"{{"sub":"dev","exp":{exp},"rev":4}}"#)
}

fn signed(key: &[u8], header: &str, claims: &str) -> String {
    let text = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims));
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("any length");
    mac.update(text.as_bytes());
    format!("{text}.{}", URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes()))
}

fn ours(header: &str, claims: &str) -> String {
    signed(&[7; 32], header, claims)
}

fn refused(view: &View, what: &str, token: &str, error: TokenError) {
    assert_eq!(view.authenticate(token, NOW_MS), Err(error), "{what}");
}

#[test]
fn issued_token_is_valid_until_expiry_or_user_removal() {
    let mut access = company();
    let token = view(&access).issue("dev", NOW_MS, TOKEN_TTL, "").expect("there is a key");
    let dev = Ok(Principal::User("dev".into()));
    let end_ms = NOW_MS + TOKEN_TTL.as_millis() as u64;
    assert_eq!(view(&access).authenticate(&token, NOW_MS), dev);
    assert_eq!(view(&access).authenticate(&token, end_ms - 1), dev);
    assert_eq!(view(&access).authenticate(&token, end_ms), Err(TokenError::Expired));
    // The clock of this node is behind that of the issuing node.
    let skew_ms = TOKEN_CLOCK_SKEW_MAX.as_millis() as u64;
    assert_eq!(view(&access).authenticate(&token, NOW_MS - skew_ms), dev);
    let early = NOW_MS - skew_ms - 1000;
    assert_eq!(view(&access).authenticate(&token, early), Err(TokenError::LivesTooLong));
    apply(&mut access, 9, Change::RemoveUser { name: "dev".into() });
    refused(view(&access), "user removed", &token, TokenError::UnknownUser);
    let long = view(&access).issue("nacos", NOW_MS, Duration::MAX, "").expect("there is a key");
    assert!(view(&access).authenticate(&long, NOW_MS).is_ok(), "cut to TOKEN_TTL");
    assert_eq!(View::empty().issue("dev", NOW_MS, TOKEN_TTL, ""), None);
    assert_eq!(View::empty().authenticate(&token, NOW_MS), Err(TokenError::NoKey));
}

#[test]
fn token_signed_with_published_secret_is_refused() {
    let access = company();
    let published = "SecretKey012345678901234567890123456789012345678901234567890123456789";
    let keys = [
        published.as_bytes().to_vec(),
        STANDARD.decode(&published[..68]).expect("base64"),
        published.as_bytes()[..32].to_vec(),
        b"VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=".to_vec(),
        STANDARD.decode("VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=").expect("base64"),
        b"security".to_vec(),
        Vec::new(),
        vec![0; 32],
    ];
    for key in keys {
        let token = signed(&key, HS256, &claims(NOW + 60));
        refused(view(&access), &format!("{key:?}"), &token, TokenError::Signature);
    }
}

#[test]
fn token_with_other_header_than_hs256_is_refused() {
    let access = company();
    for header in [
        r#"{"alg":"none"}"#,
        r#"{"alg":"None"}"#,
        r#"{"alg":"NONE"}"#,
        r#"{"alg":"hs256"}"#,
        r#"{"alg":"HS384"}"#,
        r#"{"alg":"HS512"}"#,
        r#"{"alg":"RS256"}"#,
        r#"{"alg":"ES256"}"#,
        r#"{"alg":"HS256 "}"#,
        r#"{"alg":["HS256"]}"#,
        r#"{"alg":null}"#,
        r#"{"alg":"HS256","alg":"none"}"#,
        r#"{"alg":"HS256","kid":"../../dev/null"}"#,
        r#"{"alg":"HS256","jwk":{"kty":"oct","k":""}}"#,
        r#"{"alg":"HS256","jku":"http://evil"}"#,
        r#"{"alg":"HS256","crit":["exp"]}"#,
        r#"{"alg":"HS256","typ":"JWE"}"#,
        r#"{"typ":"JWT"}"#,
        "{}",
        "",
        "null",
        "HS256",
    ] {
        let token = ours(header, &claims(NOW + 60));
        refused(view(&access), header, &token, TokenError::Header);
    }
    for header in [HS256, r#"{"alg":"HS256","typ":"JWT"}"#, r#"{ "typ":"JWT", "alg":"HS256" }"#] {
        let token = ours(header, &claims(NOW + 60));
        assert!(view(&access).authenticate(&token, NOW_MS).is_ok(), "{header}");
    }
}

#[test]
fn token_with_wrong_signature_is_refused() {
    let access = company();
    let token = ours(HS256, &claims(NOW + 60));
    let (text, signature) = token.rsplit_once('.').expect("three parts");
    let (_, middle) = text.split_once('.').expect("three parts");
    let raw = URL_SAFE_NO_PAD.decode(signature).expect("base64");
    let other = URL_SAFE_NO_PAD.encode(r#"{"sub":"nacos","exp":1700000060}"#);
    let mut sha512 = Hmac::<Sha512>::new_from_slice(&[7; 32]).expect("any length");
    sha512.update(text.as_bytes());
    let sha512 = sha512.finalize().into_bytes();
    let [head, signature_of] = [URL_SAFE_NO_PAD.encode(HS256), signature.to_string()];
    for (what, token) in [
        ("no signature", format!("{text}.")),
        ("half a signature", format!("{text}.{}", URL_SAFE_NO_PAD.encode(&raw[..16]))),
        ("a longer one", format!("{text}.{}", URL_SAFE_NO_PAD.encode([&raw[..], &[0]].concat()))),
        ("another user", format!("{head}.{other}.{signature_of}")),
        ("another algorithm's", format!("{text}.{}", URL_SAFE_NO_PAD.encode(sha512))),
        ("its first half", format!("{text}.{}", URL_SAFE_NO_PAD.encode(&sha512[..32]))),
    ] {
        refused(view(&access), what, &token, TokenError::Signature);
    }
    for (what, token) in [
        ("empty", String::new()),
        ("dots", "..".repeat(9)),
        ("two parts", text.to_string()),
        ("four parts", format!("{token}.{signature}")),
        ("padded", format!("{token}=")),
        ("standard alphabet", token.replace(middle, "+/+/")),
        ("spaces", format!("{token} ")),
        ("with its scheme", format!("Bearer {token}")),
        ("not ASCII", format!("{token}ü")),
        ("too long", "a".repeat(TOKEN_BYTES_MAX + 1)),
    ] {
        refused(view(&access), what, &token, TokenError::Malformed);
    }
}

#[test]
fn new_token_is_valid_on_a_clock_that_is_hours_behind() {
    let access = company();
    let token = view(&access).issue("dev", NOW_MS, TOKEN_TTL, "").expect("there is a key");
    for minutes in [6, 60, 14 * 60] {
        let found = view(&access).authenticate(&token, NOW_MS - minutes * 60_000);
        assert_eq!(found, Ok(Principal::User("dev".into())), "{minutes} minutes behind");
    }
}

#[test]
fn token_with_invalid_expiry_is_refused() {
    let access = company();
    let max = (TOKEN_TTL + TOKEN_CLOCK_SKEW_MAX).as_secs();
    for (exp, error) in [
        ("0".to_string(), TokenError::Expired),
        (format!("{}", NOW - 1), TokenError::Expired),
        (format!("{NOW}"), TokenError::Expired),
        (format!("{}", NOW + max + 1), TokenError::LivesTooLong),
        ("253402300799".into(), TokenError::LivesTooLong),
        (format!("{NOW_MS}"), TokenError::LivesTooLong),
        (format!("{}", u64::MAX), TokenError::LivesTooLong),
        ("18446744073709551616".into(), TokenError::Claims),
        ("-1".into(), TokenError::Claims),
        (format!("{}.5", NOW + 60), TokenError::Claims),
        ("1e10".into(), TokenError::Claims),
        (format!("\"{}\"", NOW + 60), TokenError::Claims),
        ("null".into(), TokenError::Claims),
        ("true".into(), TokenError::Claims),
    ] {
        refused(view(&access), &exp, &ours(HS256, &claims(&exp)), error);
    }
    assert!(view(&access).authenticate(&ours(HS256, &claims(NOW + max)), NOW_MS).is_ok());
    for text in [
        r#"{"sub":"dev"}"#,
        r#"{"exp":1700000060}"#,
        r#"{"sub":7,"exp":1700000060}"#,
        r#"{"sub":"dev","exp":1,"exp":1700000060}"#,
        "[]",
        "",
    ] {
        refused(view(&access), text, &ours(HS256, text), TokenError::Claims);
    }
    let nobody = ours(HS256, r#"{"sub":"","exp":1700000060}"#);
    refused(view(&access), "no name", &nobody, TokenError::UnknownUser);
    // Unknown claims are ignored, even deeply nested ones.
    let (open, close) = ("[".repeat(900), "]".repeat(900));
    let deep = format!(r#"{{"x":{open}{close},"sub":"dev","exp":1700000060,"rev":4}}"#);
    assert!(view(&access).authenticate(&ours(HS256, &deep), NOW_MS).is_ok());
}

fn change_password(seed: &str, keeps_tokens: bool, authorized_at: Option<u64>) -> Change {
    let authorized_at = authorized_at.map(base::Revision);
    Change::ChangePassword {
        name: "app".into(),
        password_hash: hash(seed),
        keeps_tokens,
        authorized_at,
    }
}

#[test]
fn reset_disabling_and_removal_end_tokens() {
    let set = |seed| Change::reset_password("app".into(), hash(seed));
    let user = |rules: &str| Some(CacheUser { password_hash: hash("app"), rules: rules.into() });
    let replace = |before, after| Change::ReplaceCacheUser { name: "app".into(), before, after };
    let remove = Change::RemoveUser { name: "app".into() };
    let create = Change::CreateUser { name: "app".into(), password_hash: hash("app") };
    for (changes, expected) in [
        (vec![set("new")], false),
        (vec![set("new"), set("app")], false),
        (vec![change_password("new", false, None)], false),
        (vec![remove, create], false),
        (vec![replace(user("on"), None), replace(None, user("on"))], false),
        (vec![replace(user("on"), user("off")), replace(user("off"), user("on"))], false),
        (vec![set("app")], true),
        (vec![change_password("new", true, None)], true),
        (vec![replace(user("on"), user("on +get"))], true),
        (
            vec![Change::Initialize { token_key: super::key(8), password_hash: None, protocol: 7 }],
            true,
        ),
    ] {
        let mut access = company();
        apply(&mut access, 9, replace(None, user("on")));
        let behind = view(&access).clone();
        let old = behind.issue("app", NOW_MS, TOKEN_TTL, "").expect("there is a key");
        for (index, change) in (10..).zip(&changes) {
            apply(&mut access, index, change.clone());
        }
        assert_eq!(view(&access).authenticate(&old, NOW_MS).is_ok(), expected, "{changes:?}");
        let new = view(&access).issue("app", NOW_MS, TOKEN_TTL, "").expect("there is a key");
        assert!(view(&access).authenticate(&new, NOW_MS).is_ok(), "{changes:?}");
        assert!(behind.authenticate(&new, NOW_MS).is_ok(), "{changes:?}");
    }
}

#[test]
fn own_change_that_began_before_a_reset_is_refused() {
    let mut access = company();
    apply(&mut access, 9, Change::CreateUser { name: "app".into(), password_hash: hash("app") });
    apply(&mut access, 10, change_password("reset", false, None));
    let late = apply(&mut access, 11, change_password("stolen", false, Some(9)));
    assert_eq!(late.outcome, crate::Outcome::Conflict);
    assert_eq!(view(&access).login_hash("app"), Some(&*hash("reset")));
}

#[test]
fn token_is_found_among_other_bytes() {
    let access = company();
    let token = view(&access).issue("dev", NOW_MS, TOKEN_TTL, "").expect("there is a key");
    let finds = |text: &str| view(&access).finds_token(text.as_bytes(), NOW_MS);
    // In a gRPC message, the next field begins with a byte that could be part of a token.
    assert!(finds(&token) && finds(&format!("a=1&accessToken={token}B")));
    assert!(!finds(&token[..token.len() - 1]) && !finds(&token.replacen(".e", ".f", 1)));
}

#[test]
fn disabled_user_cannot_log_in() {
    let mut access = company();
    let after = Some(CacheUser { password_hash: hash("app"), rules: "off +get".into() });
    apply(&mut access, 9, Change::ReplaceCacheUser { name: "app".into(), before: None, after });
    assert_eq!(view(&access).login_hash("app"), None);
}

proptest! {
    #[test]
    fn altered_token_is_refused_without_echo(at: proptest::sample::Index, with in any::<char>()) {
        let access = company();
        let token = view(&access).issue("dev", NOW_MS, TOKEN_TTL, "").expect("there is a key");
        let mut chars: Vec<char> = token.chars().collect();
        let at = at.index(chars.len());
        prop_assume!(chars[at] != with);
        chars[at] = with;
        let changed: String = chars.into_iter().collect();
        let error = view(&access).authenticate(&changed, NOW_MS).expect_err("changed");
        let text = format!("{error} {error:?}");
        prop_assert!(token.split('.').all(|part| !text.contains(part)));
    }

    #[test]
    fn random_token_is_refused(token in "[-_a-zA-Z0-9.]{0,200}|\\PC{0,200}") {
        prop_assert!(view(&company()).authenticate(&token, NOW_MS).is_err());
    }
}

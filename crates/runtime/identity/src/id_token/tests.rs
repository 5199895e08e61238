//! Valid and forged ID tokens.

use super::{Claims, Expected, KeySet, NOT_SIGNED, WRONG_AUDIENCE, verify};
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD as BASE64};
use ring::{
    hmac,
    signature::{Ed25519KeyPair, KeyPair},
};
use serde_json::{Value, json};

fn key(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).expect("32 bytes")
}

/// Header and claims of a valid token, with these changes. `null` removes a claim.
fn message(algorithm: &str, changes: &Value) -> String {
    let exp = jsonwebtoken::get_current_timestamp() + 3600;
    let mut claims =
        json!({ "iss": "https://a", "aud": "trine", "sub": "1", "nonce": "n", "exp": exp });
    let fields = claims.as_object_mut().expect("an object");
    fields.extend(changes.as_object().expect("an object").clone());
    fields.retain(|_, value| !value.is_null());
    [json!({ "alg": algorithm }), claims].map(|part| BASE64.encode(part.to_string())).join(".")
}

fn signed(seed: u8, changes: &Value) -> String {
    let message = message("EdDSA", changes);
    format!("{message}.{}", BASE64.encode(key(seed).sign(message.as_bytes())))
}

fn check(token: &str) -> Result<Claims, &'static str> {
    let public = BASE64.encode(key(1).public_key());
    let keys = vec![
        json!({ "kty": "unknown" }),
        json!({ "kty": "oct", "k": public }),
        json!({ "kty": "OKP", "crv": "Ed25519", "x": public }),
    ];
    let expected = Expected { issuer: "https://a", client_id: "trine", nonce: Some("n") };
    verify(token, &KeySet { keys }, &expected)
}

#[test]
fn valid_id_token_names_user_and_groups() {
    let changes = json!({ "name": "Ann", "groups": ["a", 1], "team": "b", "email": "ann@a" });
    let claims = check(&signed(1, &changes)).expect("valid");
    assert_eq!(claims.user_name("name"), Ok("ann".into()));
    assert_eq!([claims.groups("groups"), claims.groups("team")].concat(), ["a", "b"]);
    assert!(claims.user_name("email").is_err(), "the address is not verified");
}

#[test]
fn id_token_with_wrong_claim_is_rejected() {
    for (changes, why) in [
        (json!({ "iss": "https://b" }), "the ID token has a wrong issuer"),
        (json!({ "aud": "other" }), WRONG_AUDIENCE),
        (json!({ "aud": ["trine", "other"] }), WRONG_AUDIENCE),
        (json!({ "azp": "other" }), WRONG_AUDIENCE),
        (json!({ "nonce": "other" }), "the ID token has a wrong nonce"),
        (json!({ "exp": 1 }), "the ID token has expired"),
        (json!({ "nbf": u32::MAX }), "the ID token is not valid yet"),
    ] {
        assert_eq!(check(&signed(1, &changes)).err(), Some(why), "{changes}");
    }
}

#[test]
fn id_token_with_missing_claim_is_rejected() {
    for claim in ["iss", "aud", "sub", "nonce", "exp"] {
        assert!(check(&signed(1, &json!({ claim: null }))).is_err(), "{claim}");
    }
}

#[test]
fn id_token_without_signature_of_provider_is_rejected() {
    let none = json!({});
    let symmetric = message("HS256", &none);
    let public_key = hmac::Key::new(hmac::HMAC_SHA256, key(1).public_key().as_ref());
    let tag = BASE64.encode(hmac::sign(&public_key, symmetric.as_bytes()));
    for token in [
        message("none", &none) + ".",
        message("EdDSA", &none) + ".",
        signed(2, &none),
        format!("{symmetric}.{tag}"),
    ] {
        assert_eq!(check(&token).err(), Some(NOT_SIGNED), "{token}");
    }
}

#[test]
fn user_info_of_another_subject_is_rejected() {
    let mut claims = check(&signed(1, &json!({}))).expect("valid");
    let other = serde_json::from_value(json!({ "sub": "2", "groups": ["a"] })).expect("claims");
    assert!(claims.add(other).is_err());
}

#[test]
fn verification_of_one_email_does_not_cover_another() {
    let verified = json!({ "sub": "1", "email": "ann@a", "email_verified": true });
    for (token, user_info, is_accepted) in [
        (json!({ "email": "ann@a" }), verified.clone(), true),
        (json!({ "email": "boss@a" }), verified, false),
        (json!({ "email_verified": true }), json!({ "sub": "1", "email": "boss@a" }), false),
    ] {
        let mut claims = check(&signed(1, &token)).expect("valid");
        claims.add(serde_json::from_value(user_info).expect("claims")).expect("same subject");
        assert_eq!(claims.user_name("email").is_ok(), is_accepted, "{token}");
    }
}

#[test]
fn nested_claim_is_found_also_if_names_contain_dots() {
    let changes =
        json!({ "https://a.b/groups": ["url"], "access": { "my.app": { "roles": ["app"] } } });
    let mut claims = check(&signed(1, &changes)).expect("valid");
    let user_info =
        json!({ "sub": "1", "access": { "roles": ["added"], "my.app": { "roles": ["ignored"] } } });
    claims.add(serde_json::from_value(user_info).expect("claims")).expect("the same subject");
    let groups = ["https://a.b/groups", "access.my.app.roles", "access.roles", "access"]
        .map(|it| claims.groups(it));
    assert_eq!(groups.concat(), ["url", "app", "added"]);
    assert!(claims.describe("roles").contains(" access.my.app.roles"));
}

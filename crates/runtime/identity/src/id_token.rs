//! Validation of ID tokens (OpenID Connect Core, section 3.1.3.7). Errors are fixed texts, which
//! clients may read.

#[cfg(test)]
mod tests;

use crate::ring_verifier;
use access::ExternalUser;
use jsonwebtoken::{DecodingKey, Validation, errors::ErrorKind, jwk::Jwk};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::sync::Arc;

/// Tolerated difference between the clocks of the provider and of this node.
const CLOCK_SKEW_S: u64 = 60;
const NOT_SIGNED: &str = "the ID token is not signed with a key of the provider";
const WRONG_AUDIENCE: &str = "the ID token has a wrong audience";

/// The provider's public keys. They are parsed one by one, so that a key of an unknown kind does
/// not spoil the others.
#[derive(Deserialize)]
pub(super) struct KeySet {
    keys: Vec<Value>,
}

/// Values that an ID token must contain.
pub(super) struct Expected<'a> {
    pub(super) issuer: &'a str,
    pub(super) client_id: &'a str,
    /// `None` in the device flow, which has no nonce.
    pub(super) nonce: Option<&'a str>,
}

/// The provider's statements about a user.
#[derive(Deserialize)]
pub(super) struct Claims {
    pub(super) sub: String,
    #[serde(flatten)]
    others: Map<String, Value>,
}

pub(super) fn verify(
    token: &str,
    keys: &KeySet,
    expected: &Expected<'_>,
) -> Result<Claims, &'static str> {
    ring_verifier::install();
    let header = jsonwebtoken::decode_header(token).map_err(|_| NOT_SIGNED)?;
    // The token may choose the algorithm, because `ring_verifier` offers only asymmetric ones that
    // fit the key.
    let mut validation = Validation::new(header.alg);
    validation.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
    validation.set_issuer(&[expected.issuer]);
    validation.set_audience(&[expected.client_id]);
    validation.validate_nbf = true;
    validation.leeway = CLOCK_SKEW_S;
    for key in keys.candidates(header.kid.as_deref()) {
        let error = match jsonwebtoken::decode::<Claims>(token, &key, &validation) {
            Ok(decoded) => return decoded.claims.check(expected).map(|()| decoded.claims),
            Err(error) => error,
        };
        match error.kind() {
            ErrorKind::InvalidSignature | ErrorKind::InvalidAlgorithm => {}
            ErrorKind::InvalidIssuer => return Err("the ID token has a wrong issuer"),
            ErrorKind::InvalidAudience => return Err(WRONG_AUDIENCE),
            ErrorKind::ExpiredSignature => return Err("the ID token has expired"),
            ErrorKind::ImmatureSignature => return Err("the ID token is not valid yet"),
            _ => return Err("the ID token is malformed"),
        }
    }
    Err(NOT_SIGNED)
}

impl KeySet {
    /// The signing keys with this id, or all of them.
    fn candidates(&self, id: Option<&str>) -> impl Iterator<Item = DecodingKey> {
        self.keys
            .iter()
            .filter(move |key| key["use"] != "enc" && id.is_none_or(|id| key["kid"] == id))
            .filter_map(|key| DecodingKey::from_jwk(&Jwk::deserialize(key).ok()?).ok())
    }
}

impl Claims {
    /// The rules that OIDC adds to those of JWT.
    fn check(&self, expected: &Expected<'_>) -> Result<(), &'static str> {
        let audiences = self.others.get("aud").and_then(Value::as_array).map_or(1, Vec::len);
        if (audiences > 1 || self.has("azp")) && self.text("azp") != Some(expected.client_id) {
            return Err(WRONG_AUDIENCE);
        }
        if expected.nonce.is_some() && self.text("nonce") != expected.nonce {
            return Err("the ID token has a wrong nonce");
        }
        if self.sub.is_empty() {
            return Err("the ID token has no subject");
        }
        Ok(())
    }

    pub(super) fn has(&self, claim: &str) -> bool {
        claim == "sub" || self.get(claim).is_some()
    }

    /// Adds the claims from the user info endpoint that the ID token lacks.
    pub(super) fn add(&mut self, mut user_info: Self) -> Result<(), &'static str> {
        if user_info.sub != self.sub {
            return Err("the user info describes another subject");
        }
        // `email_verified` describes only the address that comes with it.
        if !self.has("email") {
            self.others.remove("email_verified");
        } else if self.text("email") != user_info.text("email") {
            user_info.others.remove("email_verified");
        }
        add_missing(&mut self.others, user_info.others);
        Ok(())
    }

    pub(super) fn user_name(&self, claim: &str) -> Result<Arc<str>, &'static str> {
        if claim == "email" && self.others.get("email_verified") != Some(&Value::Bool(true)) {
            return Err("the provider has not verified the email address");
        }
        let name = self.text(claim).ok_or("the provider did not send the claim oidc.name_claim")?;
        ExternalUser::canonical_name(name)
            .ok_or("the user name must be 1 to 64 bytes of letters, digits and ._@-'+·")
    }

    /// The claim may be a list or a single name.
    pub(super) fn groups(&self, claim: &str) -> Vec<String> {
        match self.get(claim) {
            Some(Value::Array(all)) => {
                all.iter().filter_map(Value::as_str).map(str::to_owned).collect()
            }
            Some(Value::String(one)) => vec![one.clone()],
            Some(_) | None => Vec::new(),
        }
    }

    /// Says for the log whether a claim was sent. It contains no values, because they may be
    /// personal data.
    pub(super) fn describe(&self, claim: &str) -> String {
        let state = match self.get(claim) {
            Some(Value::String(_)) => return format!("the claim {claim}"),
            Some(Value::Array(all)) if all.iter().all(Value::is_string) => {
                return format!("the claim {claim}");
            }
            Some(_) => "is not a name or a list of names",
            None => "is missing",
        };
        format!("the claim {claim} {state}; received: {}", paths(&self.others).join(" "))
    }

    fn get(&self, claim: &str) -> Option<&Value> {
        find(&self.others, claim)
    }

    fn text(&self, claim: &str) -> Option<&str> {
        if claim == "sub" { Some(&self.sub) } else { self.get(claim)?.as_str() }
    }
}

/// The value at a path such as `realm_access.roles`. A name may itself contain dots, like a URL,
/// and the longest one wins.
fn find<'a>(claims: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    claims.get(path).or_else(|| {
        path.rmatch_indices('.')
            .find_map(|(dot, _)| find(claims.get(&path[..dot])?.as_object()?, &path[dot + 1..]))
    })
}

fn paths(claims: &Map<String, Value>) -> Vec<String> {
    let mut all = Vec::new();
    for (name, value) in claims {
        match value.as_object() {
            Some(nested) => all.extend(paths(nested).iter().map(|path| format!("{name}.{path}"))),
            None => all.push(name.clone()),
        }
    }
    all
}

fn add_missing(claims: &mut Map<String, Value>, more: Map<String, Value>) {
    for (name, value) in more {
        match (claims.get_mut(&name), value) {
            (Some(Value::Object(nested)), Value::Object(more)) => add_missing(nested, more),
            (Some(_), _) => {}
            (None, value) => {
                claims.insert(name, value);
            }
        }
    }
}

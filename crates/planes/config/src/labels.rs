//! Gray rules that match the labels of a client, with the expressions of Nacos's rule type `tagv2`.
//!
//! `zone=a,b` matches clients whose label `zone` is `a` or `b`. From syntax version 1.1.0 on, `&&`
//! and `||` combine such conditions. `&&` has higher precedence than `||`.

use crate::{Audience, GrayName};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum length of the name of a gray version, in characters, as in Nacos.
const NAME_CHARS_MAX: usize = 128;
/// Maximum size of an expression. The size is limited because the expression is evaluated for each
/// listener when the config changes.
const EXPRESSION_BYTES_MAX: usize = 4_096;

/// Labels of a client, as key-value pairs.
pub type Labels = Arc<[(Arc<str>, Arc<str>)]>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabelRule {
    /// Name of the gray version.
    pub name: Arc<str>,
    /// Version of the syntax: `1.0.0` (also written `1`) or `1.1.0`.
    pub version: Arc<str>,
    pub expression: Arc<str>,
    /// If several gray versions match a client, the client sees the version with the highest
    /// priority.
    pub priority: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LabelRuleError {
    #[error(
        "invalid grayName: up to {NAME_CHARS_MAX} letters, digits and _-.: are taken, except beta, rollout and tag_…"
    )]
    Name,
    #[error("invalid grayVersion: 1.0.0 or 1.1.0 is taken")]
    Version,
    #[error("invalid gray rule: {0}")]
    Expression(&'static str),
}

impl LabelRule {
    pub(crate) fn check(&self) -> Result<(), LabelRuleError> {
        check_name(&self.name)?;
        let invalid = |why| Err(LabelRuleError::Expression(why));
        match &*self.version {
            "1" | "1.0.0" if self.expression.contains(['&', '|']) => {
                return invalid("&& and || need grayVersion 1.1.0");
            }
            "1" | "1.0.0" | "1.1.0" => {}
            _ => return Err(LabelRuleError::Version),
        }
        if self.expression.len() > EXPRESSION_BYTES_MAX {
            return invalid("it has more than 4096 bytes");
        }
        for alternative in self.expression.split("||") {
            let mut keys = BTreeSet::new();
            for text in alternative.split("&&") {
                let Some(condition) = Condition::parse(text).filter(Condition::is_valid) else {
                    return invalid("write each condition as key=value or key=value,value");
                };
                if !keys.insert(condition.key) {
                    return invalid(
                        "&& joins two conditions for one key, which has only one value",
                    );
                }
            }
        }
        Ok(())
    }

    /// Parses the expression, and returns a function that tells whether it selects a client.
    pub(crate) fn matcher(&self) -> impl Fn(&Audience) -> bool {
        let alternatives: Vec<Vec<Condition<'_>>> = self
            .expression
            .split("||")
            .filter_map(|alternative| alternative.split("&&").map(Condition::parse).collect())
            .collect();
        move |audience| {
            alternatives.iter().any(|all| all.iter().all(|condition| condition.holds(audience)))
        }
    }
}

/// Validates the name of a label rule. Also refuses `beta`, `rollout` and `tag_…`, because the name
/// is part of a row key and would collide with the other kinds of gray versions.
pub(crate) fn check_name(name: &str) -> Result<(), LabelRuleError> {
    let is_valid = is_word(name)
        && name.chars().count() <= NAME_CHARS_MAX
        && matches!(GrayName::of(name), GrayName::Labels(_));
    if is_valid { Ok(()) } else { Err(LabelRuleError::Name) }
}

/// Whether a text consists of the characters that Nacos allows in names.
pub(crate) fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "_-.:".contains(c))
}

/// One `key=value,value` of an expression.
struct Condition<'a> {
    key: &'a str,
    values: BTreeSet<&'a str>,
}

impl<'a> Condition<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (key, values) = text.split_once('=')?;
        Some(Self { key: key.trim(), values: values.split(',').map(str::trim).collect() })
    }

    fn is_valid(&self) -> bool {
        is_word(self.key) && self.values.iter().copied().all(is_word)
    }

    fn holds(&self, audience: &Audience) -> bool {
        let is_listed = |own: &Arc<str>| self.values.contains(&**own);
        match self.key {
            "ClientIp" => audience.addresses.iter().any(is_listed),
            "Vipserver-Tag" => audience.tag.iter().any(is_listed),
            key => audience.labels.iter().any(|(own, value)| **own == *key && is_listed(value)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(name: &str, version: &str, expression: &str) -> LabelRule {
        LabelRule {
            name: name.into(),
            version: version.into(),
            expression: expression.into(),
            priority: 0,
        }
    }

    #[test]
    fn expression_matches_labels_address_and_tag() {
        let audience = Audience {
            addresses: vec!["10.0.0.1".into()],
            tag: Some("blue".into()),
            labels: [("zone".into(), "a".into()), ("tier".into(), "web".into())].into(),
            ..Audience::default()
        };
        for (expression, matches) in [
            ("zone=a", true),
            ("zone = b , a", true),
            ("zone=ab", false),
            ("tier=a", false),
            ("rack=a", false),
            ("zone=a && tier=web", true),
            ("zone=a && tier=db", false),
            ("zone=b || tier=web", true),
            ("zone=a || zone=b && tier=db", true),
            ("zone=b && tier=db || tier=web", true),
            ("zone=b && tier=web || tier=db", false),
            ("ClientIp=10.0.0.2,10.0.0.1", true),
            ("ClientIp=10.0.0.11", false),
            ("Vipserver-Tag=blue", true),
        ] {
            let rule = rule("canary", "1.1.0", expression);
            assert_eq!(
                (rule.check(), rule.matcher()(&audience)),
                (Ok(()), matches),
                "{expression}"
            );
        }
    }

    #[test]
    fn invalid_rule_is_refused() {
        for name in ["", "beta", "rollout", "tag_a", "a b", &"x".repeat(129)] {
            assert_eq!(rule(name, "1", "a=b").check(), Err(LabelRuleError::Name), "{name}");
        }
        assert_eq!(rule("canary", "2.0.0", "a=b").check(), Err(LabelRuleError::Version));
        let long = format!("a={}", "b".repeat(EXPRESSION_BYTES_MAX));
        let invalid =
            ["", "a", "a=", "=b", "a=b,", "a!=b", "a==b", "a=b&c=d", "a=b||", "a=b&&a=c", &long];
        let invalid = invalid.map(|expression| ("1.1.0", expression));
        for (version, expression) in invalid.into_iter().chain([("1.0.0", "a=b||c=d")]) {
            let error = rule("canary", version, expression).check();
            assert!(matches!(error, Err(LabelRuleError::Expression(_))), "{expression}");
        }
    }
}

//! Validation of names. The rules are those of Nacos, so that its clients can read everything that is written here.

use crate::problem::Problem;
use base::NodeId;
use edge::{NameRule, Views};
use std::{collections::BTreeMap, sync::Arc};

pub(crate) const DEFAULT_GROUP: &str = "DEFAULT_GROUP";
pub(crate) const DEFAULT_CLUSTER: &str = "DEFAULT";
/// Maximum size of an instance's metadata: characters of all keys and values.
const METADATA_CHARS_MAX: usize = naming::METADATA_CHARS_MAX;
const WEIGHT_MAX: f64 = 10_000.0;

fn validate(what: &str, text: &str, rule: &NameRule) -> Result<Arc<str>, Problem> {
    let why = if text.is_empty() {
        "it is empty".to_owned()
    } else if rule.is_too_long(text) {
        format!("it is longer than {} characters", rule.chars_max)
    } else if !rule.accepts_characters(text) {
        "it contains a character that is not allowed".to_owned()
    } else {
        return Ok(text.into());
    };
    Err(Problem::invalid(format!("`{text:.80}` is not a valid {what}"), why, "use another name"))
}

pub(crate) fn namespace(text: &str) -> Result<Arc<str>, Problem> {
    validate("namespace id", text, &NameRule::NAMESPACE)
}

pub(crate) fn group(text: &str) -> Result<Arc<str>, Problem> {
    validate("group", text, &NameRule::GROUP)
}

pub(crate) fn service(text: &str) -> Result<Arc<str>, Problem> {
    validate("service name", text, &NameRule::SERVICE)
}

pub(crate) fn data_id(text: &str) -> Result<Arc<str>, Problem> {
    validate("data id", text, &NameRule::DATA_ID)
}

/// Refuses invisible characters in a new name. Existing names are not checked: Nacos permits such
/// characters, so SDKs can create these names, and this API must be able to read and delete them.
pub(crate) fn visible(what: &str, text: &str) -> Result<(), Problem> {
    let Some(hidden) = text.chars().find(|c| edge::is_invisible(*c)) else { return Ok(()) };
    // The error shows the name without invisible characters, because some of them would reverse the text direction of
    // the whole message.
    let shown: String = text.chars().filter(|c| !edge::is_invisible(*c)).take(80).collect();
    Err(Problem::invalid(
        format!("`{shown}` is not a valid {what}"),
        format!("it contains the invisible character U+{:04X}", u32::from(hidden)),
        "remove it",
    ))
}

pub(crate) fn cluster(text: &str) -> Result<Arc<str>, Problem> {
    validate("cluster name", text, &NameRule::CLUSTER)
}

pub(crate) fn ip(text: &str) -> Result<Arc<str>, Problem> {
    validate("address", text, &NameRule::IP)
}

/// Parses cluster names, separated by commas. An empty list selects all.
pub(crate) fn clusters(text: &str) -> Result<Arc<[Arc<str>]>, Problem> {
    text.split(',').filter(|name| !name.is_empty()).map(cluster).collect()
}

/// Parses `ip:port`. An IPv6 address may be in brackets.
pub(crate) fn address(text: &str) -> Result<(Arc<str>, u16), Problem> {
    let invalid = || {
        Problem::invalid(
            format!("`{text:.80}` is not the address of an instance"),
            "it must be `ip:port` with a port from 0 to 65535",
            "e.g. 10.0.0.1:8080 or [2001:db8::1]:8080",
        )
    };
    let (host, port) = text.rsplit_once(':').ok_or_else(invalid)?;
    let host = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    Ok((ip(host)?, port.parse().map_err(|_| invalid())?))
}

/// Parses a node name like `n1`, or its number alone.
pub(crate) fn node(text: &str) -> Result<NodeId, Problem> {
    let digits = text.strip_prefix('n').unwrap_or(text);
    // The digits are checked separately, because `parse` would accept a leading `+`.
    let is_number = digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_number).map(NodeId).ok_or_else(|| {
        Problem::invalid(
            format!("`{text:.80}` is not the name of a node"),
            "it must be `n` and a number",
            "`trine cluster members` lists all nodes",
        )
    })
}

/// Finds a node by its name, or by the last two or more digits of its name if they match only one
/// member. Suffixes are accepted because the web console abbreviates generated names in this way.
pub(crate) fn member(text: &str, views: &dyn Views) -> Result<NodeId, Problem> {
    let named = node(text)?;
    let cluster = views.cluster();
    let members = cluster.iter().flat_map(|view| &view.members).map(|member| member.node);
    Ok(abbreviated(text, members.collect()).unwrap_or(named))
}

/// The only member whose name ends with these digits. `None` if several do, or if a member has exactly this name.
fn abbreviated(text: &str, members: Vec<NodeId>) -> Option<NodeId> {
    let digits = text.strip_prefix('n').unwrap_or(text);
    let names: Vec<String> = members.iter().map(|member| member.0.to_string()).collect();
    if digits.len() < 2 || names.iter().any(|name| name == digits) {
        return None;
    }
    let mut matching = members.iter().zip(&names).filter(|(_, name)| name.ends_with(digits));
    let found = matching.next().map(|(member, _)| *member);
    found.filter(|_| matching.next().is_none())
}

pub(crate) fn weight(weight: f64) -> Result<f64, Problem> {
    if (0.0..=WEIGHT_MAX).contains(&weight) {
        // Turns minus zero into zero, because it would be written as `-0.0`.
        return Ok(weight.abs());
    }
    Err(Problem::invalid(
        format!("weight {weight} is out of range"),
        format!("it must be from 0 to {WEIGHT_MAX}"),
        "0 means no traffic",
    ))
}

pub(crate) fn metadata(metadata: &BTreeMap<Arc<str>, Arc<str>>) -> Result<(), Problem> {
    let chars: usize = metadata.iter().map(|(k, v)| k.chars().count() + v.chars().count()).sum();
    if chars <= METADATA_CHARS_MAX {
        return Ok(());
    }
    Err(Problem::invalid(
        "the metadata is too long",
        format!("its keys and values have {chars} characters; {METADATA_CHARS_MAX} are allowed"),
        "store long values in a config",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_digits_find_a_member_if_only_one_has_them() {
        let members = [1, 4_225_865_804, 917_304, 12, 3_312].map(NodeId);
        let find = |text| abbreviated(text, members.to_vec());
        assert_eq!(find("n5804"), Some(NodeId(4_225_865_804)));
        assert_eq!(find("804"), Some(NodeId(4_225_865_804)));
        assert_eq!(find("n04"), None, "two members have them");
        assert_eq!(find("n12"), None, "it is a name");
        assert_eq!((find("n4"), find("n"), find("n99")), (None, None, None));
    }
}

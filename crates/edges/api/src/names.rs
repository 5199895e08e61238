//! Validation of names. The rules are those of Nacos, so that its clients can read everything that
//! is written here.

use crate::problem::Problem;
use base::NodeId;
use edge::{NameRule, Views};
use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

pub(crate) const DEFAULT_GROUP: &str = "DEFAULT_GROUP";
pub(crate) const DEFAULT_CLUSTER: &str = "DEFAULT";
/// Maximum size of an instance's metadata: characters of all keys and values.
const METADATA_CHARS_MAX: usize = naming::METADATA_CHARS_MAX;
const WEIGHT_MAX: f64 = 10_000.0;

fn validate(what: &str, text: &str, rule: &NameRule) -> Result<Arc<str>, Problem> {
    let Err(why) = rule.check(text) else { return Ok(text.into()) };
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
    // The error shows the name without invisible characters, because some of them would reverse the
    // text direction of the whole message.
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

/// Validates the address that selects a client for a gray version. SDKs can report a host name, but
/// a mistyped IP address or one with a port would select nobody.
pub(crate) fn client_address(text: &str) -> Result<(), Problem> {
    ip(text)?;
    let is_host_name = text.chars().all(|it| it.is_alphanumeric() || "._-".contains(it))
        && !text.chars().all(|it| it.is_ascii_digit() || it == '.');
    // Java reports an IPv6 address with its zone, or in brackets.
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let bare = bare.split_once('%').map_or(bare, |(address, _zone)| address);
    if is_host_name || bare.parse::<IpAddr>().is_ok() {
        return Ok(());
    }
    Err(Problem::invalid(
        format!("`{text:.80}` is not a valid address"),
        "it must be the IP address or the host name of one client, without a port",
        "correct it",
    ))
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
    let (host, port) = base::split_host_port(text).ok_or_else(invalid)?;
    Ok((ip(host)?, port))
}

/// Parses the id of a node, like `n4225865804`, or its number alone.
pub(crate) fn node_id(text: &str) -> Option<NodeId> {
    let digits = text.strip_prefix('n').unwrap_or(text);
    // The digits are checked separately, because `parse` would accept a leading `+`.
    let is_number = digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_number).map(NodeId)
}

/// Finds a node by its name or its id. Every route that takes a node uses this function.
pub(crate) fn member(text: &str, views: &dyn Views) -> Result<NodeId, Problem> {
    let named = views.cluster().and_then(|view| {
        let mut members = view.members.iter().map(|member| member.node);
        members.find(|node| view.names.get(*node) == Some(text))
    });
    named.or_else(|| node_id(text)).ok_or_else(|| no_member(text))
}

/// Like [`member`], for a route whose node no plane checks. A mistyped name such as `n9` has the
/// form of an id.
pub(crate) fn current_member(text: &str, views: &dyn Views) -> Result<NodeId, Problem> {
    let node = member(text, views)?;
    let is_listed =
        views.cluster().is_some_and(|view| view.members.iter().any(|it| it.node == node));
    if is_listed { Ok(node) } else { Err(no_member(text)) }
}

pub(crate) fn no_member(name: &str) -> Problem {
    let next = "`trine cluster members` lists all members";
    Problem::not_found(format!("there is no member {name:.80}"), next)
}

/// Names by which responses refer to nodes.
pub(crate) fn of_nodes(views: &dyn Views) -> membership::Names {
    views.cluster().map(|view| view.names.clone()).unwrap_or_default()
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

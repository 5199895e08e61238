//! Members of a Nacos cluster, as a setting or the file `cluster.conf` lists them.

use super::{PEER_PORT_OFFSET, invalid_file, names::port};
use crate::{SettingsError, cluster::host_and_port};
use std::{io::ErrorKind, path::Path};

/// Name of the file with the members. Nacos keeps it beside `application.properties`.
pub(super) const FILE_NAME: &str = "cluster.conf";

/// Address of the API of a node.
#[derive(Debug)]
pub(super) struct Member {
    /// An IPv6 address has brackets.
    host: String,
    port: Option<u16>,
}

/// Parses members such as `n1`, `n1:8848` or `n1:8848?raft_port=7848`, which commas or blanks
/// separate. `raft_port` is ignored.
pub(super) fn parse(list: &str) -> Result<Vec<Member>, String> {
    let members = list.split(|c: char| c == ',' || c.is_whitespace());
    members.filter(|member| !member.is_empty()).map(member).collect()
}

fn member(text: &str) -> Result<Member, String> {
    let address = text.split('?').next().unwrap_or_default();
    let (host, port) = match address.rsplit_once(':').filter(|_| !address.ends_with(']')) {
        Some((host, text)) => (host, Some(port(text)?)),
        None => (address, None),
    };
    host_and_port(host)?;
    Ok(Member { host: host.to_owned(), port })
}

/// Reads `cluster.conf`. Returns no members if the file does not exist.
pub(super) fn read(path: &Path) -> Result<Vec<Member>, SettingsError> {
    let text = match files::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        text => text.map_err(|error| invalid_file(path, error.to_string()))?,
    };
    let mut members = Vec::new();
    for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r'))) {
        let failed = |problem| invalid_file(path, format!("line {number}: {problem}"));
        let list = line.split('#').next().unwrap_or_default();
        // Blanks separate no members here, or each word of a stray line would count as a node.
        for text in list.split(',').map(str::trim).filter(|text| !text.is_empty()) {
            members.push(member(text).map_err(failed)?);
        }
    }
    Ok(members)
}

/// The distinct addresses of the members' peer ports. As in Nacos, a member without a port has
/// `own_port`, the API port of this node.
pub(super) fn peer_addresses(members: &[Member], own_port: u16) -> Vec<String> {
    let mut addresses = Vec::new();
    for Member { host, port } in members {
        let address = format!("{host}:{}", port.unwrap_or(own_port) - PEER_PORT_OFFSET);
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    addresses
}

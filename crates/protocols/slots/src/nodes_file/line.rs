//! Parses the line of a store: id, address, flags, primary, times, epoch, link state, slots.

use super::NodesFileProblem as Problem;
use crate::message::{EPOCH_MAX, is_valid_name};
use crate::{NodeAddress, NodeDescription, NodeFlags, SLOTS, SlotSet, StoreId};
use alloc::borrow::ToOwned;
use alloc::collections::BTreeMap;
use alloc::string::String;

/// Difference between the bus port and the client port, for files that contain only the client
/// port.
const BUS_PORT_DISTANCE: u16 = 10000;

pub fn parse(fields: &[&str]) -> Result<NodeDescription, Problem> {
    let [id, address, flags, primary, ping_sent, pong_received, epoch, link, slots @ ..] = fields
    else {
        return Err(Problem::Fields);
    };
    let (address, hostname) = parse_address(address)?;
    let mut node = NodeDescription {
        id: parse_id(id)?,
        address,
        hostname,
        flags: parse_flags(flags)?,
        primary: if *primary == "-" { None } else { Some(parse_id(primary)?) },
        ping_sent: number(ping_sent)?,
        pong_received: number(pong_received)?,
        config_epoch: self::epoch(epoch)?,
        connected: *link == "connected",
        slots: SlotSet::default(),
        migrating: BTreeMap::new(),
        importing: BTreeMap::new(),
    };
    slots.iter().try_for_each(|field| add_slots(&mut node, field))?;
    Ok(node)
}

pub fn number(text: &str) -> Result<u64, Problem> {
    text.parse().map_err(|_| Problem::Number)
}

pub fn epoch(text: &str) -> Result<u64, Problem> {
    number(text).and_then(|epoch| if epoch <= EPOCH_MAX { Ok(epoch) } else { Err(Problem::Number) })
}

pub fn parse_id(text: &str) -> Result<StoreId, Problem> {
    text.parse().map_err(|()| Problem::NodeId)
}

/// Parses `ip:port@busport[,hostname][,key=value…]`. The `key=value` pairs, which Redis 7.2 and
/// later write, are ignored.
fn parse_address(text: &str) -> Result<(NodeAddress, String), Problem> {
    let mut parts = text.split(',');
    let address = parts.next().unwrap_or_default();
    let hostname = parts.next().filter(|name| !name.contains('=')).unwrap_or_default();
    if !is_valid_name(hostname) {
        return Err(Problem::Address);
    }
    let (ip, ports) = address.rsplit_once(':').ok_or(Problem::Address)?;
    let ip = match ip {
        "" => None,
        ip => Some(ip.parse().map_err(|_| Problem::Address)?),
    };
    let port = |text: &str| text.parse::<u16>().map_err(|_| Problem::Address);
    let (port, bus_port) = match ports.split_once('@') {
        Some((client, bus)) => (port(client)?, port(bus)?),
        None => {
            let client = port(ports)?;
            (client, client.checked_add(BUS_PORT_DISTANCE).ok_or(Problem::Address)?)
        }
    };
    Ok((NodeAddress { ip, port, plain_port: 0, bus_port }, hostname.to_owned()))
}

fn parse_flags(text: &str) -> Result<NodeFlags, Problem> {
    let mut flags = NodeFlags::default();
    for name in text.split(',').filter(|name| *name != "noflags") {
        let known = NodeFlags::NAMES.iter().find(|(_, other)| *other == name);
        flags.set(known.ok_or(Problem::Flag)?.0, true);
    }
    Ok(flags)
}

/// Adds `5`, `0-5460`, `[5->-id]` or `[5-<-id]`.
fn add_slots(node: &mut NodeDescription, field: &str) -> Result<(), Problem> {
    if let Some(migration) = field.strip_prefix('[') {
        let migration = migration.strip_suffix(']').ok_or(Problem::Slot)?;
        let (slot, other) = migration.split_once('-').ok_or(Problem::Slot)?;
        let (map, id) = match (other.strip_prefix(">-"), other.strip_prefix("<-")) {
            (Some(id), _) => (&mut node.migrating, id),
            (_, Some(id)) => (&mut node.importing, id),
            _ => return Err(Problem::Slot),
        };
        map.insert(parse_slot(slot)?, parse_id(id)?);
        return Ok(());
    }
    let (first, last) = field.split_once('-').unwrap_or((field, field));
    for slot in parse_slot(first)?..=parse_slot(last)? {
        node.slots.insert(slot);
    }
    Ok(())
}

fn parse_slot(text: &str) -> Result<u16, Problem> {
    let slot = text.parse().map_err(|_| Problem::Slot)?;
    if usize::from(slot) < SLOTS { Ok(slot) } else { Err(Problem::Slot) }
}

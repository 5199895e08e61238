//! The instances of a service that records can name. They are parsed and sorted once for each
//! version of the service, so an answer costs the same among 20 and among 20 000.

use crate::Registry;
use base::Rng;
use bytes::{Buf, BufMut, Bytes};
use naming::{Instance, ServiceView};
use std::{collections::BTreeMap, net::IpAddr};

/// Type of the records that list instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordKind {
    /// IPv4 addresses.
    A,
    /// IPv6 addresses.
    Aaaa,
    /// Addresses of both versions, with port and weight.
    Srv,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Endpoint {
    pub(crate) ip: IpAddr,
    pub(crate) port: u16,
    pub(crate) weight: u16,
}

/// The registry caches bytes, so endpoints are rows of a fixed size.
const ROW_BYTES: usize = 21;

impl Endpoint {
    fn write(self, rows: &mut Vec<u8>) {
        rows.put_u8(self.ip.is_ipv4().into());
        rows.put_u128(match self.ip {
            IpAddr::V4(ip) => ip.to_bits().into(),
            IpAddr::V6(ip) => ip.to_bits(),
        });
        rows.put_u16(self.port);
        rows.put_u16(self.weight);
    }

    fn read(mut row: &[u8]) -> Self {
        let (is_ipv4, bits) = (row.get_u8() == 1, row.get_u128());
        let ip = if is_ipv4 { IpAddr::V4((bits as u32).into()) } else { IpAddr::V6(bits.into()) };
        Self { ip, port: row.get_u16(), weight: row.get_u16() }
    }
}

/// At most `count` different endpoints, in random order.
pub(crate) fn choose(
    registry: &dyn Registry,
    service: &ServiceView,
    kind: RecordKind,
    count: usize,
    rng: &mut Rng,
) -> Vec<Endpoint> {
    let rows = registry.cached(service, kind, &|| rows(service, kind));
    // A Fisher-Yates shuffle that stores only the places that have changed.
    let mut moved = BTreeMap::new();
    let take = |last: usize| {
        let place = rng.below(last as u64 + 1) as usize;
        let last = moved.get(&last).copied().unwrap_or(last);
        let chosen = moved.insert(place, last).unwrap_or(place);
        Endpoint::read(&rows[chosen * ROW_BYTES..])
    };
    (0..rows.len() / ROW_BYTES).rev().take(count).map(take).collect()
}

/// Instances with a host name instead of an IP address are left out, as in Nacos.
fn rows(service: &ServiceView, kind: RecordKind) -> Bytes {
    let selected = service.select(&[]);
    let mut usable: Vec<(IpAddr, &Instance)> = selected
        .callable()
        .filter_map(|instance| Some((base::bare_host(&instance.ip).parse().ok()?, instance)))
        .filter(|(ip, _): &(IpAddr, _)| match kind {
            RecordKind::A => ip.is_ipv4(),
            RecordKind::Aaaa => ip.is_ipv6(),
            RecordKind::Srv => true,
        })
        .collect();
    // A set of records contains no duplicates (RFC 2181 §5).
    let identity = |(ip, instance): &(IpAddr, &Instance)| {
        (*ip, (kind == RecordKind::Srv).then_some(instance.port))
    };
    usable.sort_by_key(identity);
    usable.dedup_by_key(|entry| identity(entry));
    let scale = weight_scale(usable.iter().map(|(_, instance)| instance.weight));
    let mut rows = Vec::with_capacity(usable.len() * ROW_BYTES);
    for (ip, instance) in usable {
        let weight = ((instance.weight * scale).round() as u16).max(1);
        Endpoint { ip, port: instance.port, weight }.write(&mut rows);
    }
    rows.into()
}

/// Factor that converts the instance weights of a service to SRV weights. SRV weights are integers,
/// so fractional weights are scaled up to keep their proportions. Nacos drops the fraction, so a
/// canary with weight 0.01 gets the same share of the traffic as the other instances.
fn weight_scale(weights: impl Iterator<Item = f64> + Clone) -> f64 {
    const LARGEST_SCALED: f64 = 10_000.0;
    let are_whole = weights.clone().all(|weight| weight.fract() == 0.0);
    if are_whole { 1.0 } else { LARGEST_SCALED / weights.fold(0.0, f64::max) }
}

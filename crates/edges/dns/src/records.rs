//! Resource records for instances, and for the zone.

use crate::Zone;
use base::Rng;
use naming::{Instance, ServiceView};
use simple_dns::{
    CLASS, Label, Name, ResourceRecord, TYPE,
    rdata::{RData, SOA, SRV},
};
use std::net::IpAddr;

/// Maximum number of instances in an answer, as in Nacos. If a service has more, each answer
/// contains a random subset.
pub const RECORDS_MAX: usize = 20;
const TARGET_PREFIX: &str = "_nacos-ip-";

pub(crate) type Record = ResourceRecord<'static>;

/// One record for the answer section. An SRV record comes with the A or AAAA record of its target,
/// for the additional section.
pub(crate) struct AnswerRecord {
    pub(crate) record: Record,
    pub(crate) additional: Option<Record>,
}

impl Zone {
    /// Answers for the instances of a service. Instances with a host name instead of an IP address
    /// are left out, as in Nacos.
    pub(crate) fn instances(
        &self,
        name: &Name<'static>,
        kind: TYPE,
        service: &ServiceView,
        rng: &mut Rng,
    ) -> Vec<AnswerRecord> {
        let selected = service.select(&[]);
        let mut usable: Vec<(IpAddr, &Instance)> = selected
            .callable()
            .filter_map(|instance| Some((base::bare_host(&instance.ip).parse().ok()?, instance)))
            .filter(|(ip, _)| kind == TYPE::SRV || kind == address_type(*ip))
            .collect();
        // A set of records contains no duplicates (RFC 2181 §5).
        let identity = |(ip, instance): &(IpAddr, &Instance)| {
            (*ip, (kind == TYPE::SRV).then_some(instance.port))
        };
        usable.sort_by_key(identity);
        usable.dedup_by_key(|entry| identity(entry));
        let scale = weight_scale(usable.iter().map(|(_, instance)| instance.weight));
        let chosen = (0..usable.len().min(RECORDS_MAX))
            .map(|_| usable.swap_remove(rng.below(usable.len() as u64) as usize));
        let answer = |(ip, instance)| match kind {
            TYPE::SRV => self.service_record(name, ip, instance, scale),
            _ => self.address(name, ip),
        };
        chosen.map(answer).collect()
    }

    pub(crate) fn address(&self, name: &Name<'static>, ip: IpAddr) -> AnswerRecord {
        let data = match ip {
            IpAddr::V4(ip) => RData::A(ip.into()),
            IpAddr::V6(ip) => RData::AAAA(ip.into()),
        };
        AnswerRecord { record: self.record(name, data), additional: None }
    }

    fn service_record(
        &self,
        name: &Name<'static>,
        ip: IpAddr,
        instance: &Instance,
        scale: f64,
    ) -> AnswerRecord {
        let target = self.name(Some(&target_label(ip)));
        let additional = Some(self.address(&target, ip).record);
        let weight = ((instance.weight * scale).round() as u16).max(1);
        let data = RData::SRV(SRV { priority: 0, weight, port: instance.port, target });
        AnswerRecord { record: self.record(name, data), additional }
    }

    /// SOA record of the zone. Only its field `minimum` has an effect, because the zone has no
    /// secondary servers.
    pub(crate) fn start_of_authority(&self) -> Record {
        let data = RData::SOA(SOA {
            mname: self.name(None),
            rname: self.name(Some("hostmaster")),
            serial: 1,
            refresh: 3_600,
            retry: 600,
            expire: 86_400,
            minimum: self.ttl_s,
        });
        self.record(&self.name(None), data)
    }

    fn record(&self, name: &Name<'static>, data: RData<'static>) -> Record {
        ResourceRecord::new(name.clone(), CLASS::IN, self.ttl_s, data)
    }

    /// Returns `label.domain`, or the domain alone if `label` is `None`.
    fn name(&self, label: Option<&str>) -> Name<'static> {
        let labels = label.into_iter().chain(self.domain.split('.'));
        let labels: Vec<_> = labels.map(|label| Label::new_unchecked(label.as_bytes())).collect();
        Name::new_with_labels(&labels).into_owned()
    }
}

/// Factor that converts the instance weights of a service to SRV weights. SRV weights are integers,
/// so fractional weights are scaled up to keep their proportions. Nacos drops the fraction, so a
/// canary with weight 0.01 gets the same share of the traffic as the other instances.
fn weight_scale(weights: impl Iterator<Item = f64> + Clone) -> f64 {
    const LARGEST_SCALED: f64 = 10_000.0;
    let are_whole = weights.clone().all(|weight| weight.fract() == 0.0);
    if are_whole { 1.0 } else { LARGEST_SCALED / weights.fold(0.0, f64::max) }
}

pub(crate) fn address_type(ip: IpAddr) -> TYPE {
    if ip.is_ipv4() { TYPE::A } else { TYPE::AAAA }
}

fn target_label(ip: IpAddr) -> String {
    let parts = match ip {
        IpAddr::V4(ip) => ip.octets().map(|octet| octet.to_string()).join("-"),
        IpAddr::V6(ip) => ip.segments().map(|segment| format!("{segment:04x}")).join("-"),
    };
    format!("{TARGET_PREFIX}{parts}")
}

/// Inverse of [`target_label`].
pub(crate) fn parse_target(label: &str) -> Option<IpAddr> {
    let label = label.to_ascii_lowercase();
    let parts = label.strip_prefix(TARGET_PREFIX)?;
    parts.replace('-', ".").parse().or_else(|_| parts.replace('-', ":").parse()).ok()
}

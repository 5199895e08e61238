//! Resource records for instances, and for the zone.

use crate::{
    RecordKind, Registry, Zone,
    endpoints::{self, Endpoint},
};
use base::Rng;
use naming::ServiceView;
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
    /// Answers for the instances of a service.
    pub(crate) fn instances(
        &self,
        registry: &dyn Registry,
        name: &Name<'static>,
        kind: TYPE,
        service: &ServiceView,
        rng: &mut Rng,
    ) -> Vec<AnswerRecord> {
        let kind = match kind {
            TYPE::A => RecordKind::A,
            TYPE::AAAA => RecordKind::Aaaa,
            TYPE::SRV => RecordKind::Srv,
            _ => return Vec::new(),
        };
        let answer = |endpoint: Endpoint| match kind {
            RecordKind::Srv => self.service_record(name, endpoint),
            RecordKind::A | RecordKind::Aaaa => self.address(name, endpoint.ip),
        };
        let chosen = endpoints::choose(registry, service, kind, RECORDS_MAX, rng);
        chosen.into_iter().map(answer).collect()
    }

    pub(crate) fn address(&self, name: &Name<'static>, ip: IpAddr) -> AnswerRecord {
        let data = match ip {
            IpAddr::V4(ip) => RData::A(ip.into()),
            IpAddr::V6(ip) => RData::AAAA(ip.into()),
        };
        AnswerRecord { record: self.record(name, data), additional: None }
    }

    fn service_record(&self, name: &Name<'static>, endpoint: Endpoint) -> AnswerRecord {
        let Endpoint { ip, port, weight } = endpoint;
        let target = self.name(Some(&target_label(ip)));
        let additional = Some(self.address(&target, ip).record);
        let data = RData::SRV(SRV { priority: 0, weight, port, target });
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

//! A read-only view of the registrations and of messages about them, for tools that show Distro at
//! work.

use crate::{Instance, Naming, PeerMessage, Registration, RegistrationKey, peers::PeerBody};
use distro::{Message, Record, Summary, Version};
use std::sync::Arc;

/// The registrations that a node holds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Inspection {
    /// All registrations, in the order of their keys.
    pub records: Vec<InspectedRecord>,
    /// Checksum of the listed registrations of each owner.
    pub digests: Vec<Summary>,
}

/// A registration. Its version names its owner.
#[derive(Clone, Debug, PartialEq)]
pub struct InspectedRecord {
    /// The registered instance.
    pub instance: Arc<Instance>,
    /// Version of this state.
    pub version: Version,
    /// `false` for an expired orphan.
    pub is_listed: bool,
}

/// A message about registrations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectedMessage {
    /// Name of its type, such as `Delta`.
    pub name: &'static str,
    /// IPs of the instances that it is about.
    pub ips: Vec<Arc<str>>,
    /// The versions that it carries or lists, each with the IP of its instance.
    pub versions: Vec<(Arc<str>, Version)>,
    /// The checksums of a `Digest`.
    pub digests: Vec<Summary>,
}

impl Naming {
    /// Reads all registrations. The time is linear in their number.
    #[must_use]
    pub fn inspect(&self) -> Inspection {
        let registrations = self.ephemeral.registrations();
        let records = registrations.after(None).map(|(_, entry)| InspectedRecord {
            instance: Arc::clone(&entry.value.instance),
            version: entry.version,
            is_listed: entry.listed(),
        });
        Inspection { records: records.collect(), digests: registrations.summaries() }
    }
}

impl PeerMessage {
    /// Describes the message. `None` if it neither carries nor compares registrations.
    #[must_use]
    pub fn inspect(&self) -> Option<InspectedMessage> {
        let (name, ips) = match &self.0 {
            PeerBody::Registrations(message) => match message {
                Message::Delta { records, .. } => ("Delta", ips_of(records)),
                Message::DeltaAck { .. } => ("DeltaAck", Vec::new()),
                Message::Digest { .. } => ("Digest", Vec::new()),
                Message::Buckets { .. } => ("Buckets", Vec::new()),
                Message::Versions { .. } => ("Versions", Vec::new()),
                Message::More { .. } => ("More", Vec::new()),
                Message::Fetch { keys } => ("Fetch", keys.iter().map(ip_of).collect()),
            },
            PeerBody::ForwardRequest(request) => {
                let name = if request.is_beat() { "Beat" } else { "Forward" };
                (name, vec![Arc::clone(&request.address.ip)])
            }
            PeerBody::ForwardReply(reply) => ("Reply", ips_of(&reply.records)),
            PeerBody::HandoffBatch(_) => ("Handoff", Vec::new()),
            PeerBody::HandoffAck => ("HandoffAck", Vec::new()),
            PeerBody::HealthStatuses(_)
            | PeerBody::OpinionRequest(_)
            | PeerBody::Opinion(..)
            | PeerBody::VerifyRequest(_)
            | PeerBody::VerifyReply(_)
            | PeerBody::ConnectionClosed(_)
            | PeerBody::Silences(_)
            | PeerBody::Losses(_)
            | PeerBody::RebuildViews => return None,
        };
        let digests = match &self.0 {
            PeerBody::Registrations(Message::Digest { summaries }) => summaries.clone(),
            _ => Vec::new(),
        };
        Some(InspectedMessage { name, ips, versions: self.versions(), digests })
    }

    fn versions(&self) -> Vec<(Arc<str>, Version)> {
        let of_record = |record: &Record<_, _>| (ip_of(&record.key), record.version);
        match &self.0 {
            PeerBody::Registrations(Message::Delta { records, .. }) => {
                records.iter().map(of_record).collect()
            }
            PeerBody::Registrations(Message::Versions { versions, .. }) => {
                versions.iter().map(|(key, version)| (ip_of(key), *version)).collect()
            }
            PeerBody::ForwardReply(reply) => reply.records.iter().map(of_record).collect(),
            _ => Vec::new(),
        }
    }
}

fn ips_of(records: &[Record<RegistrationKey, Registration>]) -> Vec<Arc<str>> {
    records.iter().map(|record| ip_of(&record.key)).collect()
}

fn ip_of(key: &RegistrationKey) -> Arc<str> {
    Arc::clone(&key.address.ip)
}

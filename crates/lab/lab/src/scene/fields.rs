//! The fields of a cluster's nodes and messages, which the sandbox shows on a click.

use super::{cluster::Cluster, stores::health};
use crate::{
    state::describe_ranges,
    trace::{EventKind, Field, Handling, Health, LogEntry, Node, Protocol, Variables},
};
use base::NodeId;
use consensus::FieldValue;
use node::PeerPayload;
use sim::TappedMessage;
use slots::{Body, NodeDescription, SlotSet};

/// Value of a field that is not set.
const NONE: &str = "–";
/// Maximum number of entries that are listed for one message. A leader can repeat a long message
/// many times.
const ENTRIES_LISTED_MAX: usize = 8;

/// Messages.
impl Cluster {
    pub(super) fn handling(&self, message: &TappedMessage) -> Handling {
        let fields = match message {
            _ if !self.setup.is_session => Vec::new(),
            TappedMessage::Frame { bytes, .. } => host::message_in_frame(bytes)
                .map(|it| self.peer_fields(&it.payload))
                .unwrap_or_default(),
            TappedMessage::Bus { bytes, .. } => self.bus_fields(bytes),
            TappedMessage::Replication { bytes, .. } => vec![("bytes", bytes.len().to_string())],
        };
        let reliable = matches!(message, TappedMessage::Replication { .. });
        Handling { fields, reliable, dropped: None }
    }

    fn peer_fields(&self, payload: &PeerPayload) -> Vec<Field> {
        match payload {
            PeerPayload::Consensus(message) => {
                let mut fields = self.consensus_fields(&message.fields());
                let entries = message.inspect().entries;
                let listed = entries.iter().take(ENTRIES_LISTED_MAX);
                fields
                    .extend(listed.map(|entry| ("entry", describe_entry(&self.logs.entry(entry)))));
                if entries.len() > ENTRIES_LISTED_MAX {
                    fields.push(("entry", format!("… +{}", entries.len() - ENTRIES_LISTED_MAX)));
                }
                fields
            }
            PeerPayload::Naming(message) => {
                let Some(message) = message.inspect() else { return Vec::new() };
                let versions = message.versions.iter().map(|(ip, it)| self.version_field(ip, *it));
                versions.chain(message.digests.iter().map(|it| self.digest_field(it))).collect()
            }
            PeerPayload::Shards(message) => {
                message.epochs().iter().map(|epoch| ("epoch", epoch.0.to_string())).collect()
            }
            PeerPayload::Proposal(_) | PeerPayload::Cluster(_) | PeerPayload::Query(_) => {
                Vec::new()
            }
        }
    }

    fn bus_fields(&self, frame: &[u8]) -> Vec<Field> {
        let message = slots::Message::decode(frame).expect("own messages are valid");
        let header = &message.header;
        let mut fields = vec![
            ("currentEpoch", header.current_epoch.to_string()),
            ("configEpoch", header.config_epoch.to_string()),
            ("offset", header.offset.to_string()),
            ("slots", describe_slots(&header.slots)),
        ];
        if let Body::Ping(gossip) | Body::Pong(gossip) = &message.body {
            for entry in &gossip.entries {
                let about = self.stores.names[&entry.id];
                fields
                    .push(("report", format!("{about} {}", describe_health(health(entry.flags)))));
            }
        }
        fields
    }

    fn consensus_fields(&self, fields: &[consensus::Field]) -> Vec<Field> {
        let describe = |value| match value {
            FieldValue::Number(number) => number.to_string(),
            FieldValue::Flag(flag) => flag.to_string(),
            FieldValue::Node(Some(id)) => self.name_of(id),
            FieldValue::Node(None) => NONE.to_owned(),
            FieldValue::Zxid(epoch, counter) => format!("{epoch}:{counter}"),
        };
        fields.iter().map(|(name, value)| (*name, describe(*value))).collect()
    }

    fn version_field(&self, ip: &str, version: distro::Version) -> Field {
        let instance = &self.registry.instances[ip];
        let owner = self.name_of(version.incarnation.node);
        let since_ms = self.registry.version(version).since.0.as_millis();
        ("version", format!("{instance}: {owner}, {since_ms} ms #{}", version.seq))
    }

    fn digest_field(&self, digest: &distro::Summary) -> Field {
        ("checksum", format!("{}: {:04x}", self.name_of(digest.owner), digest.sum as u16))
    }

    fn name_of(&self, id: NodeId) -> String {
        self.names[&id].to_string()
    }
}

/// Nodes.
impl Cluster {
    pub(super) fn observe_variables(&mut self, node: Node, inspection: &node::Inspection) {
        if !self.setup.is_session {
            return;
        }
        let mut variables = Variables::default();
        if self.setup.protocol == Protocol::Distro {
            let naming::Inspection { records, digests } = &inspection.registry;
            variables.fields.push(("records", records.len().to_string()));
            variables
                .fields
                .extend(records.iter().map(|it| self.version_field(&it.instance.ip, it.version)));
            variables.fields.extend(digests.iter().map(|it| self.digest_field(it)));
        } else if let Some(consensus) = &inspection.consensus {
            variables.fields = self.consensus_fields(&consensus.variables.own);
            for (id, fields) in &consensus.variables.followers {
                variables.peers.insert(self.names[id], self.consensus_fields(fields));
            }
        }
        self.recorder.update(node, EventKind::Variables(variables), true);
    }

    pub(super) fn observe_bus_variables(&mut self, node: Node, members: &[NodeDescription]) {
        if !self.setup.is_session {
            return;
        }
        let mut variables = Variables::default();
        for member in members {
            let about = self.stores.names[&member.id];
            let mut fields = vec![
                ("configEpoch", member.config_epoch.to_string()),
                ("slots", describe_slots(&member.slots)),
            ];
            if about == node {
                variables.fields = fields;
            } else {
                fields.push(("state", describe_health(health(member.flags)).to_owned()));
                variables.peers.insert(about, fields);
            }
        }
        self.recorder.update(node, EventKind::Variables(variables), true);
    }

    pub(super) fn observe_shard_variables(&mut self, store: usize) {
        if !self.setup.is_session {
            return;
        }
        let Some(probe) = self.world.probe_store(store) else { return };
        let describe = |number: Option<u64>| number.map_or(NONE.to_owned(), |it| it.to_string());
        let fields = vec![
            ("mapVersion", describe(probe.map_version.map(|version| version.0))),
            ("leaseEpoch", describe(probe.lease.map(|(epoch, _)| epoch.0))),
            ("offset", probe.replication.offset.to_string()),
        ];
        let variables = Variables { fields, ..Variables::default() };
        self.recorder.update(self.stores.nodes[store], EventKind::Variables(variables), true);
    }
}

fn describe_entry(entry: &LogEntry) -> String {
    let stamp = match (entry.counter, entry.ballot) {
        (Some(counter), _) => format!("zxid {}:{counter}", entry.term),
        (None, Some(ballot)) => format!("ballot {ballot}"),
        (None, None) => format!("term {}", entry.term),
    };
    let value = entry.value.as_deref().unwrap_or(if entry.internal { "internal" } else { "no-op" });
    format!("#{} {value}, {stamp}", entry.index)
}

fn describe_slots(slots: &SlotSet) -> String {
    let ranges: Vec<_> = slots.ranges().collect();
    if ranges.is_empty() { NONE.to_owned() } else { describe_ranges(&ranges) }
}

fn describe_health(health: Health) -> &'static str {
    match health {
        Health::Ok => "ok",
        Health::Pfail => "PFAIL",
        Health::Fail => "FAIL",
    }
}

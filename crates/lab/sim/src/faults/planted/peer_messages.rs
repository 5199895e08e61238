//! Planted bugs in the processing of messages from other nodes.

use super::{PlantedBug, node_bug::NodeBug};
use base::HybridTime;
use distro::Record;
use naming::RegistrationKey;
use node::{PeerMessage, PeerPayload, consensus::RaftMessageKind as MessageKind};

pub(super) type Registration = Record<RegistrationKey, naming::Registration>;

type DistroMessage = distro::Message<RegistrationKey, naming::Registration>;

impl NodeBug {
    /// Messages that the node receives instead of this one.
    pub(super) fn peer_messages(&mut self, mut message: PeerMessage) -> Vec<PeerMessage> {
        if let (PlantedBug::RejectedVotesCounted, PeerPayload::Consensus(reply)) =
            (self.bug, &mut message.payload)
            && let Some(reply) = reply.as_raft_mut()
            && matches!(reply.kind(), MessageKind::VoteReply | MessageKind::PreVoteReply)
        {
            reply.reject = false;
        }
        self.peer_changed |= matches!(message.payload, PeerPayload::Naming(_));
        let Some(registrations) = registrations(&mut message) else { return vec![message] };
        match (self.bug, registrations) {
            (PlantedBug::DigestsIgnored, DistroMessage::Digest { .. }) => return Vec::new(),
            (PlantedBug::PeerDeletionsIgnored, DistroMessage::Delta { records, .. }) => {
                records.retain(|record| record.value.is_some());
            }
            (PlantedBug::NewerRecordsOverwritten, DistroMessage::Delta { records, .. }) => {
                records.iter_mut().for_each(make_newer);
            }
            (PlantedBug::UnlistedRecordsDeleted, registrations) => {
                let missing = self.missing(registrations);
                let deletions = missing.into_iter().map(|deletion| deletes(&message, deletion));
                return [message.clone()].into_iter().chain(deletions).collect();
            }
            _ => {}
        }
        vec![message]
    }

    /// Deletions of all known records of an owner that are missing from the message.
    fn missing(&mut self, message: &DistroMessage) -> Vec<Registration> {
        match message {
            DistroMessage::Delta { records, .. } => {
                for record in records {
                    let mut deletion = Record { value: None, ..record.clone() };
                    make_newer(&mut deletion);
                    let owner = record.version.incarnation.node;
                    self.deletions.insert((owner, record.key.clone()), deletion);
                }
                Vec::new()
            }
            DistroMessage::Versions { owner, versions, .. } => {
                let is_listed = |key| versions.iter().any(|(listed, _)| listed == key);
                let known = self.deletions.iter();
                let missing = known.filter(|((of, key), _)| of == owner && !is_listed(key));
                missing.map(|(_, deletion)| deletion.clone()).collect()
            }
            _ => Vec::new(),
        }
    }
}

fn registrations(message: &mut PeerMessage) -> Option<&mut DistroMessage> {
    if let PeerPayload::Naming(message) = &mut message.payload {
        message.registrations_mut()
    } else {
        None
    }
}

/// Creates a message from the same sender that deletes a record.
fn deletes(message: &PeerMessage, deletion: Registration) -> PeerMessage {
    let mut message = message.clone();
    let registrations = registrations(&mut message).expect("a message about registrations");
    *registrations = DistroMessage::Delta { number: u64::MAX, records: vec![deletion] };
    message
}

fn make_newer(record: &mut Registration) {
    let at = &mut record.version.incarnation.at;
    *at = HybridTime::from_unix_ms(at.unix_ms() + 1_000);
}

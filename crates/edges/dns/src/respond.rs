//! Checks a query and encodes its response.

use crate::{
    Registry, Zone,
    lookup::Target,
    records::{AnswerRecord, address_type},
};
use base::Rng;
use simple_dns::{
    CLASS, OPCODE, Packet, PacketFlag, QCLASS, QTYPE, Question, RCODE, SimpleDnsError, TYPE,
    header_buffer, rdata::OPT,
};

/// Maximum size of a query, and of a UDP response with EDNS. Larger datagrams risk IP
/// fragmentation.
pub const QUERY_BYTES_MAX: usize = 1_232;
/// Maximum size of a response by UDP without EDNS (RFC 1035 §4.2.1).
const UDP_BYTES_MAX: usize = 512;

/// Transport of a query. It limits the size of the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// A response that is too long is truncated and gets the TC flag, so that the client can retry
    /// over TCP.
    Udp,
    /// Every response fits.
    Tcp,
}

impl Zone {
    /// Returns the response to a query, or `None` if the message has no complete header or is
    /// itself a response. Responses are ignored because two servers could otherwise answer each
    /// other forever.
    #[must_use]
    pub fn respond(
        &self,
        registry: &dyn Registry,
        message: &[u8],
        transport: Transport,
        rng: &mut Rng,
    ) -> Option<Vec<u8>> {
        if header_buffer::additional_records(message).is_err()
            || header_buffer::has_flags(message, PacketFlag::RESPONSE).ok()?
        {
            return None;
        }
        let mut response = Packet::new_reply(header_buffer::id(message).ok()?);
        if header_buffer::has_flags(message, PacketFlag::RECURSION_DESIRED).ok()? {
            response.set_flags(PacketFlag::RECURSION_DESIRED);
        }
        let mut bytes_max = UDP_BYTES_MAX;
        let answers = Packet::parse(message).map_err(parse_failure).and_then(|query| {
            *response.opcode_mut() = query.opcode();
            if let Some(options) = query.opt() {
                bytes_max = usize::from(options.udp_packet_size).clamp(bytes_max, QUERY_BYTES_MAX);
                let udp_packet_size = QUERY_BYTES_MAX as u16;
                *response.opt_mut() =
                    Some(OPT { opt_codes: Vec::new(), udp_packet_size, version: 0 });
            }
            let [question] = &query.questions[..] else { return Err(RCODE::FormatError) };
            response.questions.push(question.clone());
            check(&query, registry)?;
            self.answer(registry, question, rng)
        });
        let rcode = answers.as_ref().err().copied().unwrap_or(RCODE::NoError);
        *response.rcode_mut() = rcode;
        let answers = answers.unwrap_or_default();
        if matches!(rcode, RCODE::NoError | RCODE::NameError) {
            response.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);
            response.name_servers.extend(answers.is_empty().then(|| self.start_of_authority()));
        }
        encode(response, answers, if transport == Transport::Udp { bytes_max } else { usize::MAX })
    }

    fn answer(
        &self,
        registry: &dyn Registry,
        question: &Question<'_>,
        rng: &mut Rng,
    ) -> Result<Vec<AnswerRecord>, RCODE> {
        let kind = match (question.qclass, question.qtype) {
            (QCLASS::CLASS(CLASS::IN), QTYPE::TYPE(kind)) => kind,
            // A query for ANY gets only the A records, which RFC 8482 §4.1 allows.
            (QCLASS::CLASS(CLASS::IN), QTYPE::ANY) => TYPE::A,
            (_, _) => return Err(RCODE::Refused),
        };
        let name = question.qname.clone().into_owned();
        let labels: Vec<_> = name.as_bytes().map(String::from_utf8_lossy).collect();
        let labels: Vec<&str> = labels.iter().map(AsRef::as_ref).collect();
        Ok(match self.find(registry, &labels) {
            Target::Foreign => return Err(RCODE::Refused),
            // Resolvers would cache a negative answer. After a failure, they may use their last one
            // (RFC 8767).
            Target::Missing if registry.awaits_providers() => return Err(RCODE::ServerFailure),
            Target::Service(service)
                if service.instances.is_empty() && registry.awaits_providers() =>
            {
                return Err(RCODE::ServerFailure);
            }
            Target::Missing => return Err(RCODE::NameError),
            Target::Service(service) => self.instances(&name, kind, &service, rng),
            Target::Address(ip) if kind == address_type(ip) => vec![self.address(&name, ip)],
            Target::Apex if kind == TYPE::SOA => {
                vec![AnswerRecord { record: self.start_of_authority(), additional: None }]
            }
            Target::Apex | Target::Group | Target::Address(_) => Vec::new(),
        })
    }
}

fn parse_failure(error: SimpleDnsError) -> RCODE {
    match error {
        SimpleDnsError::InvalidQType(_) => RCODE::NotImplemented,
        _ => RCODE::FormatError,
    }
}

/// Checks that the query can be answered. The EDNS version is not checked, because `simple_dns`
/// 0.13 reads it from the wrong byte, the one with the DNSSEC flag.
fn check(query: &Packet<'_>, registry: &dyn Registry) -> Result<(), RCODE> {
    if query.opcode() != OPCODE::StandardQuery {
        Err(RCODE::NotImplemented)
    } else if !registry.is_ready() {
        Err(RCODE::ServerFailure)
    } else {
        Ok(())
    }
}

/// Encodes a response. If it must be truncated, it keeps as many answers as fit, because some
/// resolvers cannot retry over TCP.
fn encode(
    mut response: Packet<'_>,
    answers: Vec<AnswerRecord>,
    bytes_max: usize,
) -> Option<Vec<u8>> {
    for AnswerRecord { record, additional } in answers {
        response.answers.push(record);
        let is_new = |address: &_| !response.additional_records.contains(address);
        let additional = additional.filter(is_new);
        response.additional_records.extend(additional);
    }
    loop {
        let bytes = response.build_bytes_vec_compressed().ok()?;
        if bytes.len() <= bytes_max {
            return Some(bytes);
        }
        // Additional records are dropped first, because omitting them does not require the TC flag
        // (RFC 2181 §9).
        if response.additional_records.pop().is_none() {
            response.set_flags(PacketFlag::TRUNCATION);
            response.answers.pop().or_else(|| response.name_servers.pop())?;
        }
    }
}

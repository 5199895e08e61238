//! Checks a query and encodes its response.

use crate::{
    Registry, Zone,
    lookup::Target,
    records::{AnswerRecord, address_type},
};
use base::Rng;
use simple_dns::{
    CLASS, OPCODE, Packet, PacketFlag, QCLASS, QTYPE, Question, RCODE, ResourceRecord, TYPE,
    header_buffer, rdata::OPT,
};

/// Maximum size of a query, and of a UDP response with EDNS. Larger datagrams risk IP
/// fragmentation.
pub const QUERY_BYTES_MAX: usize = 1_232;
/// Maximum size of a response by UDP without EDNS (RFC 1035 §4.2.1).
const UDP_BYTES_MAX: usize = 512;
/// The reserved flag Z of the header: the index of its byte, and its bit.
const RESERVED_FLAG: (usize, u8) = (3, 0x40);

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
        let opcode = header_buffer::opcode(message).ok()?;
        *response.opcode_mut() = opcode;
        let message = without_reserved_flag(message);
        let query = Packet::parse(&message).ok();
        let mut bytes_max = UDP_BYTES_MAX;
        if let Some(options) = query.as_ref().and_then(Packet::opt) {
            bytes_max = usize::from(options.udp_packet_size).clamp(bytes_max, QUERY_BYTES_MAX);
            *response.opt_mut() = Some(response_options(options));
        }
        let question = query.as_ref().and_then(only_question);
        response.questions.extend(question.cloned());
        let version = query.as_ref().and_then(Packet::opt).map_or(0, |options| options.version);
        // Another version or opcode may have another format, so these come first (RFC 8906 §3).
        let answers = match question {
            _ if version != 0 => Err(RCODE::BADVERS),
            _ if opcode != OPCODE::StandardQuery => Err(RCODE::NotImplemented),
            None => Err(RCODE::FormatError),
            Some(_) if !registry.is_ready() => Err(RCODE::ServerFailure),
            Some(question) => self.answer(registry, question, rng),
        };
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
            Target::Service(service) => self.instances(registry, &name, kind, &service, rng),
            Target::Address(ip) if kind == address_type(ip) => vec![self.address(&name, ip)],
            Target::Apex if kind == TYPE::SOA => {
                vec![AnswerRecord { record: self.start_of_authority(), additional: None }]
            }
            Target::Apex | Target::Group | Target::Address(_) => Vec::new(),
        })
    }
}

/// Clears the flag Z. A server must ignore it (RFC 8906 §3.1.3), but `simple_dns` rejects it.
fn without_reserved_flag(message: &[u8]) -> Vec<u8> {
    let (index, bit) = RESERVED_FLAG;
    let mut message = message.to_vec();
    message[index] &= !bit;
    message
}

fn only_question<'a, 'b>(query: &'a Packet<'b>) -> Option<&'a Question<'b>> {
    let [question] = &query.questions[..] else { return None };
    Some(question)
}

/// EDNS for a response. It copies only the DNSSEC flag (RFC 3225 §3), because an echo of other
/// flags or options would claim support for them.
fn response_options(query: &OPT<'_>) -> OPT<'static> {
    let udp_packet_size = QUERY_BYTES_MAX as u16;
    let mut options = OPT { opt_codes: Vec::new(), udp_packet_size, version: 0, flags: 0 };
    options.set_dnssec_ok(query.dnssec_ok());
    options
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
    let whole = response.build_bytes_vec_compressed().ok()?;
    if whole.len() <= bytes_max {
        return Some(whole);
    }
    // A binary search, because each attempt encodes the whole response.
    let (mut low, mut high) = (0_usize, sections(&mut response).iter().map(|it| it.len()).sum());
    let mut longest = None;
    while low < high {
        let count = low.midpoint(high);
        let bytes = encode_first(&mut response, count)?;
        if bytes.len() <= bytes_max {
            (low, longest) = (count + 1, Some(bytes));
        } else {
            high = count;
        }
    }
    longest
}

/// Encodes a response with only `count` of its records. Additional records are left out first,
/// because omitting them does not require the TC flag (RFC 2181 §9).
fn encode_first(response: &mut Packet<'_>, mut count: usize) -> Option<Vec<u8>> {
    if count < response.name_servers.len() + response.answers.len() {
        response.set_flags(PacketFlag::TRUNCATION);
    } else {
        response.remove_flags(PacketFlag::TRUNCATION);
    }
    let left_out = sections(response).map(|records| {
        let kept = count.min(records.len());
        count -= kept;
        records.split_off(kept)
    });
    let bytes = response.build_bytes_vec_compressed().ok();
    for (records, left_out) in sections(response).into_iter().zip(left_out) {
        records.extend(left_out);
    }
    bytes
}

/// The sections of a response, the most important one first.
fn sections<'a, 'b>(response: &'a mut Packet<'b>) -> [&'a mut Vec<ResourceRecord<'b>>; 3] {
    [&mut response.name_servers, &mut response.answers, &mut response.additional_records]
}

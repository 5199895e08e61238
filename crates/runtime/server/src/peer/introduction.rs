//! Exchange of introductions, in which both nodes identify themselves. It follows the proofs and
//! precedes the first frame.

use super::{PeerError, Step};
use base::Engine;
use membership::LinkRefusal;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Maximum size of an introduction, or of the reply to one.
pub(super) const INTRODUCTION_BYTES_MAX: usize = 4 * 1024;

const ACCEPTED: u8 = 0;
const REFUSED: u8 = 1;

/// Reply of the acceptor to an introduction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reply {
    /// If accepted: the cluster secret for a dialer with a join token, and no bytes for any other
    /// dialer. If refused: the reason.
    pub(super) result: Result<Vec<u8>, Refusal>,
    /// Introduction of the acceptor.
    pub(super) introduction: Vec<u8>,
}

/// Reason to refuse a node that has authenticated itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    /// Machine-readable reason, if the refused node must react to it.
    pub(super) kind: Option<LinkRefusal>,
    /// Human-readable reason, for the log.
    pub(super) reason: String,
}

impl Refusal {
    /// Encodes the kind, its values and the reason. An older release shows only the reason, because
    /// the values are control characters.
    fn encode(&self) -> Vec<u8> {
        let kind: &[u8] = match self.kind {
            // Each side compares the labels itself, before the introductions.
            None | Some(LinkRefusal::OtherLabel) => &[0],
            Some(LinkRefusal::Itself) => &[1],
            Some(LinkRefusal::OtherCluster) => &[2],
            Some(LinkRefusal::Removed) => &[3],
            Some(LinkRefusal::DuplicateIdentity) => &[4],
            Some(LinkRefusal::Outdated { .. }) => &[5],
            Some(LinkRefusal::UnknownKey) => &[6],
            Some(LinkRefusal::OtherEngine(one, other)) => &[7, one as u8, other as u8],
        };
        [kind, self.reason.as_bytes()].concat()
    }

    fn decode(bytes: &[u8]) -> Self {
        let (code, reason) = bytes.split_first().unwrap_or((&0, &[]));
        let engine = |at: usize| Engine::ALL.get(usize::from(*reason.get(at)?)).copied();
        let kind = match code {
            1 => Some(LinkRefusal::Itself),
            2 => Some(LinkRefusal::OtherCluster),
            3 => Some(LinkRefusal::Removed),
            4 => Some(LinkRefusal::DuplicateIdentity),
            6 => Some(LinkRefusal::UnknownKey),
            7 => engine(0).zip(engine(1)).map(|(one, other)| LinkRefusal::OtherEngine(one, other)),
            // Code 5 (`Outdated`) cannot be rebuilt, because its version numbers are only in the
            // text. Unknown codes come from newer releases. In both cases, only the text is kept.
            _ => None,
        };
        // The text is written to the log, so it must not contain control characters.
        let reason = String::from_utf8_lossy(reason).chars().filter(|c| !c.is_control()).collect();
        Self { kind, reason }
    }
}

impl Reply {
    pub(super) fn encode(&self) -> Vec<u8> {
        let (code, data) = match &self.result {
            Ok(secret) => (ACCEPTED, secret.clone()),
            Err(refusal) => (REFUSED, refusal.encode()),
        };
        // The reason is only for humans, so it can be truncated.
        let data = &data[..data.len().min(INTRODUCTION_BYTES_MAX / 2)];
        let len = u16::try_from(data.len()).expect("truncated above");
        [&[code][..], &len.to_be_bytes(), data, &self.introduction].concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, PeerError> {
        let truncated = || PeerError::InvalidIntroduction("the reply is incomplete".to_owned());
        let [code, high, low, rest @ ..] = bytes else { return Err(truncated()) };
        let len = usize::from(u16::from_be_bytes([*high, *low]));
        let (data, introduction) = rest.split_at_checked(len).ok_or_else(truncated)?;
        let result = match *code {
            ACCEPTED => Ok(data.to_vec()),
            REFUSED => Err(Refusal::decode(data)),
            other => {
                let problem = format!("the reply has the unknown code {other}");
                return Err(PeerError::InvalidIntroduction(problem));
            }
        };
        Ok(Self { result, introduction: introduction.to_vec() })
    }
}

/// Sends an introduction, or the reply to one.
pub(super) async fn send<S: AsyncWrite + Unpin>(
    stream: &mut S,
    message: &[u8],
) -> Result<(), PeerError> {
    let failed = PeerError::at(Step::Introduction);
    let len =
        u16::try_from(message.len()).ok().filter(|len| usize::from(*len) <= INTRODUCTION_BYTES_MAX);
    let too_long = || PeerError::InvalidIntroduction("that of this node is too long".to_owned());
    let len = len.ok_or_else(too_long)?;
    stream.write_all(&[&len.to_be_bytes()[..], message].concat()).await.map_err(&failed)?;
    stream.flush().await.map_err(failed)
}

/// Receives an introduction, or the reply to one.
pub(super) async fn receive<S: AsyncRead + Unpin>(stream: &mut S) -> Result<Vec<u8>, PeerError> {
    let failed = PeerError::at(Step::Introduction);
    let len = usize::from(stream.read_u16().await.map_err(&failed)?);
    if len > INTRODUCTION_BYTES_MAX {
        let problem = format!("{len} bytes are more than {INTRODUCTION_BYTES_MAX}");
        return Err(PeerError::InvalidIntroduction(problem));
    }
    let mut message = vec![0; len];
    stream.read_exact(&mut message).await.map_err(failed)?;
    Ok(message)
}

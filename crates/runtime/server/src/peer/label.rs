//! Exchange of cluster labels. It follows the proofs on every connection, whatever its purpose.

use super::{PeerContext, PeerError, Step};
use membership::LabelClaim;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use tokio_rustls::TlsStream;

/// Returns the claim of the other node, if it matches. Both sides write first, so the dialer needs
/// no further round trip.
pub(super) async fn exchange(
    peers: &PeerContext,
    stream: &mut TlsStream<TcpStream>,
) -> Result<LabelClaim, PeerError> {
    let failed = PeerError::at(Step::Introduction);
    stream.write_all(&peers.host.links.label_claim().encode()).await.map_err(&failed)?;
    stream.flush().await.map_err(&failed)?;
    let mut theirs = [0; LabelClaim::BYTES];
    stream.read_exact(&mut theirs).await.map_err(failed)?;
    let theirs = LabelClaim::decode(theirs);
    check(peers, theirs)?;
    Ok(theirs)
}

pub(super) fn check(peers: &PeerContext, theirs: LabelClaim) -> Result<(), PeerError> {
    if peers.host.links.label_claim().matches(theirs) { Ok(()) } else { Err(PeerError::OtherLabel) }
}

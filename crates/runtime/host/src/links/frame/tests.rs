use super::*;
use node::ProposalMessage;
use proptest::prelude::*;
use testkit::{Format, samples};

fn message(entry: Vec<u8>) -> PeerMessage {
    let (proposal, term) = (base::ProposalId(1), base::Term(1));
    let leader_time = base::HybridTime(6);
    let propose = ProposalMessage::Propose { proposal, term, leader_time, entry: entry.into() };
    PeerMessage { time: base::HybridTime(7), payload: PeerPayload::Proposal(propose) }
}

/// Compares the encoding of frames with a golden file. The first byte of a frame is its kind. Only
/// uncompressed frames are compared, because a sender may or may not compress a message.
#[test]
fn frames_keep_their_encoding() {
    let format: Format<Frame> = Format {
        name: "frames",
        version_at: 0,
        encode: |frame| {
            let frame = match frame {
                Frame::Message(message) => of_message(message),
                Frame::Status(status) => of_status(status),
                Frame::Piece { through, number, piece } => of_piece(*through, *number, piece),
                Frame::End { through, pieces, message } => of_end(*through, *pieces, message),
            };
            frame.to_vec()
        },
        decode: |bytes| decode(&bytes.to_vec().into()).map_err(|error| error.to_string()),
    };
    let through = LogIndex(7);
    let snapshots =
        samples::<node::consensus::RaftMessage>().into_iter().map(node::consensus::Message::from);
    let snapshot = snapshots.filter(|message| message.snapshot_index().is_some()).map(|message| {
        let through = message.snapshot_index().expect("a snapshot");
        let message =
            PeerMessage { time: base::HybridTime(7), payload: PeerPayload::Consensus(message) };
        Frame::End { through, pieces: 2, message }
    });
    let piece = Frame::Piece { through, number: 1, piece: Bytes::from_static(b"rows") };
    let report = samples::<HealthReport>()[0];
    let status = Frame::Status(PeerStatus { report, is_receiving_snapshot: true });
    let frames =
        [Frame::Message(message(vec![7; 3])), piece, status].into_iter().chain(snapshot.take(1));
    format.check(env!("CARGO_MANIFEST_DIR"), &frames.collect::<Vec<_>>());
}

#[test]
fn status_frame_round_trips() {
    for report in samples::<HealthReport>() {
        for is_receiving_snapshot in [false, true] {
            let status = PeerStatus { report, is_receiving_snapshot };
            assert_eq!(decode(&of_status(&status)), Ok(Frame::Status(status)));
        }
    }
}

#[test]
fn short_or_random_messages_are_not_compressed() {
    let short = of_message(&message(vec![0; 500]));
    assert_eq!(compressed(short.clone()), short);
    let mut noise = vec![0; 100_000];
    base::Rng::from_seed([1; 32]).fill(&mut noise);
    let noise = of_message(&message(noise));
    assert_eq!(compressed(noise.clone()), noise);
    let long = of_message(&message(vec![7; 100_000]));
    assert!(compressed(long.clone()).len() < long.len() / 50);
    let too_long = of_message(&message(vec![7; COMPRESS_BYTES_MAX]));
    assert_eq!(compressed(too_long.clone()), too_long);
}

#[test]
fn log_entries_are_not_compressed() {
    assert!(!is_compressible(&message(vec![7; 100_000])));
}

#[test]
fn frame_with_false_length_is_refused_before_allocation() {
    let packed = compressed(of_message(&message(vec![7; 100_000])));
    let with_length = |len: u32| {
        let frame = [&packed[..1], &len.to_be_bytes(), &packed[5..]].concat();
        decode(&frame.into()).expect_err("a lie")
    };
    let len = u32::from_be_bytes(*packed[1..].first_chunk().expect("four bytes"));
    assert_eq!(with_length(u32::MAX), BadFrame::TooLong { bytes: u32::MAX as usize });
    assert_eq!(with_length(len - 1), BadFrame::Inflate);
    assert_eq!(with_length(len + 1), BadFrame::Inflate);
    let behind = [&packed[..], &[0]].concat();
    assert_eq!(decode(&behind.into()), Err(BadFrame::Inflate));
}

#[test]
fn invalid_frames_are_refused_with_a_reason() {
    let bad = |bytes: &[u8]| decode(&bytes.to_vec().into()).expect_err("junk").to_string();
    assert_eq!(bad(&[]), "an empty frame");
    assert_eq!(bad(&[9, 1]), "a frame of unknown kind 9");
    assert_eq!(bad(&[PIECE, 1, 2]), "a frame that ends within its head");
    assert_eq!(bad(&[MESSAGE]), "an empty message");
    assert_eq!(
        bad(&[COMPRESSED, 0, 0, 0, 9, 1, 2]),
        "a frame that cannot be inflated to the length that it says"
    );
    let too_long = Bytes::from(vec![MESSAGE; FRAME_BYTES_MAX + 1]);
    assert_eq!(decode(&too_long), Err(BadFrame::TooLong { bytes: FRAME_BYTES_MAX + 1 }));
    let end = of_end(LogIndex(7), 1, &message(vec![1]));
    assert_eq!(decode(&end), Err(BadFrame::Snapshot));
}

proptest! {
    #[test]
    fn message_frame_round_trips(
        entry in prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..5000),
            (0..5000usize).prop_map(|len| vec![3; len]),
        ],
    ) {
        let frame = of_message(&message(entry.clone()));
        let expected = Ok(Frame::Message(message(entry)));
        prop_assert_eq!(&decode(&frame), &expected);
        prop_assert_eq!(&decode(&compressed(frame)), &expected);
    }

    #[test]
    fn piece_frame_round_trips(through: u64, number: u64, piece: Vec<u8>) {
        let frame = of_piece(LogIndex(through), number, &piece);
        let expected = Frame::Piece { through: LogIndex(through), number, piece: piece.into() };
        prop_assert_eq!(decode(&frame), Ok(expected));
    }

    #[test]
    fn random_frames_never_panic(kind in 0..6u8, mut rest: Vec<u8>) {
        let _ = decode(&rest.clone().into());
        rest.insert(0, kind);
        let _ = decode(&rest.into());
    }

    /// A flipped bit causes an error or a different message, but never a panic.
    #[test]
    fn frame_with_flipped_bit_never_panics(entry in proptest::collection::vec(0..3u8, 1500..3000), at: usize) {
        let mut frame = compressed(of_message(&message(entry))).to_vec();
        let bit = at % (frame.len() * 8);
        frame[bit / 8] ^= 1 << (bit % 8);
        let _ = decode(&frame.into());
    }
}

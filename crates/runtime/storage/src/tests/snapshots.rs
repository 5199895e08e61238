//! Transfer of snapshots in pieces.

use super::*;

fn source(rows: usize) -> Disk {
    let (mut disk, _) = Disk::open(in_memory()).unwrap();
    let rows: Vec<_> = (0..rows).map(|n| row(&format!("{n:05}"), &"v".repeat(1000))).collect();
    disk.tables.apply_rows(77, &rows).unwrap();
    disk
}

fn pieces(disk: &Disk) -> Vec<Vec<u8>> {
    let mut reader = disk.tables.snapshot_reader().unwrap();
    assert_eq!(reader.applied(), 77);
    std::iter::from_fn(|| reader.next_piece().unwrap()).collect()
}

#[test]
fn snapshot_is_transferred_in_pieces_of_limited_size() {
    for rows in [0, 1, 1000] {
        let source = source(rows);
        let pieces = pieces(&source);
        assert!(pieces.iter().all(|piece| piece.len() < PIECE_BYTES + 2000));
        assert_eq!(pieces.len() > 3, rows == 1000);
        let (mut target, _) = Disk::open(in_memory()).unwrap();
        target.log.append(&[put(vec![entry(1, "old")])]).unwrap();
        target.tables.apply_rows(1, &[row("old", "row")]).unwrap();
        target.tables.begin_install().unwrap();
        for (n, piece) in pieces.iter().enumerate() {
            assert_eq!(target.tables.install_piece(piece).unwrap(), n + 1 == pieces.len());
            assert_eq!(target.tables.get(1, b"old").unwrap().unwrap(), b"row", "not yet");
        }
        target.finish_install(77, b"meta").unwrap();
        let all = Range::all(1, usize::MAX);
        assert_eq!(target.tables.range(&all).unwrap(), source.tables.range(&all).unwrap());
        assert_eq!(target.tables.reopen(), Ok(77));
        assert_eq!(target.log.reopen().unwrap(), []);
        assert_eq!(target.log.compacted(), Ok(LogIndex(77)));
        target.log.append(&[put(vec![entry(78, "next")])]).unwrap();
        assert_eq!(target.log.reopen().unwrap(), [entry(78, "next")]);
    }
}

#[test]
fn snapshot_ignores_writes_during_transfer() {
    let mut source = source(600);
    let mut reader = source.tables.snapshot_reader().unwrap();
    let first = reader.next_piece().unwrap().unwrap();
    let gone: Vec<_> =
        (0..600).map(|n| Row { table: 1, key: format!("{n:05}").into(), value: None }).collect();
    source.tables.apply_rows(78, &gone).unwrap();
    source.tables.checkpoint().unwrap();
    let (mut target, _) = Disk::open(in_memory()).unwrap();
    target.tables.begin_install().unwrap();
    target.tables.install_piece(&first).unwrap();
    while let Some(piece) = reader.next_piece().unwrap() {
        target.tables.install_piece(&piece).unwrap();
    }
    target.finish_install(reader.applied(), b"meta").unwrap();
    assert_eq!(target.tables.range(&Range::all(1, usize::MAX)).unwrap().len(), 600);
}

#[test]
fn invalid_snapshot_pieces_are_rejected() {
    let source = source(1000);
    let pieces = pieces(&source);
    let (mut target, _) = Disk::open(in_memory()).unwrap();
    let why = |result: Result<bool, Error>| match result {
        Err(Error::Piece { why, .. }) => why,
        other => panic!("{other:?}"),
    };
    assert_eq!(why(target.tables.install_piece(&pieces[0])), "no transfer is running");
    target.tables.begin_install().unwrap();
    assert_eq!(why(target.tables.install_piece(&pieces[1])), "another piece was expected");
    let mut flipped = pieces[0].clone();
    flipped[1000] ^= 1;
    assert_eq!(why(target.tables.install_piece(&flipped)), "wrong checksum");
    target.tables.install_piece(&pieces[0]).unwrap();
    assert_eq!(why(target.tables.install_piece(&pieces[0])), "another piece was expected");
    let early = target.finish_install(77, b"meta");
    assert!(matches!(early, Err(Error::Piece { .. })), "{early:?}");
    assert_eq!(target.tables.range(&Range::all(1, 10)).unwrap(), [], "nothing of it is seen");
}

#[test]
fn only_durable_complete_snapshot_survives_reopen() {
    let source = source(1000);
    let pieces = pieces(&source);
    for (checkpoint, outlasts) in [(true, true), (false, false)] {
        let (mut target, _) = Disk::open(in_memory()).unwrap();
        target.log.append(&[put(vec![entry(1, "old")])]).unwrap();
        target.tables.begin_install().unwrap();
        for piece in &pieces {
            target.tables.install_piece(piece).unwrap();
        }
        if checkpoint {
            target.tables.checkpoint().unwrap();
        }
        target.tables.reopen().unwrap();
        let finished = target.finish_install(77, b"meta");
        assert_eq!(finished.is_ok(), outlasts, "{finished:?}");
        if outlasts {
            assert_eq!(target.finish_install(77, b"meta"), Ok(()), "asked again after a full disk");
            assert_eq!(target.tables.range(&Range::all(1, usize::MAX)).unwrap().len(), 1000);
        }
    }
}

#[test]
fn abandoned_snapshot_leaves_no_rows() {
    let source = source(10);
    let (mut target, _) = Disk::open(in_memory()).unwrap();
    target.tables.begin_install().unwrap();
    target.tables.install_piece(&pieces(&source)[0]).unwrap();
    target.tables.abandon_install().unwrap();
    assert!(target.finish_install(77, b"meta").is_err());
    target.tables.begin_install().unwrap();
    let mut empty = Disk::open(in_memory()).unwrap().0.tables.snapshot_reader().unwrap();
    target.tables.install_piece(&empty.next_piece().unwrap().unwrap()).unwrap();
    target.finish_install(78, b"meta").unwrap();
    assert_eq!(target.tables.range(&Range::all(1, 10)).unwrap(), []);
}

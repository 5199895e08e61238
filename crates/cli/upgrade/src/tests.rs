//! The rules of a conversion. The smoke tests of `trine` compare the converted data.

use super::*;
use base::{Engine, LogWrite, Now, Rng, Row};
use node::consensus::{self, LogSummary};
use std::{collections::BTreeMap, fs, path::PathBuf, process::Command};
use storage::{Disk, Location, NewDisk, StoppedDisk};
use tempfile::TempDir;

fn unpack(release: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a directory");
    let archive = format!(
        "{}/../../../tests/upgrade/recordings/{release}.tar.gz",
        env!("CARGO_MANIFEST_DIR")
    );
    let tar = Command::new("tar").args(["-xzf", &archive]).current_dir(folder.path()).status();
    assert!(tar.expect("tar is installed").success());
    folder
}

fn files_in(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).expect("a folder").map(|it| it.expect("an entry").path());
    let read = |path: PathBuf| {
        (path.file_name().expect("a name").into(), fs::read(&path).expect("a file"))
    };
    paths.filter(|path| path.is_file()).map(read).collect()
}

fn convert(folder: &TempDir, node: &str, source: &str) -> Result<Option<Converted>, Error> {
    let source = folder.path().join(source);
    upgrade(&folder.path().join(node), Options { source: Some(&source), ..Options::default() })
}

fn cluster_after(folder: &TempDir, node: &str, source: &str) -> ClusterId {
    convert(folder, node, source).expect("converted").expect("it was outdated").cluster
}

fn open_disk(data: &Path) -> Disk {
    Disk::open(Location::Directory(data.to_owned())).expect("a recorded node").0
}

#[test]
fn interruption_after_any_step_can_be_repeated() {
    for release in ["format-2", "0.1.0"] {
        let whole = unpack(release);
        let original = files_in(&whole.path().join("n1"));
        let expected = cluster_after(&whole, "n1", "n1");
        for done in 0..replace::steps(false).count() {
            let folder = unpack(release);
            let data = folder.path().join("n1");
            {
                let directory = Directory::open(&data).expect("a recorded node");
                let node = directory.node().expect("readable").expect("complete");
                convert::stage(&data, &node, &node, Options::default()).expect("converted");
            }
            replace::steps(false).take(done).for_each(|step| step.run(&data, "").expect("room"));
            let start = host::DiskWorkers::open(Location::Directory(data.clone())).err();
            assert!(start.is_some(), "a server starts after {done} steps");

            assert_eq!(cluster_after(&folder, "n1", "n1"), expected, "after {done} steps");
            let kept = files_in(&data.join(KEPT_FOLDER));
            for (name, content) in &original {
                let is_replaced =
                    !["lock", "hint", "witness"].map(Path::new).contains(&name.as_path());
                assert!(
                    !is_replaced || kept.get(name) == Some(content),
                    "{name:?} after {done} steps"
                );
            }
            host::DiskWorkers::open(Location::Directory(data)).expect("a server starts");
        }
    }
}

#[test]
fn recordings_have_both_rows_and_unapplied_entries() {
    for release in ["format-1", "format-2", "format-3", "0.1.0-rc.1", "0.1.0", "0.2.0"] {
        let folder = unpack(release);
        let indexes = |node| {
            let directory = Directory::open(&folder.path().join(node)).expect("a recorded node");
            let node = directory.node().expect("readable").expect("complete");
            (node.log.applied.0, node.summary.last.0)
        };
        let ((in_rows, _), (applied, last)) = (indexes("node"), indexes("n1"));
        assert!(in_rows > 40 && last > applied + 15, "{release}: {in_rows}, {applied} of {last}");
    }
}

#[test]
fn source_that_lacks_writes_gets_no_majority() {
    let folder = unpack("0.1.0");
    let behind = cluster_after(&folder, "n3", "n3");
    for node in ["n1", "n2"] {
        let before = files_in(&folder.path().join(node));
        assert!(matches!(convert(&folder, node, "n3"), Err(Error::SourceBehind { .. })));
        assert!(files_in(&folder.path().join(node)) == before);
    }
    // The mistake can be corrected, also from a source that is converted by now.
    let complete = cluster_after(&folder, "n1", "n1");
    assert_ne!(behind, complete);
    assert_eq!(cluster_after(&folder, "n3", "n1"), complete);
}

#[test]
fn wrong_or_missing_source_is_refused() {
    let folder = unpack("0.1.0");
    assert!(matches!(convert(&folder, "n1", "node"), Err(Error::OtherCluster)));
    assert!(matches!(convert(&folder, "n1", "missing"), Err(Error::BadSource(_))));
    let alone = upgrade(&folder.path().join("n1"), Options::default());
    assert!(matches!(alone, Err(Error::NoSource(_))));
}

#[test]
fn damaged_source_is_blamed_instead_of_the_node() {
    let folder = unpack("0.1.0");
    let is_blamed = |source: &str| {
        let error = convert(&folder, "n3", source).expect_err("damaged");
        let path = folder.path().join(source).display().to_string();
        matches!(error, Error::BadSource(_)) && error.to_string().contains(&path)
    };
    fs::create_dir(folder.path().join("empty")).expect("room");
    fs::write(folder.path().join("n1").join(StoppedDisk::TABLES_FILE), "damaged").expect("room");
    // This damage shows only during the conversion.
    add_row_to_table(&folder.path().join("n2"), 255);
    for source in ["missing", "empty", "n1", "n2"] {
        assert!(is_blamed(source), "{source}");
    }
}

/// Creates a node of Multi-Paxos, with a ballot for each slot after [`CHOSEN`]. 0 is a gap.
fn create_acceptor(folder: &TempDir, name: &str, ballots: &[u64]) {
    let directory = Directory::open(&folder.path().join("node")).expect("a recorded node");
    let node = directory.node().expect("readable").expect("complete");
    let data = folder.path().join(name);
    fs::create_dir(&data).expect("room");
    let mut disk = NewDisk::create(Location::Directory(data.clone())).expect("room");
    node.read_rows(|rows| disk.put(&rows).map_err(Error::of_disk(&data))).expect("room");
    let log = LogSummary { engine: Engine::Paxos, last: LogIndex(CHOSEN), ..node.summary.clone() };
    let clock = (host::CLOCK_VALUE, &node.clock.to_be_bytes()[..]);
    disk.finish(&node.identity.encode(), clock, &log.continuation()).expect("room");

    let format = consensus::format_byte(Engine::Paxos);
    let no_op = |(slot, ballot): (u64, &u64)| {
        let record = postcard::to_allocvec(&(format, slot, ballot, ballot, 0_u8, 0_u8));
        (LogIndex(slot), record.expect("plain data"))
    };
    let promise = postcard::to_allocvec(&(format, 9_u64, None::<NodeId>, CHOSEN));
    let write = LogWrite {
        entries: (CHOSEN + 1..).zip(ballots).map(no_op).collect(),
        hard_state: Some(promise.expect("plain data")),
        ..LogWrite::default()
    };
    open_disk(&data).log.append(&[write]).expect("room");
}

const CHOSEN: u64 = 1000;

#[test]
fn source_must_have_the_slots_after_a_gap() {
    let folder = unpack("0.1.0");
    let logs: [(_, &[u64]); 7] = [
        ("idle", &[]),
        ("short", &[2]),
        ("whole", &[2, 2]),
        ("gap", &[0, 2]),
        ("rise", &[2, 3]),
        ("newer", &[3]),
        ("stale", &[2, 0, 2]),
    ];
    for (name, ballots) in logs {
        create_acceptor(&folder, name, ballots);
    }
    for (node, source) in [("gap", "short"), ("gap", "gap"), ("rise", "short"), ("rise", "whole")] {
        let refusal = convert(&folder, node, source);
        let is_refused = matches!(refusal, Err(Error::SourceLacksSlot(it)) if it.0 == CHOSEN + 2);
        assert!(is_refused, "{node} from {source}: {refusal:?}");
    }
    assert_eq!(cluster_after(&folder, "gap", "whole"), cluster_after(&folder, "short", "whole"));
    cluster_after(&folder, "idle", "whole");
    // What a deposed leader has left behind was never acknowledged.
    cluster_after(&folder, "stale", "newer");
}

#[test]
fn running_node_is_refused() {
    let folder = unpack("0.1.0");
    let _running = open_disk(&folder.path().join("node"));
    let refusal = convert(&folder, "node", "node");
    assert!(matches!(refusal, Err(Error::Disk { error: storage::Error::InUse { .. }, .. })));
}

fn add_row_to_table(data: &Path, table: u8) {
    let mut disk = open_disk(data);
    let applied = disk.tables.checkpoint().expect("room");
    let row = Row { table, key: vec![1], value: Some(vec![1]) };
    disk.tables.apply_rows(applied, &[row]).expect("room");
    disk.tables.checkpoint().expect("room");
}

#[test]
fn unknown_table_stops_the_conversion() {
    for table in [0, 31, 255] {
        let folder = unpack("0.1.0");
        let data = folder.path().join("node");
        add_row_to_table(&data, table);
        let before = files_in(&data);
        assert!(
            matches!(convert(&folder, "node", "node"), Err(Error::Unreadable { .. })),
            "{table}"
        );
        assert!(files_in(&data) == before && !data.join(KEPT_FOLDER).exists());
    }
}

/// Appends an entry of Raft to the log of a stopped node.
fn append(data: &Path, term: u64, entry: &[u8]) {
    let directory = Directory::open(data).expect("a node");
    let index = directory.node().expect("readable").expect("complete").summary.last.next();
    drop(directory);
    let record = |value| postcard::to_allocvec(&value).expect("plain data");
    let write = LogWrite {
        entries: vec![(index, record((2_u8, term, index.0, 0_u8, entry)))],
        hard_state: Some(postcard::to_allocvec(&(2_u8, term, 0_u64, 0_u64)).expect("plain data")),
        ..LogWrite::default()
    };
    open_disk(data).log.append(&[write]).expect("room");
}

#[test]
fn later_writes_are_never_replaced_by_the_original() {
    let folder = unpack("0.1.0");
    let data = folder.path().join("node");
    cluster_after(&folder, "node", "node");
    append(&data, 2, &[]);
    assert!(convert(&folder, "node", "node").expect("current").is_none());
    fs::remove_file(data.join(storage::LOG_FILES[0])).expect("a log");
    assert!(matches!(convert(&folder, "node", "node"), Err(Error::Unreadable { .. })));

    // A recovery and a restore also begin a log in term 1.
    let is_left_alone = |node| {
        let before = files_in(&folder.path().join(node));
        convert(&folder, node, "n1").expect("current").is_none()
            && files_in(&folder.path().join(node)) == before
    };
    cluster_after(&folder, "n2", "n1");
    let survivor = host::Survivor::open(Location::Directory(folder.path().join("n2")));
    let mut rng = Rng::from_seed([1; 32]);
    survivor.expect("one of three").go_alone(Now::START, &mut rng).expect("room");
    assert!(is_left_alone("n2"));

    // A restore refuses the kept folder, but the operator can move that away and back.
    cluster_after(&folder, "n3", "n1");
    let (data, aside) = (folder.path().join("n3"), folder.path().join("aside"));
    fs::rename(&data, &aside).expect("a folder");
    create_acceptor(&unpack("0.4.0"), data.to_str().expect("UTF-8"), &[]);
    fs::rename(aside.join(KEPT_FOLDER), data.join(KEPT_FOLDER)).expect("a folder");
    assert!(is_left_alone("n3"));
}

#[test]
fn newly_refused_write_needs_consent() {
    use config::{Author, ConfigKey, GrayName, GrayRule, format::layout::LoggedCommand};
    let folder = unpack("0.1.0");
    let data = folder.path().join("node");
    // 0.1.0 has promoted plain text over an encrypted config.
    let (namespace, group, data_id) = ("first".into(), "DEFAULT_GROUP".into(), "cipher-key".into());
    let key = ConfigKey { namespace, group, data_id };
    let (author, at_ms) = (Author::default(), 1);
    let gray = LoggedCommand::PublishGray {
        key: key.clone(),
        rule: GrayRule::Tag("plain".into()),
        content: "a".into(),
        md5: "0cc175b9c0f1b6a831c399e269772661".into(),
        cas_md5: None,
        details: Box::default(),
        author: author.clone(),
        at_ms,
    };
    let name = GrayName::Tag("plain".into());
    let promotion =
        LoggedCommand::PromoteGray { key: key.clone(), name, cas_md5: None, author, at_ms };
    for command in [gray, promotion] {
        append(
            &data,
            99,
            &postcard::to_allocvec(&([3_u8, 1, 2, 3, 0], command)).expect("plain data"),
        );
    }

    let before = files_in(&data);
    let Err(Error::Refused(listed)) = upgrade(&data, Options::default()) else {
        panic!("accepted")
    };
    assert_eq!(listed.iter().map(|it| &it.configs[..]).collect::<Vec<_>>(), [[key]]);
    assert!(files_in(&data) == before);
    let consent = Options { drops_refused_writes: true, ..Options::default() };
    assert_eq!(upgrade(&data, consent).expect("converted").expect("changed").dropped, listed);
}

#[test]
fn only_untyped_grants_are_reported() {
    let grants = |release| {
        let converted = convert(&unpack(release), "n1", "n1").expect("converted");
        converted.expect("changed").narrowed_grants
    };
    let everything = |role: &str| (role.into(), "*:*:*".into());
    assert_eq!(grants("format-2"), [everything("first-team"), everything("second-team")]);
    assert_eq!(grants("format-3"), []);
}

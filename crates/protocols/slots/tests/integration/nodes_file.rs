//! Parser of the nodes file, with files that Redis and Valkey have written.

use slots::{NodesFile, NodesFileProblem};

const REDIS: &str = include_str!("../nodes_files/redis-7.0.15.conf");
const VALKEY: &str = include_str!("../nodes_files/valkey-9.1.0.conf");

#[test]
fn file_of_redis_is_reproduced_exactly() {
    assert_eq!(NodesFile::parse(REDIS.as_bytes()).unwrap().to_string(), REDIS);
}

#[test]
fn file_of_valkey_is_read() {
    let file = NodesFile::parse(VALKEY.as_bytes()).unwrap();
    assert_eq!(file.nodes.len(), 6);
    assert_eq!(file.myself().unwrap().hostname, "store2.example");
    assert!(file.nodes.iter().all(|node| node.address.ip.is_some()));
    let again = NodesFile::parse(file.to_string().as_bytes()).unwrap();
    assert_eq!(again, file);
}

/// Release 0.4.0 saved the votes whose result it did not know.
#[test]
fn open_votes_of_an_older_release_are_dropped() {
    let id = "1".repeat(40);
    let text = format!("{} openVote {id}/{id}/8\n", REDIS.trim_end());
    assert_eq!(NodesFile::parse_saved(text.as_bytes()).unwrap().to_string(), REDIS);
}

#[test]
fn invalid_lines_are_refused_with_their_number() {
    let id = "0123456789abcdef0123456789abcdef01234567";
    let other = id.replace('0', "a");
    let myself = format!("{id} 10.0.0.1:1@2 myself,master - 0 0 1 connected");
    let line = |text: &str| format!("{other} 10.0.0.1:1@2 master - 0 0 1 connected {text}");
    let cases = [
        ("x".to_owned(), NodesFileProblem::Fields),
        (line("").replace("a1", "A1"), NodesFileProblem::NodeId),
        (line("").replace("10.0.0.1:", "10.0.0.300:"), NodesFileProblem::Address),
        (line("").replace("@2", "@70000"), NodesFileProblem::Address),
        (line("").replace("master", "mister"), NodesFileProblem::Flag),
        (line("").replace(" 1 ", " -1 "), NodesFileProblem::Number),
        (line("16384"), NodesFileProblem::Slot),
        (line("[5->-x]"), NodesFileProblem::NodeId),
        (line("[5"), NodesFileProblem::Slot),
        (line("0-3"), NodesFileProblem::DuplicateSlot(3)),
        (myself.clone(), NodesFileProblem::DuplicateNode(id.parse().unwrap())),
        ("vars currentEpoch".to_owned(), NodesFileProblem::Variables),
    ];
    for (text, problem) in cases {
        let error = NodesFile::parse(format!("{myself} 3\n{text}\n").as_bytes()).unwrap_err();
        assert_eq!((error.line, error.problem), (2, problem), "{text}");
    }
    assert_eq!(NodesFile::parse(b"").unwrap_err().problem, NodesFileProblem::NoMyself);
}

#[test]
fn saved_file_truncated_at_any_byte_is_refused() {
    for text in [REDIS, VALKEY].map(str::as_bytes) {
        assert!(NodesFile::parse_saved(text).is_ok());
        for length in 0..text.len() {
            let error = NodesFile::parse_saved(&text[..length]).unwrap_err();
            assert_eq!(error.problem, NodesFileProblem::Truncated, "{length}");
        }
    }
}

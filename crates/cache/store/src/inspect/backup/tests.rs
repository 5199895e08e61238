use super::*;
use crate::Facts;
use base::{Now, Rng};
use keyspace::{EvictionPolicy, write_command};

fn store() -> Store {
    Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default())
}

fn ask(store: &mut Store, line: &str) -> String {
    let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
    store.receive(client, format!("{line}\r\n").as_bytes());
    String::from_utf8_lossy(store.take_output().expect("a reply").1).trim_end().to_owned()
}

fn export(store: &mut Store, id: u64, part: u64) -> Result<ExportPart, KeysRefusal> {
    store.export_keys(ExportRequest { id, part, scope: ExportScope::Slots(0, 16383) })
}

fn import(store: &mut Store, lines: &[&str]) -> Result<BatchResult, KeysRefusal> {
    let mut commands = Vec::new();
    for line in lines {
        write_command(&mut commands, line.split(' ').map(str::as_bytes));
    }
    store.import_keys(&BatchPiece {
        id: 1,
        offset: 0,
        commands: commands.into(),
        is_last: true,
        ..BatchPiece::default()
    })
}

#[test]
fn export_shows_the_keys_of_its_first_request() {
    let (mut source, mut target) = (store(), store());
    ask(&mut source, "setrange long 999999 x");
    let mut offset = 0;
    for number in 0.. {
        let ExportPart { commands, is_last, keys, .. } = export(&mut source, 7, number).unwrap();
        assert!(keys == 1 && commands.len() <= PART_BYTES_MAX);
        assert!(is_last || export(&mut source, 7, number).is_err(), "a part is read only once");
        ask(&mut source, "mset long short later 1");
        let piece = BatchPiece { id: 1, offset, commands, is_last, ..BatchPiece::default() };
        offset += piece.commands.len();
        assert_eq!(target.import_keys(&piece).unwrap().keys, u64::from(is_last));
        if is_last {
            break;
        }
    }
    assert_eq!(ask(&mut target, "strlen long"), ":1000000");
}

#[test]
fn abandoned_exports_make_room_after_30_s() {
    let mut store = store();
    ask(&mut store, "setrange long 999999 x");
    assert_eq!([1, 2, 3].map(|id| export(&mut store, id, 0).is_ok()), [true, true, false]);
    store.begin_turn(Now::START.after(IDLE_MAX));
    assert!(export(&mut store, 1, 1).is_err() && export(&mut store, 3, 0).is_ok());
}

#[test]
fn refused_batch_changes_nothing() {
    let mut store = store();
    for line in ["FLUSHALL", "BLPOP a 0", "RENAME a b", "DEL", "DROPSLOTS 1 1"] {
        assert!(matches!(import(&mut store, &["SET a 1", line]), Err(KeysRefusal::Failed(_))));
    }
    let late = BatchPiece {
        id: 1,
        offset: 9,
        commands: "x".into(),
        is_last: true,
        ..BatchPiece::default()
    };
    assert!(matches!(store.import_keys(&late), Err(KeysRefusal::NotServing(_))));
    store.limit_memory(1, EvictionPolicy::NoEviction);
    let full = KeysRefusal::Full("memory");
    assert_eq!(import(&mut store, &["SET a 1"]), Err(full));
    ask(&mut store, "client pause 1000 write");
    assert!(matches!(import(&mut store, &["SET a 1"]), Err(KeysRefusal::NotServing(_))));
    assert_eq!(store.status().keys, 0);
}

#[test]
fn string_above_the_memory_limit_is_refused_as_full() {
    let mut store = store();
    store.limit_memory(2 << 20, EvictionPolicy::NoEviction);
    let append = format!("APPEND a {}", "x".repeat(1 << 20));
    assert_eq!(import(&mut store, &[append.as_str(); 4]), Err(KeysRefusal::Full("memory")));
}

#[test]
fn value_that_is_exported_whole_can_be_imported() {
    let [mut source, mut target] = [store(), store()];
    let key = "k".repeat(4096);
    for _ in 0..100 {
        ask(&mut source, &format!("xadd {key} * f v"));
    }
    let ExportPart { commands, is_last, .. } = export(&mut source, 7, 0).unwrap();
    assert!(is_last && commands.starts_with(b"*4\r\n$7\r\nRESTORE"));
    target
        .import_keys(&BatchPiece { id: 1, offset: 0, commands, is_last, ..BatchPiece::default() })
        .unwrap();
    assert_eq!(ask(&mut target, &format!("xlen {key}")), ":100");
}

#[test]
fn library_of_a_failed_batch_is_audited() {
    let mut store = store();
    let lines = ["FUNCTION LOAD REPLACE #!lua\tname=evil\nreturn", "RENAME {a}missing {a}b"];
    assert!(import(&mut store, &lines).is_err());
    let Some(crate::Audited::Change(event, _)) = store.state.audit.pop() else {
        panic!("no event")
    };
    assert_eq!((&*event.action, &*event.resource), ("function.load", "evil"));
}

#[test]
fn restored_library_takes_no_function_name_of_another() {
    let load = |library: &str, function: &str| {
        let code = format!("redis.register_function('{function}',function()return'{library}'end)");
        format!("FUNCTION LOAD REPLACE #!lua\tname={library}\n{code}")
    };
    let mut store = store();
    assert!(import(&mut store, &[&load("a", "f"), &load("b", "f")]).is_err());
    import(&mut store, &[&load("a", "f")]).unwrap();
    let Err(KeysRefusal::Failed(why)) = import(&mut store, &[&load("b", "F")]) else {
        panic!("the name is taken")
    };
    assert!(why.contains("'a'") && why.contains("'b'"), "{why}");
    assert_eq!(ask(&mut store, "fcall f 0"), "$1\r\na");
    import(&mut store, &[&load("a", "f"), &load("a", "g"), &load("b", "f")]).unwrap();
    assert_eq!(ask(&mut store, "fcall f 0"), "$1\r\nb");
}

#[test]
fn export_of_keys_has_only_those_that_exist() {
    let mut store = store();
    ask(&mut store, "mset a 0 b 0\r\nselect 3\r\nmset a 3 b 3");
    let mut export = |keys: &[(u8, &'static str)]| {
        let scope = ExportScope::Keys(keys.iter().map(|(at, key)| (*at, (*key).into())).collect());
        store.export_keys(ExportRequest { id: 7, part: 0, scope })
    };
    let part = export(&[(3, "a"), (0, "b"), (0, "missing"), (0, "b"), (5, "a")]).unwrap();
    let mut expected = Vec::new();
    for line in ["SET b 0", "SELECT 3", "SET a 3"] {
        write_command(&mut expected, line.split(' ').map(str::as_bytes));
    }
    assert_eq!((part.keys, &part.commands[..]), (2, &expected[..]));
    assert!(matches!(export(&[(16, "a")]), Err(KeysRefusal::Failed(_))));
}

#[test]
fn batch_result_counts_only_the_writes_of_clients() {
    let mut store = store();
    let counts = |store: &mut Store, lines: &[&str]| {
        let result = import(store, lines).unwrap();
        (result.client_writes, result.flushes)
    };
    assert_eq!(counts(&mut store, &["SET a 1", "SET old 1", "PEXPIREAT old 1"]), (0, 0));
    store.begin_turn(Now::START.after(Duration::from_secs(1)));
    ask(&mut store, "mget a old\r\nflushall");
    assert_eq!(counts(&mut store, &[]), (0, 1));
    ask(&mut store, "set a 2");
    assert_eq!(counts(&mut store, &[]), (1, 1));
    let worker = store.connect("10.0.0.9:1", "10.0.0.1:6379");
    store.receive(worker, b"blpop jobs 0\r\n");
    assert!(counts(&mut store, &["RPUSH jobs 1"]).0 > 1);
}

fn lease(store: &mut Store, id: u64, is_exclusive: bool) -> Result<BatchResult, KeysRefusal> {
    store.import_keys(&BatchPiece { id, exclusive: Some(is_exclusive), ..BatchPiece::default() })
}

#[test]
fn exclusive_import_is_the_only_writer() {
    let mut store = store();
    ask(&mut store, "set a 1");
    let queued = store.connect("10.0.0.9:1", "10.0.0.1:6379");
    store.receive(queued, b"multi\r\nset a 2\r\n");
    store.take_output();
    lease(&mut store, 1, true).unwrap();
    let before = import(&mut store, &["SET b 1"]).unwrap();

    store.receive(queued, b"exec\r\n");
    assert!(store.take_output().unwrap().1.starts_with(b"-EXECABORT"));
    for line in ["set a 2", "del a", "flushall", "eval \"redis.call('set', 'a', 2)\" 0"] {
        assert!(ask(&mut store, line).starts_with("-LOADING"), "{line}");
    }
    assert_eq!(ask(&mut store, "get a"), "$1\r\n1");
    for is_exclusive in [false, true] {
        assert!(matches!(lease(&mut store, 8, is_exclusive), Err(KeysRefusal::Failed(_))));
    }
    assert_eq!(lease(&mut store, 1, false), Ok(before));
    assert_eq!(ask(&mut store, "set a 2"), "+OK");
}

#[test]
fn renewal_keeps_the_first_pieces_of_a_batch() {
    let mut store = store();
    let piece = |offset, commands: &'static str, is_last| BatchPiece {
        id: 1,
        offset,
        commands: commands.into(),
        is_last,
        ..BatchPiece::default()
    };
    store.import_keys(&piece(0, "*3\r\n", false)).unwrap();
    lease(&mut store, 1, true).unwrap();
    let last = piece(4, "$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", true);
    assert_eq!(store.import_keys(&last).unwrap().keys, 1);
}

#[test]
fn requests_that_arrive_after_the_end_are_refused() {
    let mut store = store();
    lease(&mut store, 1, true).unwrap();
    lease(&mut store, 1, false).unwrap();
    assert!(lease(&mut store, 1, true).is_err());
    assert_eq!(ask(&mut store, "set a 1"), "+OK");
    assert!(import(&mut store, &["SET a 2"]).is_err());
    assert_eq!(ask(&mut store, "get a"), "$1\r\n1");
    lease(&mut store, 2, true).unwrap();
}

#[test]
fn lease_of_a_silent_import_lapses() {
    let mut store = store();
    lease(&mut store, 1, true).unwrap();
    let renewal = Now::START.after(Duration::from_secs(1));
    store.begin_turn(renewal);
    lease(&mut store, 1, true).unwrap();
    store.begin_turn(Now::START.after(IMPORT_LEASE));
    assert!(ask(&mut store, "set a 1").starts_with("-LOADING"));
    store.begin_turn(renewal.after(IMPORT_LEASE));
    assert_eq!(ask(&mut store, "set a 1"), "+OK");
    assert_eq!(lease(&mut store, 1, true).unwrap().client_writes, 1);
}

#[test]
fn promotion_counts_the_writes_of_clients_anew() {
    let mut store = store();
    ask(&mut store, "set a 1");
    store.follow(Some(("10.0.0.2".to_owned(), 6379)));
    store.follow(None);
    assert_eq!(import(&mut store, &[]).unwrap().client_writes, 0);
}

//! Transactions and scripts at the limits of a store: they run completely, or not at all.

use crate::{Facts, ScriptSettings, Store};
use base::{Now, Rng};
use keyspace::{ClientId, EvictionPolicy};

const MIB: usize = 1 << 20;
const ABORTED: &str = "-EXECABORT Transaction discarded because of: ";
const INCREMENT: &str = "eval \"return redis.call('incr', 'n')\" 0";

struct Client {
    store: Store,
    id: ClientId,
}

impl Client {
    fn new() -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let id = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        Self { store, id }
    }

    /// Sends inline commands that are separated by semicolons.
    fn ask(&mut self, commands: &str) -> String {
        self.send(format!("{commands};").replace(';', "\r\n").as_bytes())
    }

    fn send(&mut self, request: &[u8]) -> String {
        self.store.receive(self.id, request);
        let mut text = String::new();
        while let Some((_, output)) = self.store.take_output() {
            text += &String::from_utf8_lossy(output).replace("\r\n", " ");
        }
        text.trim_end().to_owned()
    }

    fn transact(&mut self, commands: &str) -> String {
        self.ask(&format!("multi;{commands}"));
        self.ask("exec")
    }

    fn used_memory(&mut self) -> usize {
        let info = self.ask("info memory");
        info.split(' ').find_map(|it| it.strip_prefix("used_memory:")?.parse().ok()).unwrap()
    }

    fn leave_room(&mut self, bytes: usize, policy: EvictionPolicy) -> usize {
        let limit = self.used_memory() + bytes;
        self.store.limit_memory(limit, policy);
        limit
    }
}

#[test]
fn write_that_fills_the_memory_stops_no_later_write() {
    for write in [
        "rpush queue 1",
        "append text x",
        "setrange text 0 x",
        "setbit text 1 1",
        "bitfield text set u8 0 1",
        "bitop not result text",
        "copy text result",
        "sort set store result",
        "sunionstore result set",
        "rename text longer",
        "smove set result 1",
    ] {
        let script = format!(
            "eval \"redis.call('incr','n') redis.call('{}')\" 0",
            write.replace(' ', "','")
        );
        for commands in [format!("multi;incr n;{write};exec"), script] {
            let mut client = Client::new();
            client.ask("set text x;sadd set 1");
            client.leave_room(100, EvictionPolicy::NoEviction);
            let replies = client.ask(&commands);
            assert!(!replies.contains("OOM"), "{commands}: {replies}");
            assert!(client.ask("incr n").starts_with("-OOM"), "{commands}");
            assert!(client.transact("del n;incr n").starts_with("-EXECABORT"), "{commands}");
            assert_eq!(client.ask("get n"), "$1 1");
        }
    }
}

#[test]
fn scripts_and_functions_share_the_admission() {
    let mut client = Client::new();
    client.leave_room(100, EvictionPolicy::NoEviction);
    let declared = INCREMENT.replace("return", "#!lua\\nreturn");
    let load = "function load \"#!lua name=l\\nredis.register_function('f', function() return redis.call('incr', 'n') end)\"";
    let commands = format!("{INCREMENT};{INCREMENT};{declared};{load};fcall f 0");
    assert_eq!(client.transact(&commands), "*5 :1 :2 :3 $1 l :4");
    for script in [INCREMENT, &declared, "fcall f 0"] {
        assert!(client.transact(&format!("del n;{script}")).starts_with(ABORTED), "{script}");
        assert!(client.transact(script).starts_with("*1 -OOM"), "{script}");
    }
    let exempt = INCREMENT.replace("return", "#!lua flags=allow-oom\\nreturn");
    assert_eq!(client.transact(&format!("{exempt};rename n longer;del longer")), "*3 :5 +OK :1");
}

#[test]
fn caught_error_gives_a_script_no_overdraft() {
    let mut client = Client::new();
    client.leave_room(0, EvictionPolicy::NoEviction);
    client.ask("eval \"redis.pcall('incr', 'a') redis.pcall('incr', 'b')\" 0");
    assert_eq!(client.ask("dbsize"), ":0");
}

#[test]
fn predictable_growth_is_rejected_before_the_first_write() {
    let mut client = Client::new();
    client.ask("setrange large 600000 x");
    client.leave_room(MIB, EvictionPolicy::NoEviction);
    for commands in [
        "setrange a 500000000 x",
        "setbit a 4000000000 1",
        "bitfield a get u8 0 set u8 #500000000 1",
        "copy large a;copy a b",
        "bitop not a large;bitop or b missing a",
        "select 1;setrange large 1500000 x",
    ] {
        let reply = client.transact(&format!("incr n;{commands}"));
        assert!(reply.starts_with(&format!("{ABORTED}OOM")), "{commands}: {reply}");
        assert_eq!(client.ask("dbsize"), ":1");
    }
    let same_keys = "setbit large 4000000 1;setbit a 4000000 1;".repeat(50);
    assert!(client.transact(&same_keys).starts_with("*100 "));
}

#[test]
fn unpredictable_growth_ends_at_the_overdraft() {
    let mut client = Client::new();
    let limit = client.leave_room(20 * MIB, EvictionPolicy::NoEviction);
    let steps =
        Vec::from_iter((0..20).map(|key| format!("setrange a {} x;rename a {key}", 16 * MIB)));
    assert!(client.transact(&steps.join(";")).contains("-OOM"));
    assert!(client.used_memory() < limit + 129 * MIB);
}

#[test]
fn keys_are_evicted_after_a_transaction_and_not_during_it() {
    let mut client = Client::new();
    let limit = client.leave_room(100, EvictionPolicy::AllKeysRandom);
    assert_eq!(client.transact("incr a;incr b;incr a;dbsize"), "*4 :1 :1 :2 :2");
    client.store.begin_turn(Now::START);
    assert!(client.used_memory() <= limit);
}

#[test]
fn other_known_obstacles_reject_the_whole_transaction() {
    let mut client = Client::new();
    let key = vec![b'k'; keyspace::KEY_BYTES_DEFAULT + 1];
    for command in [[&b"set"[..], &key, b"1"], [b"rename", b"n", &key]] {
        let mut request = b"multi\r\nincr n\r\n".to_vec();
        keyspace::write_command(&mut request, command.into_iter());
        client.send(&request);
        assert!(client.ask("exec").starts_with(&format!("{ABORTED}the key is longer")));
    }
    client.store.configure_scripts(ScriptSettings { are_enabled: false, ..Default::default() });
    assert!(client.transact(&format!("incr n;{INCREMENT}")).starts_with(ABORTED));
    assert_eq!(client.ask("dbsize"), ":0");
}

#[test]
fn transaction_evicts_no_keys_in_vain() {
    const SIZE: usize = 32 << 10;

    let scratch = [1, 2, 3, 4].map(|it| format!("copy kept t{it};del t{it}")).join(";");
    let large = Client::new().used_memory() + 6 * SIZE;
    let oversized = format!("*3\r\n$3\r\nset\r\n$1\r\na\r\n${}\r\n{}", large, "x".repeat(large));
    for commands in [
        format!("multi;{scratch}"),
        format!("multi;{oversized}"),
        format!("watch w;set w 1;multi;setrange a {} x", 4 * SIZE),
    ] {
        let mut client = Client::new();
        client.ask(&format!("setrange kept {SIZE} x"));
        client.leave_room(7 * SIZE / 2, EvictionPolicy::AllKeysLru);
        client.ask(&format!("{commands};exec;set b 1;set c 1"));
        assert_eq!(client.ask("exists kept a"), ":1", "{commands:.40}");
    }
}

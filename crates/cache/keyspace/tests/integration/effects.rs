//! A store that applies the log of another store ends up with the same keys.

use crate::common::run;
use base::{Duration, Now, Rng};
use keyspace::{EvictionPolicy, Keyspace, LogReader};
use proptest::prelude::*;

/// Commands that the log may record in a different form than the client sent, and commands that
/// create data for them.
///
/// The placeholders `G`, `H`, `S` and `T` are keys of a geo index, a hash, a set and a string. `K`
/// is any key, `m` a member, `n` a number and `ms` a short time.
const COMMANDS: &[&str] = &[
    "hset H m n m n",
    "hset H m n",
    "hsetnx H m n",
    "hdel H m m",
    "hincrby H m n",
    "hincrbyfloat H m 0.1",
    "hpexpire H ms fields 2 m m",
    "hpexpire H ms nx fields 2 m m",
    "hpexpire H ms gt fields 1 m",
    "hpexpire H 0 fields 1 m",
    "hpersist H fields 2 m m",
    "hgetex H px ms fields 2 m m",
    "hgetex H persist fields 1 m",
    "hgetdel H fields 2 m m",
    "hsetex H px ms fields 2 m n m n",
    "hsetex H keepttl fields 1 m n",
    "hsetex H fnx px ms fields 1 m n",
    "hsetex H px 0 fields 1 m n",
    "sadd S m m m",
    "srem S m",
    "spop S",
    "spop S 2",
    "smove S S m",
    "sinterstore S S S",
    "sunionstore S S S",
    "sdiffstore S S S",
    "geoadd G n 1.5 m 2.5 n m",
    "geosearchstore G G fromlonlat n 0 byradius 5000 km count 2 any storedist",
    "georadiusbymember G m 3000 km store G",
    "set T n px ms",
    "set T n",
    "incrbyfloat T 0.1",
    "getex T px ms",
    "getdel T",
    "pexpire K ms",
    "persist K",
    "copy K K",
    "rename K K",
    "del K",
    "renamenx K K",
    "set K n pxat 1",
    "setrange K n m",
    "append K m",
    "bitop xor K K K",
    "bitfield K overflow fail incrby u2 n n",
    "pfadd T m m",
    "pfmerge T T K",
    "pfcount T",
    "rpush K m n",
    "lmove K K left right",
    "blmpop 0 2 K K left",
    "sort K alpha store K",
    "zunionstore K 2 K K",
    "zrangestore K G 0 n",
    "zpopmin G",
];

fn any_command() -> impl Strategy<Value = String> {
    let choices = proptest::collection::vec(0_u32..1000, 8);
    (proptest::sample::select(COMMANDS), choices).prop_map(|(template, choices)| {
        let mut choices = choices.into_iter();
        let mut next = |limit| choices.next().unwrap_or_default() % limit;
        let words = template.split(' ').map(|word| match word {
            "G" => format!("geo{}", next(2)),
            "H" => format!("hash{}", next(2)),
            "S" => format!("set{}", next(3)),
            "T" => format!("text{}", next(2)),
            "K" => KEYS[next(KEYS.len() as u32) as usize].to_owned(),
            "m" => format!("member{}", next(5)),
            "n" => next(100).to_string(),
            "ms" => next(60).to_string(),
            word => word.to_owned(),
        });
        words.collect::<Vec<_>>().join(" ")
    })
}

const KEYS: [&str; 9] =
    ["geo0", "geo1", "hash0", "hash1", "set0", "set1", "set2", "text0", "text1"];

fn run_line(keyspace: &mut Keyspace, line: &str) -> String {
    run(keyspace, line.split(' ').map(str::as_bytes)).into_iter().map(char::from).collect()
}

/// Returns all data of a key that clients can see, with elements in a fixed order.
fn content(keyspace: &mut Keyspace, key: &str) -> Vec<String> {
    let mut content = vec![run_line(keyspace, &format!("type {key}"))];
    content.push(run_line(keyspace, &format!("pexpiretime {key}")));
    content.push(run_line(keyspace, &format!("get {key}")));
    content.push(run_line(keyspace, &format!("zrange {key} 0 -1 withscores")));
    content.push(run_line(keyspace, &format!("lrange {key} 0 -1")));
    let members = run_line(keyspace, &format!("smembers {key}"));
    let mut members: Vec<_> = members.lines().map(str::to_owned).collect();
    members.sort();
    content.extend(members);
    for member in 0..5 {
        content.push(run_line(keyspace, &format!("hget {key} member{member}")));
        content.push(run_line(keyspace, &format!("hpexpiretime {key} fields 1 member{member}")));
    }
    content
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(37, 300)))]

    #[test]
    fn log_gives_the_same_keys(
        steps in proptest::collection::vec((any_command(), 0_u64..20), 1..60),
        room in proptest::option::of(500_usize..5000),
    ) {
        let start = Now::START.after(Duration::from_secs(1_700_000_000));
        let mut keyspace = Keyspace::new(start, Rng::from_seed([1; 32]));
        let mut copy = Keyspace::new(start, Rng::from_seed([2; 32]));
        copy.is_loading = true;
        keyspace.record_log(true);
        let limit = room.map(|room| keyspace.heap_size() + room);
        keyspace.limit_memory(limit, EvictionPolicy::AllKeysRandom);
        let (mut now, mut log, mut reader) = (start, Vec::new(), LogReader::default());
        for (line, ms) in steps {
            now = now.after(Duration::from_millis(ms));
            keyspace.begin_turn(now);
            run_line(&mut keyspace, &line);
            keyspace.serve_waiting();
            keyspace.take_log(&mut log);
            let applied = reader.apply(&mut copy, &log);
            prop_assert_eq!(applied, Ok(log.len()), "{}: {}", line, log.escape_ascii());
            log.clear();
        }
        copy.is_loading = false;
        copy.begin_turn(now);
        for key in KEYS {
            prop_assert_eq!(content(&mut copy, key), content(&mut keyspace, key));
        }
    }
}

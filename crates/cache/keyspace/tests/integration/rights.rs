//! Tests commands such as `SCAN` with a user who may access only some keys.

use base::{Now, Rng};
use keyspace::{Caller, ClientId, Keyspace, OwnedArguments, Rights, Selector, Use, command};
use std::sync::Arc;

fn run(keyspace: &mut Keyspace, rights: &Arc<Rights>, line: &str) -> String {
    let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
    let command = command::find(line.split(' ').next().unwrap_or_default().as_bytes());
    let caller = Caller::new(ClientId(1), rights.clone());
    let at = keyspace.locate(args.borrow().get(1).unwrap_or_default());
    let mut output = Vec::new();
    keyspace.run(command.expect("a known command"), args.borrow(), at, &caller, &mut output);
    String::from_utf8_lossy(&output).into_owned()
}

#[test]
fn scan_returns_only_keys_that_the_user_may_read() {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    for key in ["app:1", "app:2", "other:1", "write:1"] {
        run(&mut keyspace, &Rights::all(), &format!("set {key} x"));
    }
    let patterns = [
        ("app:*", Use { reads: true, writes: false }),
        ("write:*", Use { reads: false, writes: true }),
    ];
    let user = Arc::new(Selector::for_patterns(patterns).into());
    let found = run(&mut keyspace, &user, "scan 0 count 100");
    assert!(found.contains("app:1") && found.contains("app:2"), "{found}");
    assert!(!found.contains("other") && !found.contains("write"), "{found}");
    assert!(run(&mut keyspace, &user, "randomkey").starts_with("-NOPERM"));
}

/// The permission check sees only the key after the first `STORE`. A second destination would be
/// unchecked, so it is refused.
#[test]
fn georadius_stores_only_in_a_checked_key() {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    let patterns = [("app:*", Use { reads: true, writes: true })];
    let user = Arc::new(Selector::for_patterns(patterns).into());
    run(&mut keyspace, &user, "geoadd app:1 1 1 here");
    let mut search =
        |options| run(&mut keyspace, &user, &format!("georadius app:1 1 1 1 km {options}"));
    assert_eq!(search("store app:2"), ":1\r\n");
    assert!(search("storedist other").starts_with("-NOPERM"));
    assert_eq!(search("store app:2 store other"), "-ERR syntax error\r\n");
}

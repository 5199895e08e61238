//! Tests which commands, keys and channels ACL rules allow.

use super::*;
use crate::OwnedArguments;
use proptest::prelude::*;

fn rights(selectors: &[&str]) -> Rights {
    let parse = |rules: &&str| Selector::parse(rules).expect("valid rules");
    Rights { selectors: selectors.iter().map(parse).collect(), ..Rights::default() }
}

/// Whether `rights` allow the command in `line`. Write a subcommand as `command|subcommand`.
fn is_allowed(rights: &Rights, line: &str) -> bool {
    let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
    let command = command::find(&args.borrow()[0]).expect("a command");
    rights.check(command, args.borrow()).is_ok()
}

#[test]
fn rules_allow_commands_keys_and_channels() {
    for (rules, allowed, denied) in [
        ("", "auth a b", "ping"),
        ("~a* +get", "get a1", "get b"),
        ("~a* +get", "get a1", "set a1 x"),
        ("~* +@all -@write +set", "set a x", "del a"),
        ("~* +set -@write +GET", "get a", "set a x"),
        ("+config -config|set", "config|get x", "config|set x y"),
        ("%R~a +@all", "get a", "set a x"),
        ("%W~a +@all", "set a x", "set a x get"),
        ("%R~a %W~b +@all", "copy a b", "copy b a"),
        ("%R~a %W~a +@all", "getset a x", "mget a b"),
        ("~* +@all resetkeys ~b", "get b", "get a"),
        ("&a* +@all", "spublish a1 x", "publish b x"),
        ("~b &a* +@all", "ssubscribe a1 a2", "subscribe a1 b"),
        ("&a* +@all", "psubscribe a1*", "psubscribe *"),
        ("&a? +@all", "psubscribe a?", "psubscribe a*"),
        ("&*:a:* +@all", "psubscribe b:a:[xy]", "psubscribe [:a:]*"),
        ("%W~a +@all", "set a x nx", "set a x ifeq y"),
        ("%W~a +@all", "del a", "delifeq a y"),
        ("%R~a +@all", "bitfield a get u8 0", "bitfield a get u8 0 set u8 0 1"),
        ("~a +@all", "migrate h 1  0 1 keys a", "migrate h 1  0 1 keys b keys a"),
        ("~a +@all", "migrate h 1 a 0 1", "migrate h 1  0 1"),
        ("+@all", "flushall", "replicaof host 1"),
    ] {
        assert!(is_allowed(&rights(&[rules]), allowed), "{rules}: {allowed}");
        assert!(!is_allowed(&rights(&[rules]), denied), "{rules}: {denied}");
    }
}

#[test]
fn one_selector_must_allow_the_whole_call() {
    let rights = rights(&["~a +@all", "~* +strlen"]);
    assert!(is_allowed(&rights, "get a") && is_allowed(&rights, "strlen b"));
    assert!(!is_allowed(&rights, "get b"));
    assert!(!rights.allow_reading_all_keys(b"sort"));
}

#[test]
fn invalid_rule_is_refused() {
    for rule in ["", "get", "%~a", "%X~a", "%R", "~a b", "~a\n", "é"] {
        assert_eq!(Selector::default().apply(rule), Err(RuleError::Syntax), "{rule}");
    }
    for rule in ["+", "+nonsense", "-@nonsense", "+nonsense|0", "+config|", "+config|0"] {
        assert_eq!(Selector::default().apply(rule), Err(RuleError::UnknownCommand), "{rule}");
    }
    assert_eq!(Selector::default().apply("+select|0"), Err(RuleError::FirstArgument));
}

#[test]
fn categories_are_those_of_the_table() {
    let used: std::collections::BTreeSet<_> =
        command::all().iter().flat_map(|command| command.categories.iter().copied()).collect();
    assert_eq!(used, command::CATEGORIES.into());
}

fn rules() -> impl Strategy<Value = String> {
    let rule = r"[-+](@all|@read|@string|get|set|config|config\|get)|(~|%R~|%W~|&)(a|a\*|a\?|\*)|resetkeys";
    proptest::collection::vec(rule, 0..10).prop_map(|rules| rules.join(" "))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(32, 256)))]

    /// The access plane stores a selector as text, so formatting and parsing must not change the
    /// selector.
    #[test]
    fn text_of_selector_parses_to_equal_selector(rules in rules()) {
        let selector = Selector::parse(&rules).expect("valid rules");
        prop_assert_eq!(Selector::parse(&selector.to_string()), Ok(selector));
    }

    #[test]
    fn included_rights_allow_nothing_more(first in rules(), more in rules()) {
        let (before, after) = (rights(&[&first]), rights(&[&format!("{first} {more}")]));
        for line in ["get a", "get ab", "set abc x", "subscribe ab", "publish b x", "config|get x"] {
            prop_assert!(!after.include(&before) || !is_allowed(&before, line) || is_allowed(&after, line));
        }
    }
}

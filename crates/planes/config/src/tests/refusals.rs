//! Invalid requests and rows.

use super::scripts::{connection, key, publish, publish_gray, with_note};
use crate::{
    Action, Author, Config, GrayName, GrayRule, Input, Output, Reply, Request, Settings, md5_hex,
};
use base::{Now, RequestId, Row};

#[test]
fn malformed_request_is_refused_without_proposal() {
    let long = "x".repeat(257);
    let mut config = Config::new(Settings::default());
    for (request, why) in [
        (publish("a", " \n", None), "content is blank"),
        (publish(&long, "v", None), "invalid dataId: more than 256 characters"),
        (
            Request::write(Action::Remove { key: key(&long) }, Author::default()),
            "invalid dataId: more than 256 characters",
        ),
        (
            publish_gray("a", GrayRule::Tag("x".repeat(17).into()), "v", None),
            "invalid tag: more than 16 characters",
        ),
        (
            publish_gray("a", GrayRule::Tag("a b".into()), "v", None),
            "invalid tag: only letters, digits and _-.: are taken",
        ),
        (
            with_note(publish("a", "v", None), &"ü".repeat(513)),
            "invalid note: more than 512 characters",
        ),
        (publish_gray("a", GrayRule::Beta(" ".into()), "v", None), "invalid betaIps: blank"),
        (publish_gray("a", GrayRule::Beta("1.2.3.4".into()), "", None), "content is blank"),
        (
            Request::write(
                Action::RemoveGray { key: key("a"), name: GrayName::Tag("".into()) },
                Author::default(),
            ),
            "invalid tag: only letters, digits and _-.: are taken",
        ),
    ] {
        config
            .step(Now::START, Input::Request { from: connection("1"), id: RequestId(1), request });
        let Some(Output::Reply { reply: Reply::Refused(refusal), .. }) = config.poll() else {
            panic!("not refused: {why}");
        };
        assert_eq!(refusal.to_string(), why);
        assert_eq!(config.poll(), None);
    }
}

#[test]
fn long_cas_condition_does_not_enter_the_log() {
    let long = Some("x".repeat(129).into());
    let requests = [
        publish("a", "v", long.as_deref()),
        publish_gray("a", GrayRule::Tag("t".into()), "v", long.as_deref()),
        Request::write(
            Action::PromoteGray { key: key("a"), name: GrayName::Beta, cas_md5: long.clone() },
            Author::default(),
        ),
        Request::write(
            Action::replace_all(vec![crate::Change {
                key: key("a"),
                cas_md5: long.clone(),
                to: None,
            }]),
            Author::default(),
        ),
    ];
    let mut config = Config::new(Settings::default());
    for request in requests {
        config
            .step(Now::START, Input::Request { from: connection("1"), id: RequestId(1), request });
        let Some(Output::Reply { reply: Reply::Refused(refusal), .. }) = config.poll() else {
            panic!("not refused");
        };
        assert_eq!(refusal.to_string(), "invalid casMd5: more than 128 characters");
    }
}

#[test]
fn unreadable_row_halts_node() {
    let rows = [
        Row { table: 0, key: b"k".to_vec(), value: Some(Vec::new()) },
        Row { table: 0, key: b"k".to_vec(), value: Some(vec![2, 0xff]) },
        Row { table: 1, key: b"k".to_vec(), value: Some(vec![9]) },
        Row { table: 2, key: b"k".to_vec(), value: Some(vec![2]) },
        Row { table: 3, key: b"k".to_vec(), value: Some(vec![2]) },
        Row { table: 0, key: b"k".to_vec(), value: None },
    ];
    for row in rows {
        let mut config = Config::new(Settings::default());
        config.step(Now::START, Input::Restore(vec![row].into()));
        let Some(Output::Halt(why)) = config.poll() else { panic!("no halt") };
        assert!(why.starts_with("config"), "{why}");
    }
}

#[test]
fn md5_matches_client_md5() {
    assert_eq!(md5_hex(""), "d41d8cd98f00b204e9800998ecf8427e");
    assert_eq!(md5_hex("abc"), "900150983cd24fb0d6963f7d28e17f72");
    assert_eq!(md5_hex("中文"), "a7bac2239fcdcb3a067903d8077c4a07");
}

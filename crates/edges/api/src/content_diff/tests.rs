//! Tests of the differences between two contents.

use super::{Blocks, Budget, compare_contents, read};
use edge::{ComparedBy, ContentChange, ContentDiff, ContentPair};
use proptest::prelude::*;
use std::collections::BTreeSet;

fn keys(content_type: &str, text: &str) -> String {
    let keys = read(content_type, text, &mut Budget::default()).expect("valid");
    keys.iter().map(|(key, value)| format!("{key}={}", value.replace('\n', "|")) + ";").collect()
}

fn pair(content_type: &str, before: &str, after: &str) -> ContentPair {
    let (before, after) = (Some(before.into()), Some(after.into()));
    ContentPair { content_type: content_type.into(), before, after }
}

fn new_diff(content_type: &str, before: &str, after: &str) -> ContentDiff {
    compare_contents(&[pair(content_type, before, after)]).remove(0)
}

fn diff(content_type: &str, before: &str, after: &str) -> String {
    let diff = new_diff(content_type, before, after);
    let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
    let change = |change: &ContentChange| {
        format!(" {}:{}>{}", change.key, value(&change.before), value(&change.after))
    };
    format!("{:?}", diff.by) + &diff.changes.iter().map(change).collect::<String>()
}

#[test]
fn yaml_keys_are_paths_of_maps_and_lists() {
    let text = "# comment\nserver:\n  port: 80 # http\n  hosts:\n  - a\n  - name: b\n    'x: y': c\nempty:\n\
                \"quoted key\": http://a:80\nflow: {a: 1,\n  b: 2}\nnested:\n- - 1\n  - 2\n";
    assert_eq!(
        keys("yaml", text),
        "empty=;flow.a=1;flow.b=2;nested.0.0=1;nested.0.1=2;quoted key=http://a:80;\
         server.hosts.0=a;server.hosts.1.name=b;server.hosts.1.x: y=c;server.port=80;"
    );
}

/// A block scalar can contain lines that look like keys or comments.
#[test]
fn yaml_block_text_is_one_value() {
    let text = "run: |\n  #!/bin/sh\n\n  a: 1\nlist:\n  - >\n    folded\n  - b\nend: 1\n";
    assert_eq!(keys("yaml", text), r##"end=1;list.0="folded|";list.1=b;run="#!/bin/sh||a: 1|";"##);
}

#[test]
fn documents_have_their_own_keys() {
    let text = "---\nport: 1\n---\nport: 2\n---\nport: 3\n";
    assert_eq!(keys("yaml", text), "[2] port=2;[3] port=3;port=1;");
    assert_eq!(keys("properties", "port=1\n#---\nport=2"), "[2] port=2;port=1;");
}

#[test]
fn properties_are_read_like_in_java() {
    let text = "# c\n! c\na=1\n b : 2\nc 3\nd=x\\\n   y\ne\\=f=g\nlast\n";
    assert_eq!(keys("properties", text), "a=1;b=2;c=3;d=xy;e\\=f=g;last=;");
}

#[test]
fn json_and_toml_keys_are_paths() {
    let json = r#"{"a":{"b":[1,{"c":"x"}],"n":12345678901234567890123},"e":{}}"#;
    assert_eq!(keys("json", json), "a.b.0=1;a.b.1.c=\"x\";a.n=12345678901234567890123;e={};");
    assert_eq!(keys("toml", "a = 1\n[t]\nb = [1, 2]\n"), "a=1;t.b.0=1;t.b.1=2;");
    let deep = format!("{}1{}", "[".repeat(100_000), "]".repeat(100_000));
    assert!(read("json", &deep, &mut Budget::default()).is_none_or(|keys| keys.len() == 1));
}

#[test]
fn contents_are_compared_by_keys_or_lines() {
    for (content_type, before, after, expected) in [
        ("yaml", "a: 1\nb: 2", "# why\na: 1\nb: 3\nc: 4", "Keys b:2>3 c:->4"),
        ("yaml", "", "a: 1", "Keys a:->1"),
        ("json", r#"{"a":1}"#, "", "Keys a:1>-"),
        ("json", "{", "{}", "Lines 1:{>- 1:->{}"),
        ("text", "a\nb\nc\nd", "a\nx\nc\ny\nd", "Lines 2:b>- 2:->x 4:->y"),
        ("text", "a", "a", "Lines"),
    ] {
        assert_eq!(diff(content_type, before, after), expected, "{content_type} {before:?}");
    }
}

#[test]
fn long_differences_are_cut() {
    let text = |value: &str| (0..600).map(|key| format!("k{key}: {value}\n")).collect::<String>();
    let (before, after) = (text("a"), text(&"é".repeat(1_001)));
    let diff = new_diff("yaml", &before, &after);
    assert_eq!((diff.by, diff.changes.len(), diff.more), (ComparedBy::Keys, 500, 100));
    assert_eq!(diff.changes[0].after.as_deref(), Some(&*("é".repeat(1_000) + "…")));
    let lines = |end: &str| (0..1_100).map(|line| format!("{line}{end}\n")).collect::<String>();
    assert_eq!(new_diff("text", &lines("a"), &lines("b")).more, 1_700);
}

/// Each path repeats the names of all outer levels, so the total size of the paths grows with the
/// square of the depth.
#[test]
fn deeply_nested_content_is_compared_by_line() {
    let inline_table = format!("{}a = {{", "a.".repeat(70));
    for (content_type, text) in [
        ("yaml", "- ".repeat(4_000) + "x"),
        ("yaml", (0..1_000).map(|depth| " ".repeat(depth) + "a:\n").collect()),
        ("toml", format!("{}a = 1", "a.".repeat(70))),
        ("toml", format!("a = {}1{}", "[".repeat(70), "]".repeat(70))),
        ("toml", format!("{}{}", inline_table.repeat(70), "}".repeat(70))),
    ] {
        assert_eq!(new_diff(content_type, "", &text).by, ComparedBy::Lines, "{content_type}");
    }
}

/// A long key is repeated in the path of every value below it, which exhausts the memory budget.
#[test]
fn content_with_long_paths_is_compared_by_line() {
    let name = "a".repeat(300_000);
    let values = |before: &str, after: &str| -> String {
        (0..10_000).map(|value| format!("{before}{value}{after}")).collect()
    };
    for (content_type, text) in [
        ("yaml", format!("? {name}\n:\n{}", values(" b", ": 1\n"))),
        ("json", format!("{{\"{name}\":[{}0]}}", values("", ","))),
        ("toml", format!("[{name}]\n{}", values("b", " = 1\n"))),
    ] {
        let diff = new_diff(content_type, "", &text);
        assert_eq!(diff.by, ComparedBy::Lines, "{content_type}");
    }
    let diff = new_diff("yaml", "", &format!("? {name}\n: 1"));
    assert_eq!((diff.by, diff.changes[0].key.chars().count()), (ComparedBy::Keys, 1_001));
}

#[test]
fn many_continued_lines_of_properties_are_one_value() {
    assert_eq!(
        read("properties", &"\\\\\\\n".repeat(500_000), &mut Budget::default())
            .map(|keys| keys.len()),
        Some(1)
    );
}

/// Once the budget is used up, all lines between the first and the last difference count as removed
/// and added.
#[test]
fn line_comparisons_of_a_request_share_a_budget() {
    let text = |odd: &str| -> String {
        (0..999).map(|line| format!("{}{line}\n", if line % 2 == 0 { "" } else { odd })).collect()
    };
    let (before, after) = (text("a"), text("b"));
    let diffs = compare_contents(&vec![pair("text", &before, &after); 51]);
    let counts: Vec<usize> = diffs.iter().map(|diff| diff.changes.len() + diff.more).collect();
    assert_eq!((counts[0], counts[49], counts[50]), (998, 998, 1_994));
}

#[test]
fn contents_with_too_many_lines_are_not_compared() {
    let lines = |count: usize| pair("text", "", &"\n".repeat(count));
    let diffs = compare_contents(&[lines(600_000), lines(600_000), lines(1)]);
    let first = &diffs[0];
    assert_eq!((first.by, first.changes.len(), first.more), (ComparedBy::Lines, 500, 599_500));
    assert_eq!((diffs[1].by, diffs[2].by), (ComparedBy::Nothing, ComparedBy::Lines));
}

#[test]
fn changed_anchor_shows_wherever_it_is_used() {
    assert_eq!(diff("yaml", "a: &x 1\nb: *x", "a: &x 2\nb: *x"), "Keys a:1>2 b:1>2");
    let repeated = format!("- &x {}\n{}", "x".repeat(10_000), "- *x\n".repeat(1_000));
    assert_eq!(new_diff("yaml", "", &repeated).by, ComparedBy::Lines);
}

fn blocks<'a>(target: &'a str, source: &'a str) -> (Blocks<'a>, Vec<String>) {
    let blocks = Blocks::new("app", None, target, source, &mut Budget::default()).expect("small");
    let ids = blocks.describe(&BTreeSet::new()).into_iter().map(|block| block.id).collect();
    (blocks, ids)
}

#[test]
fn neighboring_keys_are_separate_blocks() {
    let (all, ids) = blocks("pool: 5\nurl: prod", "pool: 9\r\nurl: dev\r\nnew: 1\r\n");
    assert_eq!(ids.len(), 3);
    assert_eq!(
        all.merge(&[ids[1].clone()].into()).expect("flat"),
        "pool: 9\r\nurl: prod\r\nnew: 1\r\n"
    );
    assert_eq!(blocks("url: prod", "url: dev").1, ids[1..2]);
}

#[test]
fn id_never_names_an_equal_change_in_another_place() {
    let (_, both) = blocks("a:\n on: 0\nb:\n on: 0", "a:\n on: 1\nb:\n on: 1");
    let (_, one) = blocks(" on: 0", " on: 1");
    assert!(both[0] != both[1] && !both.contains(&one[0]));
    let other =
        Blocks::new("other", None, " on: 0", " on: 1", &mut Budget::default()).expect("small");
    assert_ne!(other.describe(&BTreeSet::new())[0].id, one[0]);
}

/// Promotes all blocks but those that remove a line with `prod`.
fn keep_prod(target: &str, source: &str) -> Option<String> {
    let (all, _) = blocks(target, source);
    let mut kept = all.describe(&BTreeSet::new());
    kept.retain(|it| {
        target.lines().skip(it.target_line - 1).take(it.removed).any(|line| line.contains("prod"))
    });
    all.merge(&kept.into_iter().map(|block| block.id).collect()).ok()
}

#[test]
fn kept_line_does_not_move_to_a_similar_section() {
    for template in [
        "NAME:\n  pool: POOL\n  url: URL\n",
        "NAME:\n- pool=POOL\n- url=URL\n",
        "- id: NAME\n  pool: POOL\n  url: URL\n",
        "---\non-profile: NAME\npool: POOL\nurl: URL\n",
        "# NAME\n[NAME]\npool = POOL\nurl = URL\n\n",
        "[[db]]\nid = NAME\npool = POOL\nurl = URL\n",
        "'NAME': {\n  'pool': POOL,\n  'url': URL\n},\n",
        "{\n  'id': NAME,\n  'pool': POOL,\n  'url': URL\n},\n",
        "<db id='NAME'>\n  <pool>POOL</pool>\n  <url>URL</url>\n</db>\n",
    ] {
        let section = |name, pool, url| {
            template.replace("NAME", name).replace("POOL", pool).replace("URL", url)
        };
        let target = section("orders", "20", "prod");
        let reports = section("reports", "20", "dev");
        for (before, after) in [("", &*reports), (&*reports, "")] {
            let content = |url| format!("{before}{}{after}", section("orders", "5", url));
            assert_eq!(keep_prod(&target, &content("dev")), Some(content("prod")));
        }
    }
}

#[test]
fn key_that_only_the_target_has_stays_in_its_section() {
    let target = "redis:\n  host: a\n  password: prod\n";
    let added = "rabbitmq:\n  host: b\n  password: guest\n";
    assert_eq!(
        keep_prod(target, &format!("redis:\n  host: a\n{added}")),
        Some(format!("{target}{added}"))
    );
}

#[test]
fn choice_that_moves_a_line_under_another_key_is_refused() {
    assert_eq!(
        keep_prod("a:\n    b: 1\n\n    url: prod\n", "a:\n  b:\n    c: 1\n\n  url: dev\n"),
        None
    );
}

#[test]
fn id_depends_on_the_enclosing_keys() {
    assert_ne!(blocks("a:\n on: 0", "a:\n on: 1").1, blocks("b:\n on: 0", "b:\n on: 1").1);
}

#[test]
fn last_block_takes_the_changes_beyond_the_limit() {
    let text = |value: &str| (0..600).map(|key| format!("k{key}: {value}\n")).collect::<String>();
    let [target, source] = ["a", "b"].map(text);
    let (all, ids) = blocks(&target, &source);
    assert_eq!(ids.len(), 500);
    assert_eq!(all.merge(&[ids[499].clone()].into()).expect("flat").matches('a').count(), 101);
}

proptest! {
    #[test]
    fn blocks_turn_the_target_into_the_source(target in "([a-c]=[12]\n){0,9}", source in "([a-c]=[12]\n){0,9}") {
        let mut lines: Vec<&str> = target.lines().collect();
        for block in blocks(&target, &source).0.describe(&BTreeSet::new()).iter().rev() {
            let start = block.target_line - 1;
            lines.splice(start..start + block.removed, source.lines().skip(block.source_line - 1).take(block.added));
        }
        prop_assert_eq!(lines, source.lines().collect::<Vec<_>>());
    }

    #[test]
    fn random_content_never_panics(text in any::<String>(), lines in "([ -]{0,3}[a-b#'\"{|>=\\\\]{0,3}:? ?[a-b'\"|>]{0,2}\n){0,8}") {
        for content_type in config::CONTENT_TYPES {
            let _ = new_diff(content_type, &text, &lines);
        }
    }
}

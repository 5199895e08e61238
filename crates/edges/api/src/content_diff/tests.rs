//! Tests of the differences between two contents.

use super::{
    Budget, Compared, Detail, Pair, Version, compare, folds, secret_ranges, with_line_ends_of,
};
use api_types::{ComparedBy, ContentDiff, KeyChange, SecretRange};
use config::{ConfigKey, Details};
use proptest::prelude::*;
use std::sync::Arc;

fn compared(content_type: &str, texts: [&str; 2], detail: Detail, budget: &mut Budget) -> Compared {
    let key = ConfigKey { namespace: "n".into(), group: "g".into(), data_id: "app".into() };
    let details = Details { content_type: content_type.into(), ..Details::default() };
    let contents = texts.map(Arc::<str>::from);
    let [before, after] =
        contents.each_ref().map(|content| Some(Version { content, details: &details }));
    compare(Pair { key: &key, before, after }, detail, budget)
}

fn new_diff(content_type: &str, before: &str, after: &str) -> ContentDiff {
    compared(content_type, [before, after], Detail::Overview, &mut Budget::default()).diff
}

/// Compares several pairs in one request.
fn diffs(content_type: &str, pairs: &[[&str; 2]]) -> Vec<ContentDiff> {
    let mut budget = Budget::default();
    pairs.iter().map(|it| compared(content_type, *it, Detail::Overview, &mut budget).diff).collect()
}

fn diff(content_type: &str, before: &str, after: &str) -> String {
    let diff = new_diff(content_type, before, after);
    let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
    let change = |change: &KeyChange| {
        format!(" {}:{}>{}", change.key, value(&change.before), value(&change.after))
    };
    format!("{:?}", diff.compared_by) + &diff.keys.iter().map(change).collect::<String>()
}

#[test]
fn contents_are_compared_by_keys_or_lines() {
    for (content_type, before, after, expected) in [
        ("yaml", "a: 1\nb: 2", "# why\na: 1\nb: 3\nc: 4", "Keys b:2>3 c:->4"),
        ("yaml", "", "a: 1", "Keys a:->1"),
        ("json", r#"{"a":1}"#, "", "Keys a:1>-"),
        ("json", "{", "{}", "Lines 1:{>- 1:->{}"),
        ("text", "a\nb\nc\nd", "a\nx\nc\ny\nd", "Lines 2:b>- 2:->x 4:->y"),
        ("text", "a\r\nb", "a\nb", "Lines"),
        ("yaml", "a: 1", "a: 1 # why", "Keys"),
    ] {
        assert_eq!(diff(content_type, before, after), expected, "{content_type} {before:?}");
    }
}

#[test]
fn long_differences_are_cut() {
    let text = |value: &str| (0..600).map(|key| format!("k{key}: {value}\n")).collect::<String>();
    let (before, after) = (text("a"), text(&"é".repeat(1_001)));
    let diff = new_diff("yaml", &before, &after);
    assert_eq!((diff.compared_by, diff.keys.len(), diff.more_keys), (ComparedBy::Keys, 500, 100));
    assert_eq!(diff.keys[0].after.as_deref(), Some(&*("é".repeat(1_000) + "…")));
    let full = compared("yaml", [&before, &after], Detail::Full, &mut Budget::default());
    assert_eq!(full.diff.keys.len(), 600);
    let lines = |end: &str| (0..1_100).map(|line| format!("{line}{end}\n")).collect::<String>();
    assert_eq!(new_diff("text", &lines("a"), &lines("b")).more_keys, 1_700);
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
        assert_eq!(
            new_diff(content_type, "", &text).compared_by,
            ComparedBy::Lines,
            "{content_type}"
        );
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
        ("json", format!("{{\"{name}\":{{{}\"a\":0}}}}", values("\"", "\":1,"))),
        ("toml", format!("[{name}]\n{}", values("b", " = 1\n"))),
    ] {
        let diff = new_diff(content_type, "", &text);
        assert_eq!(diff.compared_by, ComparedBy::Lines, "{content_type}");
    }
}

#[test]
fn unreadable_contents_use_up_the_budget_for_keys() {
    let large = format!("{{\"{}\":[{}1]}}", "x".repeat(20_000), "{},".repeat(500));
    let [large, small] = [["", large.as_str()], ["", r#"{"a":1}"#]];
    let diffs = diffs("json", &[large, large, large, small, large, small]);
    assert_eq!([diffs[3].compared_by, diffs[5].compared_by], [ComparedBy::Keys, ComparedBy::Lines]);
}

/// Once the budget is used up, all lines between the first and the last difference count as removed
/// and added.
#[test]
fn line_comparisons_of_a_request_share_a_budget() {
    let text = |odd: &str| -> String {
        (0..999).map(|line| format!("{}{line}\n", if line % 2 == 0 { "" } else { odd })).collect()
    };
    let (before, after) = (text("a"), text("b"));
    let diffs = diffs("text", &[[&*before, &*after]; 51]);
    let counts: Vec<usize> = diffs.iter().map(|diff| diff.keys.len() + diff.more_keys).collect();
    assert_eq!((counts[0], counts[49], counts[50]), (998, 998, 1_994));
}

#[test]
fn contents_with_too_many_lines_are_not_compared() {
    let lines = "\n".repeat(600_000);
    let diffs = diffs("text", &[["", &lines], ["", &lines], ["", "\n"]]);
    let first = &diffs[0];
    assert_eq!(
        (first.compared_by, first.keys.len(), first.more_keys),
        (ComparedBy::Lines, 500, 599_500)
    );
    assert_eq!(
        (diffs[1].compared_by, diffs[2].compared_by),
        (ComparedBy::Nothing, ComparedBy::Lines)
    );
}

#[test]
fn changed_anchor_shows_wherever_it_is_used() {
    assert_eq!(diff("yaml", "a: &x 1\nb: *x", "a: &x 2\nb: *x"), "Keys a:1>2 b:1>2");
    let repeated = format!("- &x {}\n{}", "x".repeat(10_000), "- *x\n".repeat(1_000));
    assert_eq!(new_diff("yaml", "", &repeated).compared_by, ComparedBy::Lines);
}

#[test]
fn secrets_are_counted_in_code_points_of_the_excerpt() {
    let expected = [SecretRange { start: 0, end: 1 }, SecretRange { start: 2, end: 4 }];
    assert_eq!(secret_ranges("密😀ab", 10, &[0..2, 8..13, 17..25, 30..40]), expected);
}

#[test]
fn copy_gets_the_line_ends_of_its_target() {
    assert_eq!(with_line_ends_of("x\r\n", "a\n\nb"), "a\r\n\r\nb");
    assert_eq!(with_line_ends_of("x", "a\r\nb\n"), "a\r\nb\n");
}

proptest! {
    #[test]
    fn folding_agrees_with_the_folded_comparison(
        texts in ["([ab]: [12{]\r?\n){0,2}", "([ab]: [12{]\r?\n){0,2}"],
        has_own_key in any::<[bool; 2]>(),
    ) {
        let key = ConfigKey { namespace: "n".into(), group: "g".into(), data_id: "a.yaml".into() };
        let details = has_own_key.map(|has| Details {
            own_keys: has.then(|| Arc::<str>::from("a")).into_iter().collect(),
            ..Details::default()
        });
        let contents = texts.map(Arc::<str>::from);
        let [before, after] =
            [0, 1].map(|side| Some(Version { content: &contents[side], details: &details[side] }));
        let pair = Pair { key: &key, before, after };
        let mut budgets = [Budget::for_scan(), Budget::for_scan()];
        let diff = compare(pair, Detail::Folded, &mut budgets[0]).diff;
        prop_assert_eq!(folds(pair, &mut budgets[1]), diff.keys.is_empty());
        prop_assert_eq!(format!("{:?}", budgets[0]), format!("{:?}", budgets[1]));
    }

    #[test]
    fn random_content_never_panics(text in any::<String>(), lines in "([ -]{0,3}[a-b#'\"{|>=\\\\]{0,3}:? ?[a-b'\"|>]{0,2}\n){0,8}") {
        for content_type in config::CONTENT_TYPES {
            compared(content_type, [&text, &lines], Detail::Full, &mut Budget::default());
        }
    }
}

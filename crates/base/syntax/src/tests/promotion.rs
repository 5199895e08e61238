//! The text that a promotion produces.

use crate::{
    Format::{self, Json, Properties, Toml, Xml, Yaml},
    PromotionError,
};

/// Promotes all changes but those of keys that contain `own`.
fn promote(format: Format, target: &str, source: &str) -> Result<String, PromotionError> {
    let [target, source] = [target, source].map(|text| format.keys(text).expect("valid"));
    let keys = target.changes(&source).into_iter().map(|change| change.key);
    target.promote(&source, &keys.filter(|key| !key.contains("own")).collect())
}

/// Each case has a target, a source and the result.
#[track_caller]
fn assert_results(format: Format, cases: &[[&str; 3]]) {
    let results =
        cases.iter().map(|[target, source, expected]| (promote(format, target, source), expected));
    let wrong: Vec<_> =
        results.filter(|(found, expected)| found.as_deref() != Ok(expected)).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn target_keeps_its_comments_order_and_line_ends() {
    assert_results(
        Yaml,
        &[
            [
                "# t\r\nown: p\r\na:  1 # t\r\n",
                "a: 2 # s\n# new\nb: 3 # too\nown: d\n",
                "# t\r\nown: p\r\na:  2 # t\r\n# new\r\nb: 3 # too\r\n",
            ],
            [
                "a:\n    # t\n    b: 1\n",
                "a:\n  n:\n    c: 1\n    own: 1\n  b: 1\n",
                "a:\n    n:\n      c: 1\n    # t\n    b: 1\n",
            ],
            ["a: 1 # t\nb: 1", "a: |\n  x\nb: |\n  y\n", "a: | # t\n  x\nb: |\n  y\n"],
            ["# t\n", "own: 1\na: 1\n", "# t\na: 1\n"],
            ["a:\n  b: 1\n# t\nown: 1\n", "", "# t\nown: 1\n"],
            [
                "a:\n  # t\n  - x # t\n  - y\n",
                "a:\n- n\n- x\n- z\n",
                "a:\n  - n\n  # t\n  - x # t\n  - z\n",
            ],
        ],
    );
    assert_results(
        Properties,
        &[[
            "# t\ra = 1\rown=p\rb\rc=1\r",
            "own=d\nb=x\\\n y\na=2",
            "# t\ra = 2\rown=p\rb=x\\\r y\r",
        ]],
    );
}

#[test]
fn lines_without_indentation_are_edited_in_place() {
    assert_results(
        Yaml,
        &[
            [
                "a: {\nb: 1,\nown: p\n}\n",
                "a: {\nown: d,\nb: 2,\nc: 3\n}\n",
                "a: {\nb: 2,\nc: 3,\nown: p\n}\n",
            ],
            ["a: 1\nown: p\n", "a: 'x\ny'\n", "a: 'x\ny'\nown: p\n"],
        ],
    );
}

#[test]
fn key_is_found_however_it_is_nested() {
    assert_results(
        Yaml,
        &[
            [
                "a.b: 1\na.own: p\n",
                "a:\n  own: d\n  b: 2\n  c: 3\n",
                "a:\n  c: 3\na.b: 2\na.own: p\n",
            ],
            ["a: {b: 1, own: p}\n", "a:\n  c: 2\n", "a: {c: 2, own: p}\n"],
            ["a:\nb:\n  c: 1\n", "a:\n  c: 1\n  own: d\nb: 1\n", "a:\n  c: 1\nb: 1\n"],
        ],
    );
}

#[test]
fn kept_key_stays_with_its_item_or_profile() {
    assert_results(
        Yaml,
        &[
            [
                "- id: a\n  own: p\n",
                "- own: d\n  id: b\n- id: a\n  own: d\n",
                "- id: b\n- id: a\n  own: p\n",
            ],
            [
                "a: 1\n---\nspring.profiles: p\nown: p\n",
                "a: 1\n---\nspring.profiles: d\n---\nspring.profiles: p\n",
                "a: 1\n---\nspring.profiles: d\n---\nspring.profiles: p\nown: p\n",
            ],
            ["a: [id: x, id: y]", "a: [id: y, id: x]", "a: [id: y, id: x]"],
        ],
    );
}

#[test]
fn key_is_found_in_any_document_of_its_profile() {
    assert_results(
        Yaml,
        &[
            [
                "t: 1\n---\na: 1\n---\nown: p\n",
                "a: 2\nb: 2\n---\nown: d\n",
                "---\na: 2\nb: 2\n---\nown: p\n",
            ],
            ["a: 1\nown: p\n---\na: 2\n", "own: d\n", "own: p\n"],
            [
                "a: 1\n",
                "a: 1\n---\nspring.profiles: p\nb: 1\n---\nspring.profiles: p\nc: 1\n",
                "a: 1\n---\nb: 1\nspring.profiles: p\nc: 1\n",
            ],
        ],
    );
}

#[test]
fn anchors_and_merges_stay() {
    let [merged, overridden] =
        ["a: &a {x: 1}\nb:\n  <<: *a\n", "a: &a {x: 2}\nb:\n  <<: *a\n  x: 3\n"];
    assert_results(Yaml, &[[merged, overridden, overridden], [overridden, merged, merged]]);
}

#[test]
fn json_toml_and_xml_are_promoted() {
    assert_results(
        Json,
        &[
            [
                r#"{"a":1,"own":1,"z":1}"#,
                r#"{"a":2,"b":{"c":1,"own":2}}"#,
                r#"{"a":2, "b":{"c":1},"own":1}"#,
            ],
            ["{\n\t\"a\": 1\n}", "{\"a\": 1, \"b\": ${b}}", "{\n\t\"a\": 1,\n\t\"b\": ${b}\n}"],
            [r#"{"a":1}"#, "{}", "{}"],
        ],
    );
    assert_results(
        Toml,
        &[[
            "a = 1 # t\nown = 1\n[x]\nb = 1\n",
            "a = 2\nc.d = 1\n[y.z]\nb = 1\n",
            "a = 2 # t\nc.d = 1\nown = 1\n[y.z]\nb = 1\n",
        ]],
    );
    assert_results(
        Xml,
        &[[
            "<a own='p'>\n <b>1</b>\n <c/>\n</a>",
            "<a own='d' n='1'><b>2</b><d>3</d></a>",
            "<a own='p' n='1'>\n <b>2</b>\n <d>3</d>\n</a>",
        ]],
    );
}

#[test]
fn choice_that_cannot_be_written_is_rejected() {
    let wrong_value = PromotionError::WrongValue { key: "own".to_owned() };
    assert_eq!(promote(Yaml, "a: &a 1\nown: *a", "a: &a 2\nown: *a"), Err(wrong_value));
    assert_eq!(promote(Yaml, "a: 1", "own: &x 2\na: *x"), Err(PromotionError::Layout));
}

#[test]
fn items_that_do_not_correspond_are_not_mixed() {
    let unmatched = Err(PromotionError::UnmatchedItems { list: "a".to_owned() });
    assert_eq!(promote(Yaml, "a: [{x: 1, own: p}]", "a: [{x: 2, own: d}, {x: 1}]"), unmatched);
    assert_eq!(promote(Yaml, "a: [{x: 1, own: p}, {x: 2}]", "a: [{x: 2}, {x: 1}]"), unmatched);
    assert_eq!(promote(Properties, "a[0].x=1\na[0].own=p", "a[0].x=2\na[1].x=1"), unmatched);
    assert_results(Properties, &[["a[0].x=1\na[0].own=p", "a[0].x=2", "a[0].x=2\na[0].own=p"]]);
}

#[test]
fn aliases_of_the_target_do_not_multiply_the_work() {
    let target = format!("a: &a 1\nown: [{}]", "*a,".repeat(100));
    let source = format!("a: {}", "x".repeat(10_000));
    assert_eq!(promote(Yaml, &target, &source), Err(PromotionError::Layout));
}

fn take(target: &str, source: &str, key: &str) -> Result<String, PromotionError> {
    let [target, source] = [target, source].map(|text| Yaml.keys(text).expect("valid"));
    target.promote(&source, &[key].into())
}

#[test]
fn new_key_does_not_override_a_profile() {
    let profile = "---\nspring.profiles: p\ns:\n  u: prod\n";
    let target = format!("x: 1\n{profile}---\ns:\n  a: 1\n");
    let result = take(&target, &format!("s:\n  a: 1\n  u: base\n{profile}"), "s.u");
    assert!(matches!(result, Err(PromotionError::WrongValue { .. })), "{result:?}");
}

#[test]
fn overridden_secret_can_be_left_out_of_a_new_config() {
    let text = "url: mysql://u:pw@dev/x\n---\nurl: ${DB}\n";
    let [empty, source] = ["", text].map(|it| Yaml.keys(it).expect("valid"));
    let secret = empty.changes(&source)[0];
    assert!(secret.is_secret());
    assert_eq!(take(text, "", secret.key).as_deref(), Ok("---\nurl: ${DB}\n"));
}

#[test]
fn unrelated_documents_are_not_mixed() {
    let both = "kind: A\n---\nkind: B";
    for (target, source) in [("kind: A", both), ("kind: B", both), (both, "kind: A")] {
        assert_eq!(
            promote(Yaml, target, source),
            Err(PromotionError::Repeated { key: "kind".to_owned() })
        );
    }
}

#[test]
fn repeated_lists_are_not_merged() {
    let result = promote(Yaml, "l:\n- id: b", "l:\n- id: a\n---\nl:\n- id: b");
    assert_eq!(result, Err(PromotionError::Repeated { key: "l".to_owned() }));
}

#[test]
fn key_does_not_get_a_second_spelling() {
    let [old, new] = ["poolSize: 50\n", "pool-size: 5\n"];
    assert_eq!(
        take(old, new, "pool-size"),
        Err(PromotionError::Respelled { key: "poolSize".to_owned() })
    );
    assert_results(Yaml, &[[old, new, new]]);
}

#[test]
fn empty_container_is_filled_without_a_removal() {
    for target in ["db: {}\n", "db: []\n", "db:\n", "db: null\n", "db: ~\n"] {
        assert_eq!(
            take(target, "db:\n  x: 1\n", "db.x").as_deref(),
            Ok("db:\n  x: 1\n"),
            "{target}"
        );
    }
}

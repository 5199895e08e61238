//! Names, values and positions.

use super::numbered;
use crate::{
    Format::{self, Json, Properties, Toml, Xml, Yaml},
    KEYED_BYTES_MAX,
};

#[track_caller]
fn assert_keys(format: Format, text: &str, expected: &[&str]) {
    let keys = format.keys(text).expect("valid");
    let found: Vec<_> =
        keys.entries().iter().map(|it| format!("{}={}", it.key, it.value)).collect();
    assert_eq!(found, expected);
}

fn changed(format: Format, before: &str, after: &str) -> Vec<String> {
    let [before, after] = [before, after].map(|text| format.keys(text).expect("valid"));
    before.changes(&after).iter().map(|change| change.key.to_owned()).collect()
}

#[test]
fn line_ends_are_those_of_the_loader() {
    for end in ["\n", "\r\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"] {
        assert_keys(Yaml, &format!("\u{feff}a: 1{end}# c{end}b: 2"), &["a=1", "b=2"]);
    }
    assert_keys(Properties, "a=1\rb=2\u{85}c=3", &["a=1", "b=2\u{85}c=3"]);
    assert_keys(Properties, "\u{feff}a=1", &["\u{feff}a=1"]);
}

#[test]
fn indentation_within_brackets_and_quotes_is_ignored() {
    for (text, same) in [
        ("a:\n  b: [\n  x,\ny\n]\n  c: 1", "a: {b: [x, y], c: 1}"),
        ("a: {\nb: 'x]', # it's ]\nc: it's,\n\"d\":\"}\"\n} # c", "a: {b: 'x]', c: it's, d: '}'}"),
        ("a:\n- b: &b !!str \"x\\\"\ny\\\nz\"", "a:\n- b: !!str 'x\" yz'"),
        ("\u{feff}'价': 'x''\r\n\ty'\r\n", "价: 'x'' y'"),
        ("a:\n  # c\n  [x,\ny]", "a: [x, y]"),
        ("a: |\n  b: [\n\n  ]\nc: x\n  'y\nd: [\nz']", "a: \"b: [\\n\\n]\\n\"\nc: x 'y\nd: [z']"),
    ] {
        assert!(changed(Yaml, text, same).is_empty(), "{text}");
    }
}

#[test]
fn documents_with_the_same_profile_share_their_keys() {
    assert_keys(
        Yaml,
        "---\na: 1\n---\nspring: {profiles: x}\n---\n---\na: 2",
        &["a (overridden)=1", "[x] spring.profiles=x", "a=2"],
    );
    assert_keys(
        Properties,
        "a=1\n#---\nspring.profiles=x\n#---\n# c\nc=3",
        &["a=1", "[x] spring.profiles=x", "[x] c=3"],
    );
    assert_keys(
        Yaml,
        "spring.profiles: [x, y]\n---\nspring.profiles: ${z}",
        &["[x,y] spring.profiles=[x, y]", "[#2] spring.profiles=${z}"],
    );
    assert_eq!(
        changed(Yaml, "t: 1\n---\na: 1\n---\nb: 1", "a: 0\nb: 1\n---\na: 1"),
        ["a (overridden)", "t"]
    );
}

#[test]
fn later_key_without_a_profile_overrides_the_profile() {
    let before = "u: 3\n---\nspring.profiles: p\nu: 2\n";
    assert_eq!(
        changed(Yaml, before, &format!("{before}---\nu: 3")),
        ["[p] u (overridden)", "[p] u"]
    );
}

#[track_caller]
fn assert_last_key(text: &str, expected: &str) {
    assert_eq!(Yaml.keys(text).expect("valid").entries().last().expect("a key").key, expected);
}

#[test]
fn profile_is_found_among_many_similar_mappings() {
    let others = Vec::from_iter((1..40).map(|n| format!("spring{}: {{a: 1}}\n", "-".repeat(n))));
    assert_last_key(&format!("spring: {{profiles: p}}\n{}u: 1", others.concat()), "[p] u");
}

#[test]
fn merged_profile_counts_unless_it_is_overridden() {
    assert_last_key("x: &x {profiles: p}\nspring: {<<: *x}\nu: 1", "[p] u");
    assert_last_key("x: &x {profiles: p}\nspring: {<<: *x, profiles: q}\nu: 1", "[q] u");
}

#[test]
fn null_is_empty_unless_it_is_a_string() {
    assert_last_key("spring.profiles: ~\nu: 1", "u");
    assert_last_key("spring.profiles: 'null'\nu: 1", "[null] u");
    assert_eq!(changed(Json, r#"{"db": null}"#, r#"{"db": {"x": 1}}"#), ["db.x"]);
    assert_eq!(changed(Yaml, "db: 'null'", "db: {x: 1}"), ["db.x", "db"]);
    assert_eq!(changed(Xml, "<db/>", "<db><x>1</x></db>"), ["db.x"]);
    assert_eq!(changed(Xml, "<db>null</db>", "<db><x>1</x></db>"), ["db.x", "db"]);
}

#[test]
fn profiles_are_found_in_any_spelling() {
    let key = "spring.config.activate.onProfile";
    assert_keys(Yaml, "spring.config: {activate.onProfile: p}", &[&format!("[p] {key}=p")]);
    assert_keys(
        Properties,
        &format!("{key}[0]=p\n{key}[1]=q"),
        &[&format!("[p,q] {key}[0]=p"), &format!("[p,q] {key}[1]=q")],
    );
}

#[test]
fn list_items_are_named_by_identifier_or_index() {
    assert_keys(
        Yaml,
        "a: [x, 'y, z']\nb:\n- id: x\nc:\n- !T\n  d: {}",
        &["a=[x, \"y, z\"]", "b[id=x].id=x", "c[0][!T].d={}"],
    );
    assert_eq!(changed(Yaml, "a: [id: x]", "a: [id: y, id: x]"), ["a[id=y].id"]);
    assert_eq!(changed(Yaml, "a: [id: x, id: y]", "a: [id: y, id: x]"), ["a (order)"]);
}

#[test]
fn own_keys_and_earlier_merges_take_precedence() {
    assert_keys(
        Yaml,
        "a: &a {x: 1, y: 1}\nb: {<<: [{x: 2}, *a], y: 3}",
        &["a.x=1", "a.y=1", "b.x=2", "b.y=3"],
    );
}

#[test]
fn repeated_key_has_its_last_value() {
    assert_keys(Properties, "a=1\na=2\na=3", &["a (overridden 2)=1", "a (overridden)=2", "a=3"]);
    assert_keys(Yaml, "a.b: 1\na: {b: 2}", &["a.b (overridden)=1", "a.b=2"]);
    assert_keys(Json, r#"{"a.b":1,"a":{"b":2}}"#, &["\"a.b\"=1", "a.b=2"]);
}

#[test]
fn quotes_matter_only_if_they_change_the_type() {
    assert_eq!(
        changed(Yaml, "a: x\nb: 010\nc: on\nd: [x]", "a: 'x'\nb: '010'\nc: 'on'\nd: '[x]'"),
        ["b", "c", "d"]
    );
}

#[test]
fn toml_and_xml_keys_are_paths() {
    assert_keys(Toml, "z.b = 'x'\n[[t]]\nc = {d = [1]}", &["z.b=x", "t[0].c.d=[1]"]);
    assert_keys(
        Xml,
        "<a b='&lt;'><c id='x'>1</c><d>2</d><e/></a>",
        &["a.@b=<", "a.c[id=x].@id=x", "a.c[id=x].#text=1", "a.d=2", "a.e={}"],
    );
}

#[test]
fn positions_are_those_of_the_values() {
    for (format, text, written) in [
        (Yaml, "\u{feff}价: [\n 1\n]\rb: &b 'é' # c", "'é'"),
        (Yaml, "# 价\n\n\nb: |\n  é\n\n# c", "|\n  é"),
        (Properties, "价=1\r\r\nb = \\\n é\\\n x\n", "é\\\n x"),
        (Json, "\u{feff}{\"a\":${价},\n\n\n\"b\": \"é\" }", "\"é\""),
        (Toml, "\u{feff}a=${价}\n\n[t]\nb = 'é' # c", "'é'"),
        (Xml, "\u{feff}<价>\n\n\n<![CDATA[é]]>x </价>", "<![CDATA[é]]>x"),
    ] {
        let keys = format.keys(text).expect("valid");
        let last = keys.entries().last().expect("a key");
        assert_eq!((&text[last.span.clone()], last.line), (written, 4), "{text:?}");
    }
}

#[test]
fn expansion_of_names_and_values_is_bounded() {
    let long = "x".repeat(20_000);
    for (format, text) in [
        (Yaml, format!("? {long}\n:\n{}", numbered(500, |n| format!(" k{n}: 1\n")))),
        (Yaml, format!("a: &a {long}\nb: [{}]", "*a,".repeat(500))),
        (Yaml, format!("a: &a {{? {long}}}\n<<: [{}]", "*a,".repeat(500))),
        (Json, format!("{{\"{long}\":[{}1]}}", "{},".repeat(500))),
        (Properties, "\n".repeat(300_000)),
        (Properties, "x".repeat(KEYED_BYTES_MAX + 1)),
    ] {
        let error = format.keys(&text).map(drop).expect_err("too large");
        assert!(error.reason.starts_with("too large"), "{error}");
    }
}

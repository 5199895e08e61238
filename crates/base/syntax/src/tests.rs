//! Tests of all formats.

mod generated;
mod keys;
mod promotion;
mod secrets;

use crate::{
    DEPTH_MAX,
    Format::{self, Json, Properties, Toml, Xml, Yaml},
    ITEMS_MAX,
};
use proptest::prelude::*;

fn reason(format: Format, text: &str) -> String {
    format.check(text).expect_err("invalid").reason
}

fn numbered(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect()
}

#[test]
fn mistakes_have_line_and_column() {
    let cases = [
        (Yaml, "web:\n  include: *\n", (2, 12)),
        (Yaml, "a: 1\nb: \"open\n", (2, 4)),
        (Yaml, "a:\n  b: 1\n  'b': 2\n", (3, 3)),
        (Yaml, "a: &a [*a]", (1, 8)),
        (Yaml, "a: [\n  'x'\n]\na: 1", (4, 1)),
        (Yaml, "a:\n  b: [\nx,\n'价', !x y]", (4, 6)),
        (Yaml, "a: 'x\nb: 'y'", (1, 4)),
        (Yaml, "a: 'x\n...\n'", (1, 4)),
        (Yaml, "a: &a 1\n---\nb: *a", (3, 4)),
        (Yaml, "a: 1\0: :", (1, 5)),
        (Yaml, "password: !Example9\n", (1, 11)),
        (Yaml, "a: 'b'\n\t\nc: 1", (2, 1)),
        (Yaml, "a: b\n\t\nc: 1", (2, 1)),
        (Yaml, "a: 1\u{85}b: 2\u{2028}a: 3", (3, 1)),
        (Yaml, "a: \u{1b}[0m", (1, 4)),
        (Yaml, "<<: 1", (1, 1)),
        (Yaml, "a: &a {<<: {b: 1}}\n<<: *a", (2, 1)),
        (Properties, r"# \ndiscount=100", (1, 1)),
        (Properties, "# \\价\na=\\\\价\nb=D:\\价", (3, 1)),
        (Properties, "a=1\r\\u0061=2", (2, 1)),
        (Properties, "#\\\na=1", (1, 1)),
        (Json, r#"{"a":2,"#, (1, 7)),
        (Json, "{\n\"价格\": x}", (2, 7)),
        (Json, r#"{"a":1,"a":2}"#, (1, 10)),
        (Json, r#"{"a":${端口},]"#, (1, 12)),
        (Json, "{} {}", (1, 4)),
        (Toml, "a = 1\na = 2", (2, 1)),
        (Toml, "a = [1}", (1, 7)),
        (Xml, "<a>\n<b></a>", (2, 4)),
        (Xml, "<a>\n<b/>", (2, 5)),
        (Xml, "<a>x&y</a>", (1, 5)),
        (Properties, "a=1\nb=\\\n  C:\\users", (3, 5)),
        (Properties, "a=1\nb=2\na : 3", (3, 1)),
    ];
    let position = |format: Format, text| format.check(text).err().map(|it| (it.line, it.column));
    let found = cases.map(|(format, text, expected)| (text, position(format, text), expected));
    let wrong: Vec<_> = found.iter().filter(|(_, found, it)| *found != Some(*it)).collect();
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn spring_documents_and_placeholders_are_valid() {
    let cases = [
        (Yaml, "port: 1\n---\nspring.config.activate.on-profile: prod\nport: 2\n---\n"),
        (Yaml, "url: ${DB:jdbc:mysql://${host}/shop}\ninclude: '*'\n[a.b]: 1"),
        (Yaml, "hosts: ['${a}', '${b}']\n${a}: 1\n${b}: 2"),
        (Yaml, "a: &a {x: 1}\nb:\n  <<: *a\n  <<: *a\n  x: 2"),
        (Yaml, "\u{feff}# only a comment\r\n"),
        (Yaml, "rules:\n- !SHARDING\n  nodes: ds_${0..1}.t_$->{0..1}"),
        (Yaml, "a:\n  hosts: [\n    x,\n    y\n  ]\nb: {\n  c: 1\n}\n"),
        (Yaml, "a:\n  hosts: [\n    'x',\n    \"y\"\n  ]\n"),
        (Yaml, "a: b\t# c\td\ne: '!Example9'\nf: !!str 1\ng: |\n  \th"),
        (Properties, "#\\u4ef7\n=====\na=1"),
        (Json, r#"{"port": ${PORT:${OTHER}}, "a": "${x}", "n": 12345678901234567890123}"#),
        (Json, r#"{"open": "${"}"#),
        (Toml, "port = ${A_PLACEHOLDER_LONGER_THAN_ANY_INTEGER}"),
        (Xml, r#"<?xml version="1.0" encoding="GBK"?><!DOCTYPE a SYSTEM "a.dtd"><a b="${c}"/>"#),
        (Xml, r#"<!DOCTYPE a [<!ENTITY b "c"><!ENTITY d "&b;">]><a>&d;</a>"#),
        (Properties, "# C:\\users\na=${b}\\u00e9\\\\users\n#---\na=2"),
    ];
    let errors = cases.iter().filter_map(|(format, text)| Some((text, format.check(text).err()?)));
    assert_eq!(errors.collect::<Vec<_>>(), []);
}

#[test]
fn placeholder_does_not_excuse_what_spring_cannot_load() {
    for (format, text) in
        [(Yaml, "a: [${a},${b}]"), (Yaml, "a: ${x: }"), (Properties, r"p=${D:C:\users}")]
    {
        assert!(format.check(text).is_err(), "{text}");
    }
}

#[test]
fn uris_that_parsers_repeat_are_bounded() {
    for (format, template) in [
        (Yaml, "%TAG !e! URIURI\n---\n- !e!a {}"),
        (Yaml, "a\r...\r%TAG !e! URIURI\r---\r- !e!a {}"),
        (Xml, "<a xmlns:n = 'URIURI'/>"),
        (Xml, "<!DOCTYPE a [<!ENTITY u 'URI'>]><a xmlns='&u;&u;'/>"),
    ] {
        let text = |length| template.replace("URI", &"u".repeat(length));
        assert_eq!(format.check(&text(100)), Ok(()), "{template}");
        assert!(reason(format, &text(200)).starts_with("too large"), "{template}");
    }
}

#[test]
fn nesting_is_bounded() {
    for (format, start, open, close) in [
        (Yaml, "", "- ", ""),
        (Yaml, "", "[", "]"),
        (Json, "", "[", "]"),
        (Toml, "a=", "{a=", "}"),
        (Xml, "", "<a>", "</a>"),
    ] {
        let nested = |depth| format!("{start}{}1{}", open.repeat(depth), close.repeat(depth));
        assert_eq!(format.check(&nested(DEPTH_MAX)), Ok(()), "{format}");
        assert!(reason(format, &nested(DEPTH_MAX + 1)).contains("levels deep"), "{format}");
        assert!(format.check(&nested(50_000)).is_err(), "{format}");
    }
}

#[test]
fn alias_expansion_is_bounded() {
    let chain = |levels, width| {
        let level = |n| format!("- &a{} [{}]\n", n + 1, format!("*a{n},").repeat(width));
        format!("- &a0 x\n{}", numbered(levels, level))
    };
    assert!(reason(Yaml, &chain(9, 9)).contains("aliases expanded"));
    assert!(reason(Yaml, &chain(DEPTH_MAX, 1)).contains("levels deep"));
    let keys = format!("- &a {}\n{}", "x".repeat(1_000), "- *a : 1\n".repeat(10));
    assert!(reason(Yaml, &keys).contains("too much text"));
}

#[test]
fn entity_expansion_is_bounded() {
    let level = |n| format!("<!ENTITY a{} '{}'>", n + 1, format!("&a{n};").repeat(9));
    let nested = format!("<!DOCTYPE a [<!ENTITY a0 'x'>{}]><a>&a9;</a>", numbered(9, level));
    let long = "x".repeat(10_000);
    let flat = format!("<!DOCTYPE a [<!ENTITY b '{long}'>]><a>{}</a>", "&b;".repeat(1_000));
    for text in [nested, flat] {
        assert!(reason(Xml, &text).contains("too much text"));
    }
}

#[test]
fn content_beyond_a_limit_is_not_reported_as_valid() {
    for (format, text) in [
        (Yaml, format!("[{}]", "1,".repeat(ITEMS_MAX))),
        (Toml, format!("a=[{}]", "1,".repeat(ITEMS_MAX))),
        (Xml, format!("<a{}/>", numbered(300, |n| format!(" a{n} = ''")))),
    ] {
        assert!(reason(format, &text).starts_with("too large"), "{format}");
    }
}

proptest! {
    #[test]
    fn random_content_never_panics(text in r#"([-a1é价 \n\r\t:=,#!?%|<>/&*\\"'\[\]{}]|\$\{|---|\\u|<!ENTITY){0,24}"#) {
        for format in [Yaml, Json, Toml, Xml, Properties] {
            let _ = format.check(&text);
let _ = format.keys(&text);
        }
    }
}

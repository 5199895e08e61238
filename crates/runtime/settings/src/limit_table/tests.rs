use super::*;
use std::{collections::BTreeSet, fs, path::Path};

/// Start and end of the table in `docs/reference/limits.md`.
const MARKS: (&str, &str) = ("<!-- limits -->\n", "<!-- /limits -->");

fn with(flag: &str, value: &str) -> Result<Limits, String> {
    let row = NAMES.iter().position(|names| names.flag == flag).expect("the name of a limit");
    resolve(&LimitFlags([(row, value.to_owned())].into())).map_err(|error| error.to_string())
}

#[test]
fn limit_setting_changes_only_its_own_field() {
    let defaults = Limits::default();
    for (at, (row, names)) in LIMIT_SETTINGS.iter().zip(NAMES.iter()).enumerate() {
        let default = (row.get)(&defaults);
        assert!((row.min..=row.max).contains(&default), "{}", row.name);
        let other = if row.min == default { row.max } else { row.min };
        let mut changed = defaults.clone();
        (row.set)(&mut changed, other);
        assert_eq!((row.get)(&changed), other, "{}", row.name);
        let alike = LIMIT_SETTINGS.iter().filter(|row| (row.get)(&changed) != (row.get)(&defaults));
        assert_eq!(alike.map(|row| row.name).collect::<Vec<_>>(), [row.name]);
        let mut file = LimitFlags::default();
        file.fill(&names.key, Input::Text(row.kind.format(other)));
        assert_eq!(file.0, BTreeMap::from([(at, row.kind.format(other))]));
        assert_eq!(row.parse(&row.kind.format(other)), Ok(other), "{}", row.name);
    }
}

#[test]
fn invalid_limit_value_is_explained() {
    for (flag, value, field) in [
        ("limits-config-content", "512KiB", 512 * 1024),
        ("limits-head-timeout", "1500ms", 1_500),
        ("limits-head-timeout", "2m", 120_000),
        ("limits-linger-timeout", "0", 0),
        ("limits-calls", "7", 7),
    ] {
        let limits = with(flag, value).expect("valid");
        let row = LIMIT_SETTINGS.iter().find(|row| flag.ends_with(row.name)).expect("a row");
        assert_eq!((row.get)(&limits), field, "{flag}={value}");
    }
    for (flag, value, expected) in [
        ("limits-config-content", "10", "units B, KiB, MiB, GiB"),
        ("limits-config-content", "11MiB", "from 1B to 10MiB"),
        ("limits-config-content", "99999999999GiB", "units B"),
        ("limits-head-timeout", "5", "units ms, s, m, h"),
        ("limits-calls", "many", "not a whole number"),
        ("limits-calls", "0", "from 1 to"),
        ("limits-instance-metadata", "65536", "from 0 to 32768"),
        ("limits-connection-bodies", "1MiB", "the largest body (10MiB) must fit"),
        ("limits-bodies", "16MiB", "--limits-connection-bodies"),
        ("limits-config-body", "1MiB", "--limits-config-body"),
        ("limits-push-size", "1GiB", "--limits-push-size"),
    ] {
        let error = with(flag, value).expect_err("wrong");
        assert!(error.contains(expected), "{flag}={value}: {error}");
    }
}

#[test]
fn limits_document_matches_table() {
    let text = fs::read_to_string(document()).expect("the document");
    let (before, rest) = text.split_once(MARKS.0).expect("a table begins");
    let (_, after) = rest.split_once(MARKS.1).expect("it ends");
    let whole = format!("{before}{}{}{}{after}", MARKS.0, table(), MARKS.1);
    testkit::golden(&document(), &whole);
}

#[test]
fn tests_named_by_limits_exist() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the crates");
    let mut functions = BTreeSet::new();
    collect_functions(crates, &mut functions);
    for row in LIMIT_SETTINGS {
        assert!(functions.contains(row.test), "{}: no {}", row.name, row.test);
    }
}

#[test]
fn tests_named_by_attacks_document_exist() {
    let last_cell = |row: &str| row.trim_end_matches(" |").rsplit(" | ").next().map(str::to_owned);
    named_tests_exist("attacks.md", "| attack", last_cell, 40);
}

#[test]
fn tests_named_by_faults_document_exist() {
    named_tests_exist("faults.md", "| fault", |row| Some(row.to_owned()), 50);
}

/// Checks that every row of the document's tables names at least one test, and that all named tests
/// exist.
fn named_tests_exist(
    document: &str,
    head: &str,
    cell: impl Fn(&str) -> Option<String>,
    count_min: usize,
) {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the crates");
    let mut functions = BTreeSet::new();
    collect_functions(crates, &mut functions);
    let text = fs::read_to_string(crates.join("../tests").join(document)).expect("the document");
    let rows = text.lines().filter(|line| line.starts_with("| ") && !line.starts_with(head));
    let mut count = 0;
    for row in rows {
        let cell = cell(row).expect("cells");
        let tests: Vec<&str> = cell.split('`').skip(1).step_by(2).collect();
        assert!(!tests.is_empty(), "no test: {row}");
        for test in tests {
            assert!(functions.contains(test), "there is no {test}: {row}");
            count += 1;
        }
    }
    assert!(count > count_min, "only {count} tests: is the table another one now?");
}

fn document() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/limits.md")
}

fn collect_functions(directory: &Path, names: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            collect_functions(&path, names);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&path).expect("UTF-8");
            let signatures = source.split("fn ").skip(1).filter_map(|rest| rest.split_once('('));
            names.extend(signatures.map(|(name, _)| name.to_owned()));
        } else if directory.ends_with("tests/scripts") {
            // Each script counts as a test that is named after its file.
            let name = path.file_stem().expect("a name").display();
            names.insert(name.to_string());
        }
    }
}

fn table() -> String {
    let defaults = Limits::default();
    let mut table = "| limit | setting | default | range | at the limit | counted as |\n\
                     |---|---|---|---|---|---|\n"
        .to_owned();
    for (row, names) in LIMIT_SETTINGS.iter().zip(NAMES.iter()) {
        let counted: Vec<String> =
            row.counted_as.iter().map(|limit| format!("`{}`", limit.label())).collect();
        let counted = if counted.is_empty() { "–".to_owned() } else { counted.join(", ") };
        let range = format!("{} – {}", row.kind.format(row.min), row.kind.format(row.max));
        table.push_str(&format!(
            "| {} | `{}` | {} | {range} | {} | {counted} |\n",
            row.description,
            names.key,
            row.default(&defaults),
            row.effect
        ));
    }
    table
}

//! Checks that crates import only lower layers, as described in ARCHITECTURE.md.

use super::Finding;
use super::workspace::Workspace;

/// A crate and its layer. `owns` lists the crates that it may import although the layer rules in
/// `may_import` forbid it, such as the core of a plane.
struct Row {
    name: &'static str,
    layer: u8,
    owns: &'static [&'static str],
}

const fn row(name: &'static str, layer: u8) -> Row {
    Row { name, layer, owns: &[] }
}

const fn owner(name: &'static str, layer: u8, owns: &'static [&'static str]) -> Row {
    Row { name, layer, owns }
}

/// All crates by layer, including planned ones.
const TABLE: &[Row] = &[
    row("base", 0),
    row("archive", 0),
    row("files", 0),
    row("syntax", 0),
    row("protobuf-build", 0),
    owner("journal", 0, &["base"]),
    owner("plane", 0, &["base", "journal"]),
    row("consensus", 1),
    row("gossip", 1),
    row("distro", 1),
    row("rdb", 1),
    row("slots", 1),
    row("storage", 1),
    owner("naming", 2, &["distro"]),
    row("config", 2),
    row("access", 2),
    row("lock", 2),
    row("audit", 2),
    row("webhook", 2),
    owner("shards", 2, &["slots"]),
    owner("membership", 2, &["gossip"]),
    owner("keyspace", 2, &["rdb", "slots"]),
    owner("aof", 2, &["keyspace", "rdb"]),
    owner("lua", 2, &["keyspace"]),
    row("edge", 3),
    row("dns", 3),
    owner("nacos", 3, &["edge"]),
    owner("store", 3, &["edge", "slots"]),
    owner("api-types", 3, &["edge"]),
    owner("api", 3, &["api-types", "edge"]),
    owner("node", 4, &["edge"]),
    owner("mirror", 4, &["store"]),
    row("host", 5),
    row("tls", 5),
    owner("http-client", 5, &["tls"]),
    row("settings", 6),
    owner("identity", 6, &["settings"]),
    owner("server", 6, &["identity", "settings"]),
    row("migrate", 6),
    row("upgrade", 6),
    owner("cli", 6, &["lab", "migrate", "settings", "upgrade"]),
    row("sim", 6),
    owner("lab", 6, &["sim"]),
    row("trine", 7),
    row("testkit", 7),
    row("xtask", 7),
    owner("bench", 7, &["testkit"]),
    row("fuzz", 8),
];

/// Helper crate for tests. Any crate may use it as a dev-dependency.
const TESTKIT: &str = "testkit";

/// Crates whose tests may use every other crate, because they test the whole system.
const SYSTEM_TESTS: &[&str] = &["server", "trine", "sim"];

fn find(name: &str) -> Option<&'static Row> {
    TABLE.iter().find(|row| row.name == name)
}

fn may_import(from: &Row, to: &Row) -> bool {
    if from.owns.contains(&to.name) {
        return true;
    }
    match from.layer {
        0 => false,
        1 | 2 => to.layer == 0,
        3 => matches!(to.layer, 0 | 2),
        4 => to.layer <= 2,
        _ => to.layer < from.layer,
    }
}

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in &workspace.manifests {
        let Some(from) = find(&manifest.name) else {
            findings.push(Finding {
                path: manifest.path.clone(),
                line: 1,
                what: format!("the crate `{}` has no layer", manifest.name),
                why: "a crate without a layer could import anything",
                what_to_do: "give it a row in xtask/src/tidy/layers.rs and in its folder's README.md",
            });
            continue;
        };
        for dependency in &manifest.dependencies {
            let Some(to) = find(&dependency.name) else { continue };
            let allowed =
                dependency.dev && (SYSTEM_TESTS.contains(&from.name) || to.name == TESTKIT);
            if allowed || may_import(from, to) {
                continue;
            }
            findings.push(Finding {
                path: manifest.path.clone(),
                line: dependency.line,
                what: format!("`{}` (layer {}) imports `{}` (layer {})", from.name, from.layer, to.name, to.layer),
                why: "imports point only down, cores and planes and edges do not know each other",
                what_to_do: "pass the value in from above, or move the common code to a lower layer",
            });
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    fn imports(from: &str, section: &str, to: &str) -> usize {
        let path = format!("crates/{from}/Cargo.toml");
        found(
            check,
            &[(
                &path,
                &format!("[package]\nname = \"{from}\"\n[{section}]\n{to}.workspace = true\n"),
            )],
        )
        .len()
    }

    #[test]
    fn import_of_higher_layer_is_found() {
        let forbidden = [
            ("base", "journal"),
            ("journal", "plane"),
            ("distro", "gossip"),
            ("consensus", "storage"),
            ("naming", "config"),
            ("naming", "gossip"),
            ("config", "storage"),
            ("nacos", "distro"),
            ("nacos", "api"),
            ("nacos", "node"),
            ("node", "nacos"),
            ("host", "server"),
            ("server", "sim"),
            ("sim", "trine"),
            ("bench", "xtask"),
        ];
        let allowed = [
            ("journal", "base"),
            ("plane", "journal"),
            ("distro", "journal"),
            ("naming", "distro"),
            ("membership", "gossip"),
            ("keyspace", "slots"),
            ("nacos", "naming"),
            ("node", "storage"),
            ("host", "nacos"),
            ("server", "node"),
            ("sim", "host"),
            ("trine", "sim"),
        ];
        for (from, to) in forbidden {
            assert_eq!(imports(from, "dependencies", to), 1, "{from} → {to}");
            assert_eq!(imports(from, "build-dependencies", to), 1, "{from} → {to}");
        }
        for (from, to) in allowed {
            assert_eq!(imports(from, "dependencies", to), 0, "{from} → {to}");
        }
    }

    #[test]
    fn testkit_is_for_tests_only() {
        assert_eq!(imports("naming", "dependencies", "testkit"), 1);
        assert_eq!(imports("naming", "dev-dependencies", "testkit"), 0);
    }

    #[test]
    fn only_system_tests_import_higher_layers() {
        assert_eq!(imports("naming", "dev-dependencies", "node"), 1);
        assert_eq!(imports("server", "dev-dependencies", "sim"), 0);
    }

    #[test]
    fn crate_without_layer_is_found() {
        let text = "[package]\nname = \"extra\"\n";
        assert!(
            found(check, &[("crates/extra/Cargo.toml", text)])[0].contains("`extra` has no layer")
        );
        let text = "[package]\nname = \"base\"\n\n[dependencies]\nserde.workspace = true\nnode.workspace = true\n";
        assert!(
            found(check, &[("crates/base/Cargo.toml", text)])[0]
                .starts_with("crates/base/Cargo.toml:6: ")
        );
    }
}

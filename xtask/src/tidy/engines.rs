//! Checks that major dependencies ("engines" such as tokio, raft and redb) are used only by the
//! crates that own them, so that they can be replaced.

use super::Finding;
use super::workspace::Workspace;

struct Engine {
    crates: &'static [&'static str],
    /// Crates of this workspace that may use the engine.
    owners: &'static [&'static str],
    why: &'static str,
}

const ENGINES: &[Engine] = &[
    Engine {
        crates: &["tokio", "tokio-util", "tokio-stream", "tokio-rustls"],
        owners: &["server", "identity", "tls", "cli", "trine", "migrate", "http-client", "bench"],
        why: "crates below `server` are state machines, and must run under virtual time",
    },
    Engine {
        crates: &["raft", "raft-proto", "raft-engine"],
        owners: &["consensus"],
        why: "only `consensus` knows the Raft engine, so it can be replaced",
    },
    Engine {
        crates: &["redb"],
        owners: &["storage", "upgrade"],
        why: "only `storage` and the reader of old logs know the database, so it can be replaced",
    },
    Engine {
        crates: &["mlua-sys", "corosensei"],
        owners: &["lua"],
        why: "only `lua` knows the interpreter, so it can be replaced",
    },
];

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for manifest in &workspace.manifests {
        for dependency in &manifest.dependencies {
            let name = dependency.name.as_str();
            let Some(engine) = ENGINES.iter().find(|engine| engine.crates.contains(&name)) else {
                continue;
            };
            if !engine.owners.contains(&manifest.name.as_str()) {
                findings.push(Finding {
                    path: manifest.path.clone(),
                    line: dependency.line,
                    what: format!("`{}` depends on `{name}`", manifest.name),
                    why: engine.why,
                    what_to_do: "add an input or output to the crate that owns it",
                });
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    fn depends(from: &str, to: &str) -> usize {
        let text = format!(
            "[package]\nname = \"{from}\"\n[dev-dependencies]\n{to} = {{ workspace = true }}\n"
        );
        found(check, &[(&format!("crates/{from}/Cargo.toml"), &text)]).len()
    }

    #[test]
    fn engine_in_other_crate_is_found() {
        for (from, to) in
            [("host", "tokio"), ("node", "raft"), ("host", "redb"), ("sim", "tokio-util")]
        {
            assert_eq!(depends(from, to), 1, "{from} → {to}");
        }
        for (from, to) in
            [("server", "tokio"), ("consensus", "raft"), ("storage", "redb"), ("host", "bytes")]
        {
            assert_eq!(depends(from, to), 0, "{from} → {to}");
        }
    }
}

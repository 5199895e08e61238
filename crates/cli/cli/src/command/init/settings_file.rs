//! The text of a node's `trine.toml`.

use super::{
    directory::{CERTIFICATE, KEY, PASSWORD, SECRET},
    plan::{Cache, Node, Plan},
};

/// Settings of one of the nodes that form the cluster.
pub(super) fn of_founder(plan: &Plan, node: &Node) -> String {
    let mut text = identity(plan, node);
    text += "\n# Only for the first start: the number of founding nodes, and the password of the user `nacos`.\n";
    text += &format!("expect = {}\n", plan.nodes.len());
    text += &setting("admin_password_file", plan.installed(PASSWORD));
    text + &sections(plan, node)
}

/// Settings of a node that joins later. Without `expect`, it can never form a second cluster.
pub(super) fn of_added_node(plan: &Plan, node: &Node) -> String {
    identity(plan, node) + &sections(plan, node)
}

/// The line that lists all nodes.
pub(super) fn join(plan: &Plan) -> String {
    let hosts: Vec<_> = plan.nodes.iter().map(|node| node.host.as_str()).collect();
    setting("join", hosts)
}

fn identity(plan: &Plan, node: &Node) -> String {
    let mut text = "# The manual describes all settings in reference/settings.md.\n\n".to_owned();
    text += &setting("name", node.name.as_str());
    text += &setting("advertise", node.host.as_str());
    text += &setting("data", plan.data.as_str());
    text += &join(plan);
    text + &setting("cluster_secret_file", plan.installed(SECRET))
}

fn sections(plan: &Plan, node: &Node) -> String {
    let mut text = String::new();
    if plan.cache == Cache::Single {
        text += "\n[listen]\n# On this port, every node behaves like the cache's primary.\n";
        text += &setting("redis_primary", "[::]:6380");
    }
    if plan.tls.is_some() {
        text += "\n[tls]\n";
        text += &setting("cert", plan.installed(CERTIFICATE));
        text += &setting("key", plan.installed(KEY));
        text += "# Only clients on this machine may connect without TLS.\n";
        text += &setting("plaintext", "local");
    }
    let mode = match plan.cache {
        Cache::Off => return text,
        Cache::Single => "single",
        Cache::Auto => "auto",
    };
    text += "\n[cache]\n";
    text += &setting("cluster", mode);
    text += &setting("replicas", 1);
    text += &setting("max_memory", "512MiB");
    if plan.tls.is_some() && node.has_dns_name() {
        text += "# Redirect clients to the names in the certificates.\n";
        text += &setting("endpoint", "hostname");
    }
    text
}

fn setting(key: &str, value: impl Into<toml::Value>) -> String {
    format!("{key} = {}\n", value.into())
}

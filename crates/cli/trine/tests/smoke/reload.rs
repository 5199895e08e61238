//! Reload of the settings file while a server runs.

use crate::harness::{Home, Server, redis, wait_until};

const SETTINGS: &str = "memory = true\nadmin_password_file = \"password\"\n\
                        listen = { api = \"127.0.0.1:0\", grpc = \"\", peer = \"\" }\n";

/// Reads a config through the Nacos API, without a login. Returns whether the server permits it.
fn permits_strangers(server: &Server) -> bool {
    let (target, agent) = ("/nacos/v1/cs/configs?dataId=a&group=g", "user-agent: Old-Script/1\r\n");
    // The config does not exist, so a permitted read returns 404.
    server.connect().request("GET", target, agent, "").expect("an answer").status == 404
}

#[test]
fn reload_switches_login_without_restart() {
    let home = Home::new();
    let write_settings = |further: &str| home.write("trine.toml", format!("{further}{SETTINGS}"));
    home.write("password", "Pa55-of-this-test");
    write_settings("");
    let server = Server::start(&home, "server --file trine.toml");
    assert!(!permits_strangers(&server));
    server.fails(4, "reload");
    server.run("login --password-file password");
    let (_, output, errors) = server.run_with("reload", "");
    assert!((output + &errors).contains("nothing has changed"));
    write_settings("auth = \"warn\"\nstop_timeout = \"5s\"\n");
    let output = server.run("reload");
    assert!(output.contains("auth\tin effect"), "{output}");
    assert!(output.contains("stop_timeout\tneeds a restart"), "{output}");
    assert!(permits_strangers(&server));
    let clients = server.run("user anonymous");
    assert!(clients.contains("127.0.0.1\tOld-Script/1"), "{clients}");
    assert!(clients.contains("read configs\tno credential"), "{clients}");
    // An invalid file changes nothing.
    write_settings("auth = \"on\"\nauht = 1\n");
    let output = server.fails(2, "reload");
    assert!(output.contains("did you mean `auth`?"), "{output}");
    assert!(output.contains("\n             |\n           2 | auht = 1"), "{output}");
    assert!(permits_strangers(&server));
    write_settings("auth = \"on\"\n");
    server.run("reload");
    assert!(!permits_strangers(&server));
}

#[test]
fn anonymous_cache_clients_are_listed_until_locked_out() {
    let home = Home::new();
    home.write("password", "Pa55-of-this-test");
    home.write("trine.toml", format!("{SETTINGS}[cache]\nanonymous_from = [\"127.0.0.0/8\"]\n"));
    let line = "server --file trine.toml --cache-cluster single --listen-redis 127.0.0.1:0";
    let server = Server::start(&home, line);
    server.run("login --password-file password");
    let warns = || server.run_with("cluster warnings", "").1.contains("anyone in 127.0.0.0/8");
    let mut cache = redis::Connection::open(server.address("redis"));
    wait_until("the cache serves", || cache.ask("SET key value").as_deref() == Some("+OK"));
    wait_until("the client is listed", || server.run("user anonymous").contains("use cache"));
    assert!(warns());

    home.write("trine.toml", SETTINGS);
    server.run("reload");
    wait_until("the connection is closed", || cache.ask("PING").is_none());
    assert!(!warns());
    let reply = redis::Connection::open(server.address("redis")).ask("HELLO 3");
    assert!(reply.is_some_and(|it| it.starts_with("-NOAUTH")));
    server.wait_logged("redis HELLO");
}

//! Users that Redis clients manage with `ACL`, and attempts to gain rights with these commands.

use super::{
    cache::{ask, log_in, settings},
    raw_client::{connect, read_to_end},
    setup::Target,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

/// Sends each command, and checks the beginning of its reply. For a bulk string, checks its
/// content.
async fn expect(socket: &mut TcpStream, steps: &[(&str, &str)]) {
    for (command, expected) in steps {
        let mut reply = ask(socket, command).await;
        if reply.starts_with('$') && reply != "$-1" {
            reply = ask(socket, "").await;
        }
        assert!(reply.starts_with(expected), "{command}: {reply}");
    }
}

/// Starts a node, and returns it with a connection of the administrator and a connection without a
/// login.
async fn start() -> (Target, TcpStream, TcpStream) {
    let target = Target::with_settings(settings()).await;
    let administrator = log_in(&target).await;
    let other = connect(target.running.redis().expect("open")).await;
    (target, administrator, other)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acl_rules_apply_to_commands_scripts_and_transactions() {
    let (target, mut administrator, mut bob) = start().await;
    let create = "acl setuser bob on >password1 ~x* +@scripting +@transaction +set +acl|whoami";
    expect(&mut administrator, &[(create, "+OK")]).await;
    let steps = [
        ("auth bob password1", "+OK"),
        ("acl whoami", "bob"),
        ("set x 1", "+OK"),
        ("set y 1", "-NOPERM No permissions to access keys"),
        ("get x", "-NOPERM User bob has no permissions to run the 'get' command"),
        ("eval \"return redis.pcall('get', 'x')\" 0", "-NOPERM"),
        ("multi", "+OK"),
        ("set x 2", "+QUEUED"),
        ("del x", "-NOPERM"),
        ("exec", "-EXECABORT"),
    ];
    expect(&mut bob, &steps).await;
    expect(&mut administrator, &[("acl setuser bob +get -set", "+OK")]).await;
    expect(&mut bob, &[("get x", "1"), ("set x 3", "-NOPERM")]).await;
    let steps = [
        ("acl dryrun bob get x", "+OK"),
        ("acl dryrun bob get y", "User bob has no permissions to access the 'y' key"),
        ("acl list", "*2"),
        ("", "user bob on ~x* -@all +@scripting +@transaction +acl|whoami +get -set"),
        ("", "user nacos on ~* &* +@all"),
        ("acl setuser ann off ~x* +get", "+OK"),
        ("acl dryrun ann get x", "+OK"),
        ("acl dryrun ann get y", "User ann has no permissions to access the 'y' key"),
        ("acl dryrun ann del x", "User ann has no permissions to run the 'del' command"),
        ("acl deluser bob nobody bob", ":1"),
        ("acl getuser bob", "$-1"),
    ];
    expect(&mut administrator, &steps).await;
    assert_eq!(read_to_end(&mut bob).await, b"");
    target.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acl_user_needs_on_and_its_only_password() {
    let (target, mut administrator, mut bob) = start().await;
    for (rules, reply, password, login) in [
        ("", "+OK", "\"\"", "-WRONGPASS"),
        (">password1", "+OK", "password1", "-WRONGPASS"),
        ("on >short", "-ERR a password of 5 characters is too short", "password1", "-WRONGPASS"),
        (
            "on +nonsense",
            "-ERR Error in ACL SETUSER modifier '+nonsense'",
            "password1",
            "-WRONGPASS",
        ),
        ("on nopass", "-ERR `nopass` is not supported", "anything", "-WRONGPASS"),
        ("on >password1", "+OK", "password1", "+OK"),
        (">password2", "-ERR the user has another password", "password2", "-WRONGPASS"),
        ("resetpass >password2", "+OK", "password1", "-WRONGPASS"),
        ("", "+OK", "password2", "+OK"),
        (">password3 resetpass", "+OK", "password2", "-WRONGPASS"),
        (">password4", "+OK", "password4", "+OK"),
    ] {
        expect(&mut administrator, &[(&format!("acl setuser bob {rules}"), reply)]).await;
        if rules.contains("resetpass") {
            assert_eq!(read_to_end(&mut bob).await, b"");
            bob = connect(target.running.redis().expect("open")).await;
        }
        expect(&mut bob, &[(&format!("auth bob {password}"), login)]).await;
    }
    expect(&mut administrator, &[("acl setuser bob off", "+OK")]).await;
    assert_eq!(read_to_end(&mut bob).await, b"");
    target.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acl_cannot_take_over_or_reveal_accounts() {
    let (target, mut administrator, mut root) = start().await;
    let has_role = "-ERR ACL commands cannot change the user nacos";
    let steps = [
        ("config set slowlog-log-slower-than 0", "+OK"),
        ("acl setuser root on >password1 ~* &* +@all", "+OK"),
        ("acl setuser nacos resetpass >password1", has_role),
        ("acl deluser root nacos", has_role),
        ("acl setuser ../a on", "-ERR user name"),
        ("client reply skip\r\nacl setuser quiet\r\nping", "+PONG"),
        ("multi", "+OK"),
        ("acl setuser ann on", "+QUEUED"),
        ("exec", "*1"),
        ("", "-ERR logins and changes of users are not available in transactions"),
    ];
    expect(&mut administrator, &steps).await;
    let denied = "-NOPERM only a user with the role ROLE_ADMIN";
    let steps = [
        ("acl setuser ann on", "-NOAUTH"),
        ("auth root password1", "+OK"),
        ("flushall", "+OK"),
        ("acl setuser ann on", denied),
        ("acl deluser root", denied),
        ("replicaof 127.0.0.1 1", denied),
        ("acl list", denied),
        ("acl getuser nacos", denied),
    ];
    expect(&mut root, &steps).await;
    let first_line = ask(&mut root, "slowlog get -1\r\nquit").await;
    let log = first_line + &String::from_utf8_lossy(&read_to_end(&mut root).await);
    assert!(log.contains("flushall") && !log.contains("password1"), "{log}");
    target.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn role_of_acl_user_is_neither_adopted_nor_left_behind() {
    let (target, mut administrator, mut bob) = start().await;
    let grant = || target.normal("POST", "/nacos/v1/auth/roles", "role=cache:app&username=bob");
    target.normal("POST", "/nacos/v1/auth/users", "username=bob&password=password1").await;
    grant().await;
    let create = "acl setuser app on ~* +@all";
    expect(&mut administrator, &[(create, "-ERR ACL commands cannot change the user app")]).await;
    target.normal("DELETE", "/nacos/v1/auth/roles?role=cache:app&username=bob", "").await;
    expect(&mut administrator, &[(create, "+OK")]).await;
    grant().await;
    // Repeating the command makes sure that the store knows the new role: the store's copy of the
    // users is updated before the reply is sent.
    expect(&mut administrator, &[(create, "+OK")]).await;
    expect(&mut bob, &[("auth bob password1", "+OK"), ("set a 1", "+OK")]).await;
    expect(&mut administrator, &[("acl deluser app", ":1"), (create, "+OK")]).await;
    expect(
        &mut bob,
        &[("get a", "-NOPERM"), ("eval \"return 1\" 0", "-NOPERM"), ("ping", "+PONG")],
    )
    .await;
    target.running.stop().await;
}

/// Each `ACL` change reads the user's rules and writes them back. Without conflict detection,
/// concurrent changes would be lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_acl_changes_are_all_kept() {
    let (target, mut administrator, _) = start().await;
    let mut changes = tokio::task::JoinSet::new();
    let mut sockets = Vec::new();
    for _ in 0..8 {
        sockets.push(log_in(&target).await);
    }
    for (number, mut socket) in sockets.into_iter().enumerate() {
        let command = format!("acl setuser bob on +get ~key{number}");
        changes.spawn(async move { expect(&mut socket, &[(&command, "+OK")]).await });
    }
    changes.join_all().await;
    for number in 0..8 {
        expect(&mut administrator, &[(&format!("acl dryrun bob get key{number}"), "+OK")]).await;
    }
    target.running.stop().await;
}

/// A password check takes long enough for `ACL DELUSER` to overtake it. In either order, the client
/// must not stay logged in.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn login_does_not_outlive_concurrent_removal() {
    let (target, mut administrator, mut bob) = start().await;
    expect(&mut administrator, &[("acl setuser bob on >password1 +ping", "+OK")]).await;
    bob.write_all(b"auth bob password1\r\n").await.expect("it reads");
    expect(&mut administrator, &[("acl deluser bob", ":1")]).await;
    let mut reply = String::new();
    BufReader::new(&mut bob).read_line(&mut reply).await.expect("a reply or the end");
    if !reply.starts_with("-WRONGPASS") {
        assert_eq!(read_to_end(&mut bob).await, b"", "{reply}");
    }
    target.running.stop().await;
}

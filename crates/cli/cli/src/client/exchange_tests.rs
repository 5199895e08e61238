//! Tests of the client against a socket with prepared replies.

use super::{Call, Client, dev_fallback};
use crate::{
    options::GlobalOptions,
    problem::{Exit, Failure},
};
use api_types::WriteResult;
use clap::Parser;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    runtime,
};

#[derive(Parser)]
struct Options {
    #[command(flatten)]
    global: GlobalOptions,
}

fn block_on<T>(work: impl Future<Output = T>) -> T {
    runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(work)
}

fn client(port: u16, token: Option<&str>) -> Client {
    let server = format!("127.0.0.1:{port}");
    let options = Options::try_parse_from(["trine", "--server", &server, "--timeout", "300ms"]);
    let client = Client::anonymous(&options.expect("a right command line").global);
    let mut client = client.expect("no files to read");
    client.token = token.map(str::to_owned);
    client
}

/// Sends a call to a socket that replies with `reply`. Returns the received request and the result
/// of the call.
fn exchange(reply: &'static str) -> (String, Result<WriteResult, Failure>) {
    block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let server = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("the client comes");
            let mut received = vec![0; 4096];
            let length = stream.read(&mut received).await.expect("a request");
            stream.write_all(reply.as_bytes()).await.expect("it listens");
            received.truncate(length);
            // Without a reply, the socket stays open until the client times out.
            if reply.is_empty() {
                std::future::pending::<()>().await;
            }
            String::from_utf8(received).expect("plain text")
        });
        let call =
            Call::new(http::Method::PUT, &["v1", "services", "a b"]).with("group", Some("g"));
        let result = client(port, Some("t0k")).call(call).await;
        let received =
            if reply.is_empty() { String::new() } else { server.await.expect("it ends") };
        (received, result)
    })
}

#[test]
fn request_contains_token_and_reply_is_parsed() {
    let (received, result) =
        exchange("HTTP/1.1 200 OK\r\ncontent-length: 16\r\n\r\n{\"changed\":true}");
    assert!(received.starts_with("PUT /v1/services/a%20b?group=g HTTP/1.1\r\n"), "{received}");
    assert!(received.contains("authorization: Bearer t0k\r\n"), "{received}");
    assert!(result.expect("it went well").changed);
}

#[test]
fn problem_reply_sets_exit_code_and_message() {
    let (_, result) = exchange(
        "HTTP/1.1 409 Conflict\r\nconnection: close\r\n\r\n{\"type\":\"u\",\"title\":\"t\",\
         \"status\":409,\"code\":\"conflict\",\"what\":\"w\",\"where\":\"PUT on n1\",\
         \"why\":\"because\",\"next\":\"go on\"}",
    );
    let failure = result.expect_err("a conflict");
    assert_eq!(failure.exit, Exit::Conflict);
    let text = failure.to_string();
    assert!(
        text.starts_with("error[conflict]: w\n  where    PUT on n1 (http://127.0.0.1:"),
        "{text}"
    );
}

#[test]
fn login_advice_repeats_server_option() {
    let (_, result) = exchange(
        "HTTP/1.1 401 Unauthorized\r\nconnection: close\r\n\r\n{\"type\":\"u\",\"title\":\"t\",\
         \"status\":401,\"code\":\"unauthenticated\",\"what\":\"w\",\"where\":\"PUT on n1\",\
         \"why\":\"because\",\"next\":\"`trine login`, or POST /v1/login\"}",
    );
    let text = result.expect_err("no login").to_string();
    assert!(text.contains("  next     log in with `trine --server http://127.0.0.1:"), "{text}");
    assert!(text.ends_with(" login`\n"), "{text}");
}

#[test]
fn refused_api_token_needs_a_new_one() {
    let (token, _) = access::ApiToken::generate("ci", "secret", 0, None);
    assert!(client(1, Some(&token)).login_advice().contains("`trine token create`"));
}

#[test]
fn unknown_reply_format_is_an_error() {
    for reply in [
        "HTTP/1.1 404 Not Found\r\ncontent-length: 5\r\n\r\nnginx",
        "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n[]",
    ] {
        let (_, result) = exchange(reply);
        assert_eq!(result.expect_err("strange").exit, Exit::Failed);
    }
}

#[test]
fn timeout_and_refused_connection_have_own_exit_codes() {
    let (_, result) = exchange("");
    assert_eq!(result.expect_err("too late").exit, Exit::TimedOut);
    let refused = block_on(async {
        let port = testkit::reserve_port();
        client(port, None).call::<WriteResult>(Call::get(&["v1", "status"])).await
    });
    assert_eq!(refused.expect_err("nobody is there").exit, Exit::Unavailable);
}

#[test]
fn answer_of_a_node_outweighs_unreachable_ones() {
    let reply = "HTTP/1.1 503 Unavailable\r\nconnection: close\r\n\r\n{\"type\":\"u\",\"title\":\"t\",\
                 \"status\":503,\"code\":\"no-leader\",\"what\":\"w\",\"where\":\"p\",\"why\":\"y\",\"next\":\"n\"}";
    for position in 0..3 {
        block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let mut servers = [(); 3].map(|()| format!("127.0.0.1:{}", testkit::reserve_port()));
            servers[position] = listener.local_addr().expect("bound").to_string();
            tokio::spawn(async move {
                let (mut stream, _) = listener.accept().await.expect("the client comes");
                let _ = stream.read(&mut [0; 4096]).await.expect("a request");
                stream.write_all(reply.as_bytes()).await.expect("it listens");
            });
            let options = Options::parse_from(["trine", "--server", &servers.join(",")]);
            let client = Client::anonymous(&options.global).expect("no files to read");
            let call = Call::new(http::Method::PUT, &["v1", "services", "a"]);
            let failure = client.call::<WriteResult>(call).await.expect_err("no leader");
            assert_eq!(failure.code(), "no-leader");
            assert_eq!(failure.why().matches("(unreachable)").count(), 2, "{failure}");
        });
    }
}

#[test]
fn event_stream_returns_complete_events_and_last_id() {
    let (names, last_id) = block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("the client comes");
            let mut received = [0; 4096];
            let _ = stream.read(&mut received).await.expect("a request");
            let text = "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\nevent: service\nid: 5\ndata: 1\n\n\
                        : beat\n\nevent: end\ndata: 2\n\nid: 6\n\nid: 7\ndata: 3\n";
            stream.write_all(text.as_bytes()).await.expect("it listens");
        });
        let call = Call::get(&["v1", "services", "web"]);
        let mut events = client(port, None).events(call).await.expect("a stream");
        let mut names = Vec::new();
        while let Some(event) = events.next().await.expect("whole") {
            names.push(event.name);
        }
        (names, events.last_id().to_owned())
    });
    assert_eq!(names, ["service", "end"]);
    assert_eq!(last_id, "6", "an id counts without data, but not in an incomplete event");
}

#[test]
fn watch_reconnects_and_ends_with_reason_of_server() {
    let mut shown = Vec::new();
    let ended = block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        let head = "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n";
        let problem = "{\"type\":\"u\",\"title\":\"t\",\"status\":403,\"code\":\"forbidden\",\
                       \"what\":\"w\",\"where\":\"p\",\"why\":\"y\",\"next\":\"n\"}";
        let replies = [
            format!("{head}event: service\ndata: 1\n\n"),
            format!("{head}event: service\ndata: 1\n\nevent: service\ndata: 2\n\n"),
            format!("{head}event: end\ndata: {problem}\n\n"),
        ];
        tokio::spawn(async move {
            for reply in replies {
                let (mut stream, _) = listener.accept().await.expect("the client comes");
                let mut received = [0; 4096];
                let _ = stream.read(&mut received).await.expect("a request");
                stream.write_all(reply.as_bytes()).await.expect("it listens");
            }
        });
        let client = client(port, None);
        let call = || Call::get(&["v1", "services", "web"]);
        crate::command::shared::watch::watch(&client, call, |event| {
            shown.push(event.data.clone());
            Ok(())
        })
        .await
    });
    assert_eq!(ended.expect_err("the right is gone").exit, Exit::Denied);
    assert_eq!(shown, ["1", "2"], "what was shown already is not shown again");
}

#[test]
fn token_for_tls_never_travels_without_it() {
    for servers in ["https://n1,n2", "http://n1,https://n2"] {
        let options = Options::parse_from(["trine", "--server", servers]);
        let failure = Client::anonymous(&options.global).err().expect(servers);
        assert!(failure.to_string().contains("clear text"), "{failure}");
    }
    let mut client = client(1, Some("t0k"));
    let further = |client: &Client, text| client.further_server(text).ok().map(|it| it.to_string());
    assert_eq!(further(&client, "n2").as_deref(), Some("http://n2:8848"));
    client.servers[0].uses_tls = true;
    assert_eq!(further(&client, "n2").as_deref(), Some("https://n2:8848"));
    assert_eq!(further(&client, "http://n2"), None);
    assert!(client.with_node_at("http://n2").expect("an address").server().uses_tls);
    assert_eq!(client.with_server_at(([127, 0, 0, 1], 1).into()).token, None);
}

#[test]
fn fallback_is_only_for_commands_without_server_and_token() {
    let mut global = Options::parse_from(["trine", "--server", "127.0.0.1:8848"]).global;
    global.token_file = None;
    assert!(!dev_fallback::is_allowed(&global, false));
    global.server.clear();
    assert!(dev_fallback::is_allowed(&global, false));
    assert!(!dev_fallback::is_allowed(&global, true));
    global.token_file = Some("token".into());
    assert!(!dev_fallback::is_allowed(&global, false));
}

#[test]
fn write_falls_back_only_to_the_lab_of_the_dead_node() {
    for is_own_lab in [true, false] {
        let lab = testkit::reserve_ports(&[0, 1]);
        let node = if is_own_lab { lab + 1 } else { 1 };
        // One document serves as the list of faults, and as the result of the write.
        let body = serde_json::json!({
            "lab": format!("127.0.0.1:{lab}"),
            "nodes": [{ "node": "n1", "state": "killed", "api": format!("127.0.0.1:{node}") }],
            "cut": [],
            "changed": true,
        });
        let reply = format!("HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{body}");
        let mut client = Client::without_login(&[([127, 0, 0, 1], lab + 1).into()], 0);
        client.dev_fallback = Some(std::sync::Arc::default());
        let result = block_on(async {
            let listener = TcpListener::bind(("127.0.0.1", lab)).await.expect("reserved");
            tokio::spawn(async move {
                while let Ok((mut stream, _)) = listener.accept().await {
                    assert_ne!(stream.read(&mut [0; 4096]).await.expect("a request"), 0);
                    stream.write_all(reply.as_bytes()).await.expect("it listens");
                }
            });
            client.call::<WriteResult>(Call::new(http::Method::PUT, &["v1", "a"])).await
        });
        assert_eq!(result.is_ok(), is_own_lab, "{result:?}");
    }
}

//! Health checks of persistent instances, by TCP connection or HTTP request.

use crate::{
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use bytes::Bytes;
use host::{Check, Checker, Host};
use http::{Request, header};
use http_body_util::Empty;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use std::sync::Arc;
use tokio::{net::TcpStream, sync::watch, task::JoinSet};

/// Runs the checks that `Host` requests, until the server stops. The registry limits how many run
/// at the same time.
pub(crate) async fn run(host: Arc<Host>, clock: Clock, mut phase: watch::Receiver<Phase>) {
    let (signal, waker) = waker::notify_one();
    host.checks.signal.listen(waker);
    let mut checks = JoinSet::new();
    loop {
        for check in host.checks.take() {
            let host = host.clone();
            spawn_in(&mut checks, async move {
                let healthy = is_healthy(&check).await;
                host.checked(clock.now(), check.id, healthy);
            });
        }
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = signal.notified() => {}
            Some(_) = checks.join_next() => {}
        }
    }
}

async fn is_healthy(check: &Check) -> bool {
    let response = async {
        let stream = TcpStream::connect((bare_host(check), check.port)).await.ok()?;
        match &check.checker {
            Checker::None => None,
            Checker::Tcp => Some(()),
            Checker::Http { path, headers, expected_code } => {
                let status = send(stream, request(check, path, headers)?).await?;
                (status == *expected_code).then_some(())
            }
        }
    };
    tokio::time::timeout(check.timeout, response).await.is_ok_and(|response| response.is_some())
}

/// Clients such as Spring Cloud Alibaba register an IPv6 address in brackets.
fn bare_host(check: &Check) -> &str {
    base::bare_host(&check.ip)
}

/// HTTP request of a check; `None` if an earlier release has accepted an invalid path or header.
fn request(check: &Check, path: &str, headers: &str) -> Option<Request<Empty<Bytes>>> {
    let mut request = nacos::http_check_request(path, headers).ok()?;
    let host = base::join_host_port(bare_host(check), check.port).parse().ok()?;
    request.headers_mut().entry(header::HOST).or_insert(host);
    Some(request.map(|()| Empty::new()))
}

/// Sends a request and returns the status of the response. Does not read the body.
async fn send(stream: TcpStream, request: Request<Empty<Bytes>>) -> Option<u16> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.ok()?;
    let response = sender.send_request(request);
    tokio::pin!(connection, response);
    tokio::select! {
        biased;
        response = &mut response => Some(response.ok()?.status().as_u16()),
        // The response may have arrived together with the end of the connection.
        _ = &mut connection => Some(response.await.ok()?.status().as_u16()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    fn check(port: u16, checker: Checker) -> Check {
        let timeout = Duration::from_secs(5);
        Check { id: 1, ip: "127.0.0.1".into(), port, checker, timeout }
    }

    fn http(path: &str, expected_code: u16) -> Checker {
        Checker::Http { path: path.into(), headers: "x-check:1|x-by: trine".into(), expected_code }
    }

    /// Starts a server that sends this response to one connection. Returns its port, and a task
    /// that yields the received request.
    async fn serve(response: &'static str) -> (u16, tokio::task::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let request = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.expect("a connection");
            let mut bytes = vec![0; 1024];
            let len = stream.read(&mut bytes).await.expect("a request");
            stream.write_all(response.as_bytes()).await.expect("an answer");
            String::from_utf8_lossy(&bytes[..len]).into_owned()
        });
        (port, request)
    }

    #[tokio::test]
    async fn tcp_check_passes_while_port_is_open() {
        let port = testkit::reserve_port();
        let listener = TcpListener::bind(("127.0.0.1", port)).await.expect("a port");
        assert!(is_healthy(&check(port, Checker::Tcp)).await);
        drop(listener);
        assert!(!is_healthy(&check(port, Checker::Tcp)).await);
    }

    #[tokio::test]
    async fn http_check_sends_configured_path_and_headers() {
        let (port, request) = serve("HTTP/1.1 204 No Content\r\n\r\n").await;
        assert!(is_healthy(&check(port, http("/up?x=1", 204))).await);
        let request = request.await.expect("the server ran");
        assert!(request.starts_with("GET /up?x=1 HTTP/1.1\r\n"), "{request}");
        assert!(request.contains("x-check: 1") && request.contains("x-by: trine"), "{request}");
    }

    #[tokio::test]
    async fn http_check_adds_the_leading_slash() {
        let (port, request) = serve("HTTP/1.1 200 OK\r\n\r\n").await;
        assert!(is_healthy(&check(port, http("health", 200))).await);
        assert!(request.await.expect("the server ran").starts_with("GET /health HTTP/1.1\r\n"));
    }

    #[test]
    fn http_check_puts_ipv6_address_in_brackets() {
        for ip in ["fd00::1", "[fd00::1]"] {
            let check = Check { ip: ip.into(), ..check(80, Checker::Tcp) };
            let request = request(&check, "", "").expect("a request");
            assert_eq!(request.headers()[header::HOST], "[fd00::1]:80");
        }
    }

    /// The address is one of IPv4, so that the test needs no IPv6.
    #[tokio::test]
    async fn check_reaches_an_address_in_brackets() {
        let (port, _) = serve("HTTP/1.1 200 OK\r\n\r\n").await;
        assert!(
            is_healthy(&Check { ip: "[127.0.0.1]".into(), ..check(port, http("/", 200)) }).await
        );
    }

    #[tokio::test]
    async fn http_check_reaches_no_other_host() {
        let instance = check(80, Checker::Tcp);
        for (path, headers) in [
            ("http://10.6.6.6/", ""),
            ("10.6.6.6:80", ""),
            ("/ HTTP/1.1\r\n\r\nGET /admin", ""),
            ("/", "a:b\r\n\r\nGET /admin HTTP/1.1"),
            ("/", "Content-Length:5"),
            ("/", "a:b|transfer-encoding:chunked"),
        ] {
            assert!(request(&instance, path, headers).is_none(), "{path} {headers}");
        }
        // A redirect is the result of the check, and is not followed.
        let (port, _) = serve("HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\n\r\n").await;
        assert!(is_healthy(&check(port, http("/", 302))).await);
    }

    #[tokio::test]
    async fn http_check_with_other_status_fails() {
        let (port, _) = serve("HTTP/1.1 500 Broken\r\ncontent-length: 0\r\n\r\n").await;
        assert!(!is_healthy(&check(port, http("/", 200))).await);
    }

    #[tokio::test]
    async fn http_check_with_invalid_path_or_reply_fails() {
        let (port, _) = serve("junk\r\n\r\n").await;
        assert!(!is_healthy(&check(port, http("", 200))).await);
        let (port, _asked) = serve("HTTP/1.1 200 OK\r\n\r\n").await;
        assert!(!is_healthy(&check(port, http("no path", 200))).await);
    }

    #[tokio::test]
    async fn http_check_without_reply_times_out() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let timeout = Duration::from_millis(50);
        assert!(!is_healthy(&Check { timeout, ..check(port, http("/", 200)) }).await);
    }
}

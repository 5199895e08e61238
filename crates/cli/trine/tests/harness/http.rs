//! Client for HTTP/1.1.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{Shutdown, SocketAddr, TcpStream},
    time::Duration,
};

/// Longer than the maximum time that a node takes for any reply.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(7);

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    /// In lower case.
    head: String,
    pub body: String,
}

impl Response {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

/// Its methods return `None` if the connection breaks.
pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub fn open(address: SocketAddr) -> Self {
        Self(BufReader::new(super::connect(address)))
    }

    /// Sends a request. Each line of `headers` ends with CR LF.
    pub fn send(&mut self, verb: &str, target: &str, headers: &str, body: &str) -> Option<()> {
        let request = format!(
            "{verb} {target} HTTP/1.1\r\nhost: t\r\n{headers}\
             content-type: application/x-www-form-urlencoded\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        self.0.get_mut().write_all(request.as_bytes()).ok()
    }

    pub fn receive(&mut self) -> Option<Response> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            self.0.read_line(&mut head).ok().filter(|length| *length > 0)?;
        }
        let status = head.split(' ').nth(1)?.parse().ok()?;
        let answer = Response { status, head: head.to_ascii_lowercase(), body: String::new() };
        let mut body = vec![0; answer.header("content-length")?.parse().ok()?];
        self.0.read_exact(&mut body).ok()?;
        Some(Response { body: String::from_utf8(body).ok()?, ..answer })
    }

    pub fn request(
        &mut self,
        verb: &str,
        target: &str,
        headers: &str,
        body: &str,
    ) -> Option<Response> {
        self.send(verb, target, headers, body)?;
        self.receive()
    }

    /// Closes the sending side, and returns all that the server sends until it closes its own.
    #[allow(dead_code, reason = "only the tests in `../smoke` use it")]
    pub fn half_close(mut self) -> Option<String> {
        self.0.get_ref().shutdown(Shutdown::Write).ok()?;
        let mut rest = Vec::new();
        self.0.read_to_end(&mut rest).ok()?;
        Some(String::from_utf8_lossy(&rest).into_owned())
    }

    /// Whether the server closes the connection in order, without further bytes.
    pub fn ends(mut self) -> bool {
        self.0.fill_buf().is_ok_and(<[u8]>::is_empty)
    }
}

/// Sends one request to a node that may be down, paused or cut off. `None` if there was no complete
/// reply in time.
pub fn exchange(to: SocketAddr, verb: &str, target: &str, form: &str) -> Option<Response> {
    let stream = TcpStream::connect_timeout(&to, Duration::from_secs(1)).ok()?;
    stream.set_read_timeout(Some(ANSWER_TIMEOUT)).ok()?;
    let mut connection = Connection(BufReader::new(stream));
    let answer = connection.request(verb, target, "connection: close\r\n", form)?;
    connection.ends().then_some(answer)
}

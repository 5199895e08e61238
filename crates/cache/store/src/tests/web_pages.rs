//! A malicious web page can make a browser send an HTTP request with Redis commands in its body.
//! These commands must not run.

use crate::{Facts, Store};
use base::{Now, Rng};

#[test]
fn commands_in_http_request_are_not_run() {
    let facts = Facts::default();
    let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
    for start in ["POST / HTTP/1.1\r\n", "PUT / HTTP/1.1\r\nHost: a\r\n"] {
        clients.begin_turn(Now::START);
        let page = clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
        clients.receive(page, format!("{start}Accept: */*\r\n\r\nSET a 1\r\n").as_bytes());
        let outputs = std::iter::from_fn(|| clients.take_output().map(|(_, output)| output.len()));
        assert_eq!(outputs.last(), Some(0), "it is closed");
        clients.begin_turn(Now::START);
        let other = clients.connect("127.0.0.1:50001", "127.0.0.1:7010");
        clients.receive(other, b"GET a\r\n");
        assert_eq!(clients.take_output(), Some((other, &b"$-1\r\n"[..])));
    }
}

//! Decides what becomes of an HTTP/1 request whose client has stopped sending.
//!
//! Tools such as `nc` close their side after the request, and still read the response (RFC 9112
//! §9.6). A client that has left looks the same until the server writes to it. So a request goes on
//! for as long as that is useful to the first client, and harmless after the second.

use super::socket::Socket;
use crate::lab;
use api_types::Acquisition;
use http::{Method, request::Parts};
use std::{
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::time::{Sleep, sleep};

/// Time in which a short read has its response.
const BRIEF: Duration = Duration::from_secs(1);
/// Reads that use `POST` because they have a body.
const READS_BY_POST: [&str; 3] = ["/v1/configs/plan", "/v1/config-diff", "/v1/config-promotion"];

/// How long a request goes on after its client has stopped sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Patience {
    /// For event streams, and for the wait for a lock, which must not go to a client that has left.
    None,
    /// For [`BRIEF`], so that long polls and heavy reads end.
    Brief,
    /// For writes, because the client must learn their outcome. The node limits their time.
    UntilResponse,
}

impl Patience {
    pub(super) fn of(head: &Parts, body: &[u8]) -> Self {
        let path = head.uri.path();
        if head.method == Method::PUT && path.starts_with("/v1/locks/") {
            let acquisition = serde_json::from_slice::<Acquisition>(body);
            let may_wait = acquisition.is_ok_and(|it| it.wait_ms.is_some_and(|ms| ms > 0));
            // If the request ends first, the lock plane releases the grant.
            return if may_wait { Self::None } else { Self::Brief };
        }
        let is_brief = head.method.is_safe()
            || head.headers.contains_key("long-pulling-timeout")
            || READS_BY_POST.contains(&path)
            || lab::serves(path);
        if is_brief { Self::Brief } else { Self::UntilResponse }
    }
}

/// Watches a connection while a complete request waits. Hyper does not read in that time.
#[derive(Default)]
pub(super) struct HalfClose {
    brief: Option<Pin<Box<Sleep>>>,
}

impl HalfClose {
    /// Returns `Ready` when the request must end, together with its connection.
    pub(super) fn poll(
        &mut self,
        context: &mut Context<'_>,
        socket: &Socket,
        patience: Patience,
    ) -> Poll<()> {
        let is_lost = ready!(socket.poll_input_end(context)).is_err();
        match patience {
            _ if is_lost => Poll::Ready(()),
            Patience::None => Poll::Ready(()),
            Patience::Brief => {
                self.brief.get_or_insert_with(|| Box::pin(sleep(BRIEF))).as_mut().poll(context)
            }
            Patience::UntilResponse => Poll::Pending,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::Request;

    #[test]
    fn only_writes_go_on_until_their_response() {
        for (method, path, body, expected) in [
            ("PUT", "/v1/configs/app", "", Patience::UntilResponse),
            ("POST", "/nacos/v1/cs/configs", "", Patience::UntilResponse),
            ("DELETE", "/v1/locks/job", "", Patience::UntilResponse),
            ("GET", "/v1/config-search", "", Patience::Brief),
            ("POST", "/v1/config-diff", "", Patience::Brief),
            ("PUT", "/v1/locks/job", r#"{"owner": "a"}"#, Patience::Brief),
            ("PUT", "/v1/locks/job", r#"{"owner": "a", "wait_ms": 1}"#, Patience::None),
        ] {
            let request = Request::builder().method(method).uri(path).body(());
            let (head, ()) = request.expect("a request").into_parts();
            assert_eq!(Patience::of(&head, body.as_bytes()), expected, "{method} {path} {body}");
        }
    }
}

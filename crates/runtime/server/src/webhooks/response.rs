//! Decides from a response whether the receiver has accepted an event.
//!
//! A 2xx status is not enough. DingTalk, WeCom and Feishu also return 200 when they reject a
//! message, and put the error into the body.

use bytes::Bytes;
use http::{HeaderMap, header, response::Parts};
use http_body::Body;
use http_body_util::BodyExt;
use serde_json::Value;
use settings::webhooks::body::shortened;
use std::time::{Duration, UNIX_EPOCH};
use tokio::time::{Instant, timeout_at};
use url::Url;

/// Reading stops at this size. The errors of chat tools are far shorter.
const BODY_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of the receiver's own explanation in logs and warnings.
const MESSAGE_BYTES_MAX: usize = 200;
/// Start of the path of a bot of Feishu or Lark.
const FEISHU_PATH: &str = "/open-apis/bot/";

/// Fails with the reason unless the event was accepted. Redirects count as failures, so events go
/// only to the configured address.
pub(super) async fn check(
    url: &Url,
    head: &Parts,
    body: impl Body<Data = Bytes> + Unpin,
    deadline: Instant,
) -> Result<(), String> {
    if !head.status.is_success() {
        return Err(format!("the receiver returned {}", head.status));
    }
    let mut received = Vec::new();
    let is_intact = matches!(timeout_at(deadline, read(body, &mut received)).await, Ok(Ok(())));
    match serde_json::from_slice(&received) {
        Ok(json) => check_error_code(url, &json),
        // The missing part may contain an error.
        Err(_) if !is_intact && is_json(&head.headers) => {
            Err("the receiver's response is incomplete".to_owned())
        }
        Err(_) => Ok(()),
    }
}

/// Keeps what has arrived even if it fails, because some servers end a complete body by dropping
/// their TLS connection.
async fn read<B>(mut body: B, received: &mut Vec<u8>) -> Result<(), B::Error>
where
    B: Body<Data = Bytes> + Unpin,
{
    while received.len() < BODY_BYTES_MAX
        && let Some(frame) = body.frame().await
    {
        received.extend_from_slice(&frame?.into_data().unwrap_or_default());
    }
    Ok(())
}

fn is_json(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE);
    kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/json"))
}

fn check_error_code(url: &Url, json: &Value) -> Result<(), String> {
    // `code` counts only for Feishu, because many other services report success as `"code": 200`.
    let (code_key, message_key) =
        if url.path().starts_with(FEISHU_PATH) { ("code", "msg") } else { ("errcode", "errmsg") };
    let code = &json[code_key];
    match code.as_i64().or_else(|| code.as_str()?.parse().ok()) {
        None | Some(0) => Ok(()),
        Some(code) => {
            let message = json[message_key].as_str().unwrap_or_default();
            let message = shortened(message.to_owned(), MESSAGE_BYTES_MAX);
            Err(format!("the receiver returned {code_key} {code}: {message:?}"))
        }
    }
}

/// The pause that `Retry-After` requests, in seconds or as a date (RFC 9110 §10.2.3). Zero if the
/// header is missing or invalid.
pub(super) fn retry_after(headers: &HeaderMap, unix_ms: u64) -> Duration {
    let value = headers.get(header::RETRY_AFTER).and_then(|value| value.to_str().ok());
    let value = value.unwrap_or_default();
    if let Ok(seconds) = value.parse() {
        return Duration::from_secs(seconds);
    }
    let now = UNIX_EPOCH + Duration::from_millis(unix_ms);
    let date = httpdate::parse_http_date(value).ok();
    date.and_then(|date| date.duration_since(now).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::Response;
    use http_body::Frame;
    use http_body_util::Full;
    use std::{
        convert::Infallible,
        pin::Pin,
        task::{Context, Poll},
    };

    /// A body that never ends after its first bytes.
    struct Stalled(Option<Bytes>);

    impl Body for Stalled {
        type Data = Bytes;
        type Error = Infallible;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
            self.0.take().map_or(Poll::Pending, |bytes| Poll::Ready(Some(Ok(Frame::data(bytes)))))
        }
    }

    /// The reason why a response with status 200 is a failure.
    async fn reason(
        path: &str,
        kind: &str,
        body: impl Body<Data = Bytes> + Unpin,
    ) -> Option<String> {
        let url = Url::parse(&format!("http://chat{path}")).expect("a URL");
        let response = Response::builder().header(header::CONTENT_TYPE, kind).body(());
        let (head, ()) = response.expect("a response").into_parts();
        check(&url, &head, body, Instant::now() + Duration::from_secs(15)).await.err()
    }

    #[tokio::test]
    async fn error_code_in_the_body_is_a_failure() {
        let feishu = "/open-apis/bot/v2/hook/T0KEN";
        for (path, body, expected) in [
            ("/", r#"{"errcode":45009,"errmsg":"太快"}"#, r#"errcode 45009: "太快""#),
            ("/", r#"{"errcode":"-1"}"#, r#"errcode -1: """#),
            ("/", r#"{"errcode":1,"errmsg":"\u001b[2J\n"}"#, r#"errcode 1: "\u{1b}[2J\n""#),
            (feishu, r#"{"code":19024,"msg":"no keyword"}"#, r#"code 19024: "no keyword""#),
        ] {
            let found = reason(path, "text/plain", Full::from(body)).await;
            assert_eq!(found, Some(format!("the receiver returned {expected}")));
        }
        for (path, body) in [
            ("/", r#"{"errcode":0,"errmsg":"ok"}"#),
            ("/", r#"{"code":200,"msg":"success"}"#),
            ("/", "[1]"),
            ("/", "ok"),
            ("/", ""),
            (feishu, r#"{"code":0,"msg":"success"}"#),
        ] {
            assert_eq!(reason(path, "application/json", Full::from(body)).await, None, "{body}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn unfinished_body_fails_only_if_it_may_hide_an_error() {
        for (kind, start, is_failure) in [
            ("application/json; charset=UTF-8", r#"{"errc"#.to_owned(), true),
            ("application/json", r#"{"errcode":0}"#.to_owned(), false),
            ("application/json", "[".repeat(BODY_BYTES_MAX), false),
            ("text/plain", "working".to_owned(), false),
        ] {
            let found = reason("/", kind, Stalled(Some(start.into()))).await;
            assert_eq!(found.is_some(), is_failure, "{kind}: {found:?}");
        }
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        for (value, seconds) in [
            ("120", 120),
            ("Thu, 01 Jan 1970 00:01:40 GMT", 40),
            ("Thu, 01 Jan 1970 00:00:10 GMT", 0),
            ("-5", 0),
            ("soon", 0),
        ] {
            let headers = HeaderMap::from_iter([(header::RETRY_AFTER, value.parse().unwrap())]);
            assert_eq!(retry_after(&headers, 60_000), Duration::from_secs(seconds), "{value}");
        }
    }
}

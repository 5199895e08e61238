//! The request of an HTTP health check. The API and the sender of the checks use the same parser,
//! so that every accepted check can be sent.

use http::{HeaderMap, HeaderName, HeaderValue, Request, header, uri::PathAndQuery};

/// Builds the request for the `path` and `headers` of a [`naming::Checker::Http`]. As in Nacos, the
/// path needs no leading `/`.
///
/// Everyone who can register a service can configure its check, so the input is restricted. If the
/// instance were a proxy, a full URL would make it contact another host.
///
/// # Errors
/// The reason why the request cannot be sent.
pub fn http_check_request(path: &str, headers: &str) -> Result<Request<()>, &'static str> {
    let mut request = Request::new(());
    *request.uri_mut() = parse_path(path)?.into();
    *request.headers_mut() = parse_headers(headers)?;
    Ok(request)
}

fn parse_path(path: &str) -> Result<PathAndQuery, &'static str> {
    if path.split(['/', '?']).next().is_some_and(|first| first.contains(':')) {
        return Err("its path names a scheme or host; give only a path, such as /health");
    }
    let absolute = format!("/{}", path.strip_prefix('/').unwrap_or(path));
    absolute.parse().map_err(|_| "its path has a character that must be percent-encoded")
}

fn parse_headers(text: &str) -> Result<HeaderMap, &'static str> {
    const MALFORMED: &str = "its headers must have the form name:value|name:value";
    let mut headers = HeaderMap::new();
    for pair in text.split('|').filter(|pair| !pair.trim().is_empty()) {
        let (name, value) = pair.split_once(':').ok_or(MALFORMED)?;
        let name: HeaderName = name.trim().parse().map_err(|_| MALFORMED)?;
        if [header::CONTENT_LENGTH, header::TRANSFER_ENCODING].contains(&name) {
            return Err("a check has no body; remove Content-Length and Transfer-Encoding");
        }
        let value = HeaderValue::from_str(value.trim()).map_err(|_| MALFORMED)?;
        headers.try_insert(name, value).map_err(|_| "it has too many headers")?;
    }
    Ok(headers)
}

//! Web console: static files, embedded in the program. Their source is in `web`.
//!
//! The files contain no data. The console reads and writes through `/v1` like any other client,
//! with the token of its user, so the rules for web pages (`http::origins`) apply to it, too.

use crate::http::response_body::ResponseBody;
use bytes::Bytes;
use data_encoding::HEXLOWER;
use flate2::{Compression, write::GzEncoder};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use sha2::{Digest, Sha256};
use std::{io::Write, sync::OnceLock};

/// Paths at which a Nacos server has its console. Trine serves a page there, because start scripts
/// written for Nacos wait until such a path returns status 200.
const NACOS_CONSOLE: [&str; 2] = ["/nacos/", "/nacos/index.html"];
const NACOS_PAGE: &str = "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Trine</title>\
    <meta http-equiv=\"refresh\" content=\"0; url=../\"><a href=\"../\">Trine</a></html>\n";

/// Content security policy: the console loads files only from this server, and no other page can
/// embed the console.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    img-src 'self' data:; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

struct File {
    path: &'static str,
    content: &'static [u8],
    /// Compressed content, computed for the first request that accepts gzip.
    gzip: OnceLock<Bytes>,
    tag: OnceLock<HeaderValue>,
}

include!(concat!(env!("OUT_DIR"), "/web_console_files.rs"));

impl File {
    const fn new(path: &'static str, content: &'static [u8]) -> Self {
        Self { path, content, gzip: OnceLock::new(), tag: OnceLock::new() }
    }

    fn compressed(&self) -> Bytes {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            let written = encoder.write_all(self.content).and_then(|()| encoder.finish());
            Bytes::from(written.expect("a vector accepts all bytes"))
        };
        self.gzip.get_or_init(compress).clone()
    }

    fn content_type(&self) -> &'static str {
        match self.path.rsplit_once('.') {
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "md")) => "text/plain; charset=utf-8",
            _ => "text/html; charset=utf-8",
        }
    }

    fn tag(&self) -> HeaderValue {
        self.tag.get_or_init(|| entity_tag(self.content)).clone()
    }
}

/// ETag of a file: a hash of its content.
pub(crate) fn entity_tag(content: &[u8]) -> HeaderValue {
    let hex = HEXLOWER.encode(&Sha256::digest(content)[..8]);
    HeaderValue::try_from(format!("W/\"{hex}\"")).expect("hexadecimal digits")
}

/// Whether this module serves the path.
pub(crate) fn serves(path: &str) -> bool {
    path == "/" || path == "/nacos" || NACOS_CONSOLE.contains(&path) || path.starts_with("/assets/")
}

pub(crate) fn serve<B>(request: &Request<B>) -> Response<ResponseBody> {
    let path = request.uri().path();
    let mut response = if ![Method::GET, Method::HEAD].contains(request.method()) {
        let mut response = respond(StatusCode::METHOD_NOT_ALLOWED, Bytes::new());
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        response
    } else if path == "/nacos" {
        let mut response = respond(StatusCode::FOUND, Bytes::new());
        response.headers_mut().insert(header::LOCATION, HeaderValue::from_static("/nacos/"));
        response
    } else if NACOS_CONSOLE.contains(&path) {
        let mut response = respond(StatusCode::OK, Bytes::from_static(NACOS_PAGE.as_bytes()));
        let content_type = HeaderValue::from_static("text/html; charset=utf-8");
        response.headers_mut().insert(header::CONTENT_TYPE, content_type);
        response
    } else {
        match FILES.iter().find(|file| file.path == path) {
            Some(file) => serve_file(file, request.headers()),
            None => respond(StatusCode::NOT_FOUND, Bytes::new()),
        }
    };
    for (name, value) in [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn serve_file(file: &File, request: &HeaderMap) -> Response<ResponseBody> {
    let tag = file.tag();
    let is_known = request.get(header::IF_NONE_MATCH).is_some_and(|known| *known == tag);
    let gzip = accepts_gzip(request);
    let mut response = if is_known {
        respond(StatusCode::NOT_MODIFIED, Bytes::new())
    } else if gzip {
        respond(StatusCode::OK, file.compressed())
    } else {
        respond(StatusCode::OK, Bytes::from_static(file.content))
    };
    let headers = response.headers_mut();
    if gzip && !is_known {
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    // Scripts and style sheets can be cached forever, because their names contain a hash of their
    // content.
    let is_hashed = file.path.ends_with(".js") || file.path.ends_with(".css");
    let caching = if is_hashed { "public, max-age=31536000, immutable" } else { "no-cache" };
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(caching));
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(file.content_type()));
    headers.insert(header::ETAG, tag);
    headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    response
}

fn accepts_gzip(request: &HeaderMap) -> bool {
    let encodings = request.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
    encodings.unwrap_or_default().split(',').any(|encoding| {
        let encoding = encoding.replace(' ', "");
        encoding.split(';').next() == Some("gzip") && !encoding.ends_with(";q=0")
    })
}

pub(crate) fn respond(status: StatusCode, body: Bytes) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::Full(Some(body)));
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    fn get(path: &str, headers: &[(&str, &str)]) -> (StatusCode, HeaderMap, Bytes) {
        let mut request = Request::get(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (head, body) = serve(&request.body(()).expect("a request")).into_parts();
        let ResponseBody::Full(Some(body)) = body else { panic!("no body") };
        (head.status, head.headers, body)
    }

    #[test]
    fn index_has_policy_and_is_revalidated() {
        let (status, headers, body) = get("/", &[]);
        assert_eq!(
            (status, &headers["cache-control"]),
            (StatusCode::OK, &"no-cache".parse().unwrap())
        );
        assert!(
            headers["content-security-policy"].to_str().unwrap().contains("default-src 'none'")
        );
        assert!(body.starts_with(b"<!doctype html>"));
        let tag = headers["etag"].to_str().expect("text");
        let (status, headers, body) =
            get("/", &[("if-none-match", tag), ("accept-encoding", "gzip")]);
        assert_eq!((status, body.len()), (StatusCode::NOT_MODIFIED, 0));
        assert!(!headers.contains_key("content-encoding"));
    }

    #[test]
    fn assets_of_index_are_immutable_and_compressed() {
        let (_, _, index) = get("/", &[]);
        let index = String::from_utf8(index.to_vec()).expect("text");
        let assets: Vec<_> = index.split('"').filter(|text| text.contains("assets/")).collect();
        assert!(assets.len() >= 2, "a script and a style sheet: {assets:?}");
        for asset in assets {
            let path = asset.trim_start_matches('.');
            let (status, headers, plain) = get(path, &[("accept-encoding", "gzip;q=0, br")]);
            assert_eq!(status, StatusCode::OK, "{path}");
            assert!(headers["cache-control"].to_str().unwrap().contains("immutable"));
            let (_, headers, packed) = get(path, &[("accept-encoding", "br, gzip")]);
            assert_eq!(headers["content-encoding"], "gzip");
            let mut unpacked = Vec::new();
            flate2::read::GzDecoder::new(&*packed).read_to_end(&mut unpacked).expect("gzip");
            assert!(unpacked == plain && packed.len() < plain.len());
        }
        assert_eq!(get("/assets/gone.js", &[]).0, StatusCode::NOT_FOUND);
    }

    #[test]
    fn nacos_console_forwards_to_this_one() {
        let (status, headers, _) = get("/nacos", &[]);
        assert_eq!((status, headers["location"].as_bytes()), (StatusCode::FOUND, &b"/nacos/"[..]));
        for path in NACOS_CONSOLE {
            let (status, _, body) = get(path, &[]);
            assert_eq!(status, StatusCode::OK);
            assert!(String::from_utf8_lossy(&body).contains("url=../"));
        }
        assert!(!serves("/nacos/v1/cs/configs") && !serves("/v1") && !serves("/assets"));
    }

    #[test]
    fn write_is_refused() {
        let request = Request::post("/").body(()).expect("a request");
        let response = serve(&request);
        assert_eq!(response.status(), StatusCode::METHOD_NOT_ALLOWED);
        assert_eq!(response.headers()["allow"], "GET, HEAD");
    }
}

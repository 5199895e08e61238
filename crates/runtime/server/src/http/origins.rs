//! Protection against cross-site requests from web pages of other origins.
//!
//! Any web page can make its visitor's browser send requests, even to addresses that only this
//! visitor can reach. The browser names the origin of the page in the `Origin` header, at least for
//! unsafe methods such as `POST`. SDKs and curl do not send this header, so the rules do not affect
//! them. Forwarding headers are ignored, because a page can set them.
//!
//! Some calls change state or open a snapshot although they are `GET` requests. A page can send
//! them without `Origin`, for example as the address of an image. Browsers then send
//! `Sec-Fetch-Site`, but only over HTTPS and to loopback addresses.

use super::{plain::text_response, response_body::ResponseBody};
use http::{HeaderMap, HeaderValue, Method, Response, StatusCode, header, request};
use settings::Origin;

/// Time for which a browser may cache the response to a preflight, in seconds.
const PREFLIGHT_AGE: HeaderValue = HeaderValue::from_static("600");

/// Decides which web pages may send requests to this server, and answers CORS preflights.
pub(crate) struct OriginPolicy {
    pub(crate) allowed: Vec<Origin>,
    /// Whether clients need a login.
    pub(crate) login: bool,
}

impl OriginPolicy {
    /// Answers preflights, and rejects writes of pages that are not allowed. Returns `None` for all
    /// other requests.
    pub(crate) fn intercept(&self, head: &request::Parts) -> Option<Response<ResponseBody>> {
        let origin = head.headers.get(header::ORIGIN);
        let preflight = head.headers.get(header::ACCESS_CONTROL_REQUEST_METHOD);
        let preflight = preflight.filter(|_| head.method == Method::OPTIONS && origin.is_some());
        let writes = !head.method.is_safe()
            || nacos::has_side_effects(&head.method, head.uri.path())
            || api::has_side_effects(&head.method, head.uri.path());
        if preflight.is_none() && !writes {
            return None;
        }
        let checked = match origin {
            Some(origin) => self.check_write(origin, head),
            None => self.check_without_origin(head),
        };
        if let Err(problem) = checked {
            return Some(text_response(StatusCode::FORBIDDEN, problem));
        }
        preflight.map(|method| allow_preflight(method, &head.headers))
    }

    /// Adds the headers that let an allowed page read the response.
    pub(crate) fn add_cors_headers(&self, origin: Option<&HeaderValue>, headers: &mut HeaderMap) {
        if self.allowed.is_empty() {
            return;
        }
        headers.append(header::VARY, HeaderValue::from_static("origin"));
        let Some(origin) = origin.filter(|origin| self.is_allowed(parse(origin).as_ref())) else {
            return;
        };
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    }

    fn is_allowed(&self, origin: Option<&Origin>) -> bool {
        origin.is_some_and(|origin| self.allowed.contains(origin))
    }

    /// Checks a write without `Origin`. The sender is an SDK, curl, or a browser that does not name
    /// the page.
    fn check_without_origin(&self, head: &request::Parts) -> Result<(), String> {
        let value = |name: &str| head.headers.get(name).map(HeaderValue::as_bytes);
        match value("sec-fetch-site") {
            Some(b"same-origin" | b"none") => Ok(()),
            Some(_) => Err("web pages of other addresses may not use this server: nothing was done; to \
                            allow them, add their address to allowed_origins and send the request by CORS"
                .to_owned()),
            // This is a `GET` with side effects from a browser. Any web page could have caused it,
            // for example as the address of an image, so it is refused if no login is required. If
            // a login is required, the login check stops a foreign page, which has no access token.
            None if !self.login && head.method.is_safe() && is_browser(&head.headers) => {
                Err("this call changes something, and a browser does not say which page sends it: nothing was \
                     done; use curl, or open the page as localhost"
                    .to_owned())
            }
            None => Ok(()),
        }
    }

    fn check_write(&self, origin: &HeaderValue, head: &request::Parts) -> Result<(), String> {
        let page = parse(origin);
        if self.is_allowed(page.as_ref()) {
            return Ok(());
        }
        let own = page.filter(|page| own_origin(page.scheme(), head).as_ref() == Some(page));
        match own {
            // With DNS rebinding, a foreign page can have the same host name as this server. Such a
            // page has no access token, so it is only a danger to servers that require no login.
            Some(page) if !self.login && !page.is_literal() => Err(format!(
                "{page} may belong to somebody else while no login is needed: nothing was done; open the page by an \
                 IP address, or add {page} to allowed_origins"
            )),
            Some(_) => Ok(()),
            None => Err(format!(
                "web pages of {} may not use this server: nothing was done; to allow them, add their address to \
                 allowed_origins",
                origin.to_str().unwrap_or("an unreadable origin")
            )),
        }
    }
}

/// Whether a browser sent the request. The `User-Agent` of all browsers begins with `Mozilla/`.
/// After DNS rebinding, a page can change its `User-Agent` without a preflight, but it cannot
/// remove `Accept-Language`.
fn is_browser(headers: &HeaderMap) -> bool {
    let agent = headers.get(header::USER_AGENT);
    headers.contains_key(header::ACCEPT_LANGUAGE)
        || agent.is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"))
}

/// Parses the `Origin` header. Returns `None` for the value `null`, which browsers send for local
/// files, sandboxed frames and some other pages.
fn parse(origin: &HeaderValue) -> Option<Origin> {
    origin.to_str().ok()?.parse().ok()
}

/// Origin under which the client reached this server. `scheme` is taken from the page's origin,
/// because a proxy may receive HTTPS and forward HTTP.
fn own_origin(scheme: &str, head: &request::Parts) -> Option<Origin> {
    let host = || head.headers.get(header::HOST)?.to_str().ok()?.parse().ok();
    let authority = head.uri.authority().cloned().or_else(host)?;
    Some(Origin::new(scheme, &authority))
}

/// Response to a preflight that allows the announced method and headers.
fn allow_preflight(method: &HeaderValue, request_headers: &HeaderMap) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::Full(None));
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();
    headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, method.clone());
    if let Some(names) = request_headers.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_AGE);
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::Request;

    fn policy(allowed: &[&str], login: bool) -> OriginPolicy {
        let allowed = allowed.iter().map(|text| text.parse().expect("an origin")).collect();
        OriginPolicy { allowed, login }
    }

    fn may_write(policy: &OriginPolicy, target: &str, host: &str, origin: &str) -> bool {
        let request = Request::post(target).header("host", host).header("origin", origin);
        policy.intercept(&request.body(()).expect("a request").into_parts().0).is_none()
    }

    #[test]
    fn own_page_writes_through_proxies_that_keep_the_host() {
        let policy = policy(&[], true);
        for (host, origin, passes) in [
            ("127.0.0.1:8848", "http://127.0.0.1:8848", true),
            ("console.example", "https://console.example", true),
            ("console.example:443", "https://console.example", true),
            ("10.0.0.1:8848", "https://console.example", false),
            ("127.0.0.1:8848", "http://127.0.0.1:3000", false),
            ("127.0.0.1:8848", "http://localhost:8848", false),
            ("127.0.0.1:8848", "null", false),
            ("", "http://a", false),
        ] {
            assert_eq!(
                may_write(&policy, "/v1/configs/a", host, origin),
                passes,
                "{host} {origin}"
            );
        }
        // Over HTTP/2, the request target contains the host.
        assert!(may_write(&policy, "http://a:1/v1/configs/a", "b", "http://a:1"));
        assert!(!may_write(&policy, "http://a:1/v1/configs/a", "b", "http://b"));
    }

    /// Browsers fetch images and links without `Origin`.
    #[test]
    fn get_with_side_effect_from_unknown_page_is_refused() {
        const FIREFOX: &str =
            "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
        let acting = "/nacos/v2/core/loader/reloadCurrent?count=1&redirectAddress=6.6.6.6:8848";
        for (target, site, agent, login, passes) in [
            (acting, "cross-site", FIREFOX, false, false),
            (acting, "cross-site", FIREFOX, true, false),
            (acting, "same-site", FIREFOX, false, false),
            (acting, "same-origin", FIREFOX, false, true),
            (acting, "none", FIREFOX, false, true),
            // Over plain HTTP, browsers send `Sec-Fetch-Site` only to loopback addresses.
            (acting, "", FIREFOX, false, false),
            (acting, "", FIREFOX, true, true),
            (acting, "", "curl/8.5.0", false, true),
            (acting, "", "", false, true),
            ("/nacos/v2/core/loader/current", "cross-site", FIREFOX, false, true),
        ] {
            let mut request = Request::get(target).header("host", "10.0.0.1:8848");
            for (name, value) in [("sec-fetch-site", site), ("user-agent", agent)] {
                if !value.is_empty() {
                    request = request.header(name, value);
                }
            }
            let head = request.body(()).expect("a request").into_parts().0;
            let response = policy(&[], login).intercept(&head);
            assert_eq!(response.is_none(), passes, "{target} {site} {agent} {login}");
        }
        // After DNS rebinding, a page can choose its user agent.
        let request = Request::get(acting).header("host", "evil.example:8848");
        let request = request.header("user-agent", "curl/8.5.0").header("accept-language", "en");
        let head = request.body(()).expect("a request").into_parts().0;
        assert!(policy(&[], false).intercept(&head).is_some());
        assert!(policy(&[], true).intercept(&head).is_none());
    }

    #[test]
    fn foreign_page_opens_no_snapshot() {
        for target in ["/v1/cache/stores/1/export?snapshot=7", "/v1/backup"] {
            for method in [Method::GET, Method::HEAD] {
                for (name, value, passes) in [
                    ("sec-fetch-site", "cross-site", false),
                    ("origin", "http://evil.example", false),
                    ("user-agent", "Mozilla/5.0", false),
                    ("sec-fetch-site", "same-origin", true),
                    ("user-agent", "trine/0.1.0", true),
                ] {
                    let request =
                        Request::builder().method(&method).uri(target).header(name, value);
                    let head = request.body(()).expect("a request").into_parts().0;
                    let response = policy(&[], false).intercept(&head);
                    assert_eq!(response.is_none(), passes, "{method} {target} {value}");
                }
            }
        }
    }

    #[test]
    fn own_page_by_name_needs_a_login_or_a_setting() {
        for (host, allowed, login, passes) in [
            ("evil.example:8848", &[][..], false, false),
            ("evil.example:8848", &[], true, true),
            ("trine.example:8848", &["http://trine.example:8848"], false, true),
            ("evil.example:8848", &["http://trine.example:8848"], false, false),
            ("127.0.0.1.evil.example:8848", &[], false, false),
            ("localhost:8848", &[], false, true),
            ("10.0.0.1:8848", &[], false, true),
            ("[fd00::1]:8848", &[], false, true),
        ] {
            let policy = policy(allowed, login);
            let origin = format!("http://{host}");
            assert_eq!(may_write(&policy, "/v1/configs/a", host, &origin), passes, "{host}");
        }
    }
}

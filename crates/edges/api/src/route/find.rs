//! Finds the route of a request.

use super::{ROUTES, Route};
use crate::problem::Problem;
use data_encoding::HEXLOWER_PERMISSIVE;
use http::Method;

/// Finds the route of a request, and the path segments at its `{}`. HEAD is accepted wherever GET
/// is, because load balancers probe with it.
pub(crate) fn find(method: &Method, path: &str) -> Result<(&'static Route, Vec<String>), Problem> {
    let method = if method == Method::HEAD { &Method::GET } else { method };
    let mut allowed = Vec::new();
    for route in ROUTES {
        let Some(segments) = match_path(route.path, path) else { continue };
        if route.method == *method {
            let decoded: Option<Vec<String>> = segments.into_iter().map(decode).collect();
            return decoded.map(|segments| (route, segments)).ok_or_else(|| {
                let what = format!("the path `{path}` is not percent-encoded UTF-8");
                Problem::invalid(what, "a segment cannot be decoded", "encode each segment")
            });
        }
        allowed.push(route.method.as_str());
    }
    if allowed.is_empty() {
        return Err(Problem::not_found(
            format!("there is no route `{path}`"),
            "check the path, or use the commands of `trine`",
        ));
    }
    let allowed = allowed.join(", ");
    let mut problem = Problem::new(
        405,
        "method",
        format!("`{path}` does not support {method}"),
        format!("it supports {allowed}"),
        "use one of these methods",
    );
    problem.allow = Some(allowed.into());
    Err(problem)
}

pub(super) fn match_path<'a>(pattern: &str, path: &'a str) -> Option<Vec<&'a str>> {
    let mut found = Vec::new();
    let mut segments = path.split('/');
    for expected in pattern.split('/') {
        let segment = segments.next()?;
        if expected == "{}" {
            found.push(segment);
        } else if expected != segment {
            return None;
        }
    }
    segments.next().is_none().then_some(found)
}

/// Decodes the percent-encoding of a path segment. Unlike in a query, `+` is a plus sign.
fn decode(segment: &str) -> Option<String> {
    let mut bytes = Vec::with_capacity(segment.len());
    let mut rest = segment.as_bytes();
    while let Some((&first, tail)) = rest.split_first() {
        rest = tail;
        if first == b'%' {
            bytes.extend(HEXLOWER_PERMISSIVE.decode(tail.get(..2)?).ok()?);
            rest = &tail[2..];
        } else {
            bytes.push(first);
        }
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::route::TokenRule;

    #[test]
    fn path_finds_route_or_reports_allowed_methods() {
        let (_, segments) =
            find(&Method::GET, "/v1/services/a%2Fb+c/instances/[::1]:80").expect("a route");
        assert_eq!(segments, ["a/b+c", "[::1]:80"]);
        assert!(find(&Method::HEAD, "/readyz").is_ok(), "load balancers probe with it");
        assert_eq!(find(&Method::HEAD, "/v1/login").expect_err("POST only").status, 405);
        let problem = find(&Method::POST, "/v1/configs/x").expect_err("no POST");
        assert_eq!((problem.status, problem.allow.as_deref()), (405, Some("GET, PUT, DELETE")));
        for path in ["/v1/", "/v1/configs/x/y", "/v1/configs/", "/livez/"] {
            let found = find(&Method::GET, path).map(|(route, _)| route.path);
            // An empty segment counts as a name. Routes validate names themselves.
            if path == "/v1/configs/" {
                assert_eq!(found.ok(), Some("/v1/configs/{}"));
            } else {
                assert_eq!(found.expect_err(path).status, 404);
            }
        }
        assert_eq!(find(&Method::GET, "/v1/configs/%f").expect_err("cut short").status, 400);
        assert_eq!(find(&Method::GET, "/v1/configs/%+1").expect_err("no hex").status, 400);
        assert_eq!(find(&Method::GET, "/v1/configs/%ff").expect_err("no UTF-8").status, 400);
    }

    #[test]
    fn only_listed_routes_need_no_token() {
        let open = ROUTES.iter().filter(|route| route.token != TokenRule::Required);
        let open: Vec<_> = open.map(|route| route.path).collect();
        assert_eq!(
            open,
            [
                "/livez",
                "/readyz",
                "/v1/login",
                "/v1/login/oidc",
                "/v1/login/oidc/code",
                "/v1/login/oidc/device",
                "/v1/login/oidc/device/token",
                "/v1/me",
                "/v1",
                "/v1/openapi.json"
            ]
        );
        assert!(ROUTES.iter().all(|route| crate::serves(route.path)));
    }
}

//! The official console of Nacos, version 2 or 3, served from a directory that the operator
//! provides.
//!
//! All files are read at the start. A request only looks up its path in a map, so a crafted path
//! cannot reach the file system. Only files with web extensions, such as `.html` and `.js`, are
//! read. So a private key in the directory is not published, and no file can shadow an API path.

use super::web_console;
use crate::http::response_body::ResponseBody;
use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, StatusCode, Uri, header};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

/// Maximum number of files and directories. The console of Nacos 3.1 has about 200.
const ENTRIES_MAX: usize = 10_000;
/// Maximum size of all files, which stay in memory. The console of Nacos 3.1 has 12 MiB.
const BYTES_MAX: usize = 128 << 20;

/// Prefix of all Nacos paths. Requests to the separate console port omit it.
const CONTEXT_PATH: &str = "/nacos";
/// Path prefixes of the APIs that the console port serves.
const CONSOLE_APIS: [&str; 2] = ["/v3/console/", "/v3/auth/"];
/// Directories that can contain the start page. From Nacos 3.2 on there are two consoles, and the
/// newer is the default.
const START_DIRECTORIES: [&str; 3] = ["next/", "legacy/", ""];

const CONTENT_TYPES: [(&str, &str); 15] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("mjs", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("json", "application/json"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("jpg", "image/jpeg"),
    ("gif", "image/gif"),
    ("webp", "image/webp"),
    ("ico", "image/x-icon"),
    ("woff", "font/woff"),
    ("woff2", "font/woff2"),
    ("ttf", "font/ttf"),
    ("eot", "application/vnd.ms-fontobject"),
];

/// Reason why the directory cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum NacosConsoleError {
    /// A file or directory is unreadable, too large, or a symbolic link.
    #[error("{}: {source}", path.display())]
    File {
        /// Path of the file or directory.
        path: PathBuf,
        /// Error of the operating system, or the kind of the file.
        source: io::Error,
    },
    /// The directory exceeds a limit.
    #[error(
        "it has more than {ENTRIES_MAX} files or {} MiB: name a directory with only the console",
        BYTES_MAX >> 20
    )]
    TooLarge,
    /// The directory contains no console.
    #[error("it has no index.html: name the directory `static` of the console's jar")]
    NoStartPage,
}

struct File {
    content: Bytes,
    content_type: &'static str,
    tag: HeaderValue,
}

pub(crate) struct NacosConsole {
    /// Files by their path below the directory.
    files: BTreeMap<String, File>,
    /// Directory with the start page: one of `START_DIRECTORIES`.
    start: &'static str,
}

impl NacosConsole {
    pub(crate) fn load(directory: &Path) -> Result<Self, NacosConsoleError> {
        let (mut files, mut entries, mut bytes) = (BTreeMap::new(), 0, 0);
        let mut pending = vec![String::new()];
        while let Some(parent) = pending.pop() {
            let parent_path = directory.join(&parent);
            for entry in fs::read_dir(&parent_path).map_err(error_at(&parent_path))? {
                let entry = entry.map_err(error_at(&parent_path))?;
                let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
                entries += 1;
                if name.starts_with('.') {
                    // Hidden files and directories, such as `.git`, are not part of a console.
                } else if entry.file_type().map_err(error_at(&path))?.is_dir() {
                    // `file_type` does not follow symbolic links, so links to directories are not
                    // entered.
                    pending.push(format!("{parent}{name}/"));
                } else if let Some(content_type) = content_type(&name) {
                    let content = files::read_unlinked(&path).map_err(error_at(&path))?;
                    bytes += content.len();
                    let (tag, content) = (web_console::entity_tag(&content), content.into());
                    files.insert(format!("{parent}{name}"), File { content, content_type, tag });
                }
                if entries > ENTRIES_MAX || bytes > BYTES_MAX {
                    return Err(NacosConsoleError::TooLarge);
                }
            }
        }
        let has_start_page = |start: &&str| files.contains_key(&format!("{start}index.html"));
        let start = START_DIRECTORIES.into_iter().find(has_start_page);
        Ok(Self { files, start: start.ok_or(NacosConsoleError::NoStartPage)? })
    }

    /// Answers a request for a file of the console. Returns `None` for all other requests.
    pub(crate) fn serve<B>(&self, request: &Request<B>) -> Option<Response<ResponseBody>> {
        let name = request.uri().path().strip_prefix(CONTEXT_PATH)?.strip_prefix('/')?;
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return None;
        }
        // The redirects are relative, because URLs on the console port lack the context path.
        let file = match name {
            "" if !self.start.is_empty() => return Some(redirect(self.start)),
            "next" => return Some(redirect("next/")),
            "legacy" => return Some(redirect("legacy/")),
            "" | "next/" | "legacy/" => self.files.get(&format!("{name}index.html"))?,
            _ => self.files.get(name)?,
        };
        let mut response = if request.headers().get(header::IF_NONE_MATCH) == Some(&file.tag) {
            web_console::respond(StatusCode::NOT_MODIFIED, Bytes::new())
        } else {
            web_console::respond(StatusCode::OK, file.content.clone())
        };
        response.headers_mut().insert(header::ETAG, file.tag.clone());
        for (name, value) in [
            (header::CONTENT_TYPE, file.content_type),
            (header::CACHE_CONTROL, "no-cache"),
            // A stricter policy would break these consoles, because they use inline scripts and
            // `eval`.
            (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            // Sends no referrer to other sites, because the URL of an export contains the login
            // token.
            (header::REFERRER_POLICY, "same-origin"),
        ] {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        Some(response)
    }
}

/// Prepends `/nacos` to the path, so that a request on the console port looks like a request on the
/// API port.
pub(crate) fn add_context_path<B>(request: &mut Request<B>) {
    let mut parts = request.uri().clone().into_parts();
    let Some(target) = parts.path_and_query else { return };
    parts.path_and_query = format!("{CONTEXT_PATH}{target}").parse().ok();
    // If the prefix makes the URI too long, the request stays unchanged and matches no route.
    if let (true, Ok(uri)) = (parts.path_and_query.is_some(), Uri::from_parts(parts)) {
        *request.uri_mut() = uri;
    }
}

/// Whether the port of the console serves this API path. The path includes the context path.
pub(crate) fn is_console_api(path: &str) -> bool {
    let below = path.strip_prefix(CONTEXT_PATH);
    below.is_some_and(|below| CONSOLE_APIS.iter().any(|api| below.starts_with(api)))
}

fn content_type(name: &str) -> Option<&'static str> {
    let (_, extension) = name.rsplit_once('.')?;
    CONTENT_TYPES.iter().find(|(known, _)| *known == extension).map(|(_, kind)| *kind)
}

fn error_at(path: &Path) -> impl FnOnce(io::Error) -> NacosConsoleError {
    move |source| NacosConsoleError::File { path: path.to_owned(), source }
}

fn redirect(location: &'static str) -> Response<ResponseBody> {
    let mut response = web_console::respond(StatusCode::FOUND, Bytes::new());
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static(location));
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;
    use tempfile::TempDir;

    /// Creates files that contain their own names.
    fn directory(names: &[&str]) -> TempDir {
        let directory = tempfile::tempdir().expect("a directory");
        for name in names {
            let path = directory.path().join(name);
            fs::create_dir_all(path.parent().expect("a parent")).expect("created");
            fs::write(path, name).expect("written");
        }
        directory
    }

    fn get(console: &NacosConsole, path: &str) -> Option<Response<ResponseBody>> {
        console.serve(&Request::get(path).body(()).expect("a request"))
    }

    fn problem(directory: &TempDir) -> String {
        NacosConsole::load(directory.path()).err().expect("refused").to_string()
    }

    #[test]
    fn console_path_reaches_only_files_of_a_web_page() {
        let names = ["secret.js", "ui/index.html", "ui/js/main.js", "ui/tls.key", "ui/.git/a.json"];
        let root = directory(&names);
        symlink(root.path(), root.path().join("ui/up")).expect("a link");
        let console = NacosConsole::load(&root.path().join("ui")).expect("a console");
        assert!(get(&console, "/nacos/js/main.js?1f").is_some());
        for path in [
            "../secret.js",
            "%2e%2e/secret.js",
            "js/../../secret.js",
            "up/secret.js",
            "tls.key",
            ".git/a.json",
            "js/",
            "/index.html",
        ] {
            assert!(get(&console, &format!("/nacos/{path}")).is_none(), "{path}");
        }
    }

    #[test]
    fn console_with_link_or_huge_file_is_refused() {
        let linked = directory(&["index.html"]);
        symlink("/etc/passwd", linked.path().join("a.js")).expect("a link");
        assert!(
            problem(&linked).ends_with("a.js: it is a symbolic link, but must be a regular file")
        );
        let huge = directory(&["index.html"]);
        let file = fs::File::create(huge.path().join("a.js")).expect("created");
        file.set_len(1 << 30).expect("a sparse file");
        assert!(problem(&huge).contains("a.js: it has more than 16 MiB"));
        assert!(problem(&directory(&["js/main.js"])).starts_with("it has no index.html"));
    }

    #[test]
    fn start_page_is_that_of_the_newest_console() {
        let both = directory(&["index.html", "legacy/index.html", "next/index.html"]);
        let console = NacosConsole::load(both.path()).expect("a console");
        for (path, location) in [("/nacos/", "next/"), ("/nacos/legacy", "legacy/")] {
            assert_eq!(get(&console, path).expect(path).headers()["location"], location);
        }
        let page = get(&console, "/nacos/legacy/").expect("a page");
        let again = Request::get("/nacos/legacy/").header("if-none-match", &page.headers()["etag"]);
        let again = console.serve(&again.body(()).expect("a request")).expect("a page");
        assert_eq!((page.status(), again.status()), (StatusCode::OK, StatusCode::NOT_MODIFIED));
    }
}

//! Runs the scripts in `tests/scripts`. They replay the requests of the official Nacos consoles,
//! page by page, against a new server that requires a login. Steps:
//!
//! * `VERB TARGET [HEADER=VALUE …] [| BODY]`: a request. `$ID` is the first id of the last response
//!   that had one, and `$TOKEN` the token of the last login. The body `$ARCHIVE` uploads the last
//!   export.
//! * `port api|console`: selects the port for the next requests.
//!
//! After a login, each request has the token in its headers, as in the consoles.

use super::setup::soon;
use serde_json::Value;
use server::{Limits, RunningServer, Settings};
use std::{
    fs,
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
};
use tokio::runtime::Runtime;

/// Fields whose values differ from run to run.
const VARYING: [&str; 13] = [
    "accessToken",
    "createTime",
    "createdTime",
    "id",
    "lastModified",
    "lastModifiedTime",
    "modifyTime",
    "server_port",
    "timestamp",
    // These fields of the node list contain ports, which are chosen anew in each run.
    "address",
    "extendInfo",
    "abilities",
    "port",
];

struct Browser {
    runtime: Runtime,
    server: Option<RunningServer>,
    address: SocketAddr,
    token: String,
    id: String,
    archive: Vec<u8>,
}

impl Browser {
    /// Starts a server with a console that consists of these files. Each file contains its name.
    fn with_files(names: &[&str]) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        for name in names {
            let path = directory.path().join(name);
            fs::create_dir_all(path.parent().expect("a parent")).expect("created");
            fs::write(path, name).expect("written");
        }
        let mut settings = Settings::in_memory("first-password", Limits::default());
        settings.nacos_console = Some(directory.path().to_owned());
        settings.listen.console = settings.listen.api;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .expect("a runtime");
        let server = runtime.block_on(server::start(settings)).expect("free ports");
        runtime.block_on(soon("the server is ready", server.ready()));
        let (address, server) = (server.api.expect("open"), Some(server));
        Self {
            runtime,
            server,
            address,
            token: String::new(),
            id: String::new(),
            archive: Vec::new(),
        }
    }

    /// Content type and bytes of a body.
    fn body(&self, text: &str) -> (&'static str, Vec<u8>) {
        match text {
            "$ARCHIVE" => {
                let head = b"--cut\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n";
                (
                    "multipart/form-data; boundary=cut",
                    [&head[..], &self.archive, b"\r\n--cut--\r\n"].concat(),
                )
            }
            _ if text.starts_with('[') => ("application/json", text.into()),
            _ => ("application/x-www-form-urlencoded", text.into()),
        }
    }

    /// Sends a request, and returns the head and the body of the response.
    fn send(&self, step: &str) -> (String, Vec<u8>) {
        let step = step.replace("$ID", &self.id).replace("$TOKEN", &self.token);
        let (request, body) = step.split_once(" | ").unwrap_or((&step, ""));
        let words: Vec<&str> = request.split(' ').collect();
        let (address, (kind, body)) = (self.address, self.body(body));
        let mut lines = vec![format!("{} {} HTTP/1.1", words[0], words[1])];
        lines.extend(words[2..].iter().map(|header| header.replacen('=', ": ", 1)));
        lines.push(format!("host: {address}\r\norigin: http://{address}\r\nconnection: close"));
        lines.push(format!("content-type: {kind}\r\ncontent-length: {}", body.len()));
        lines.push(format!("accessToken: {}\r\n\r\n", self.token));
        let mut stream = TcpStream::connect(address).expect("it listens");
        stream.write_all(&[lines.join("\r\n").as_bytes(), &body].concat()).expect("sent");
        let mut response = Vec::new();
        stream.read_to_end(&mut response).expect("a response");
        let end = response.windows(4).position(|bytes| bytes == b"\r\n\r\n").expect("a head");
        (String::from_utf8_lossy(&response[..end]).into_owned(), response[end + 4..].to_vec())
    }

    fn request(&mut self, step: &str) -> String {
        let (head, body) = self.send(step);
        let status = head.split(' ').nth(1).expect("a status");
        let location = head.lines().find_map(|line| line.strip_prefix("location: "));
        let shown = match serde_json::from_slice::<Value>(&body) {
            Ok(mut json) => {
                self.remember(&json);
                hide_varying(&mut json);
                json.to_string()
            }
            Err(_) if body.starts_with(b"PK") => {
                self.archive = body;
                "(archive)".to_owned()
            }
            Err(_) => {
                location.map_or_else(|| String::from_utf8_lossy(&body).into_owned(), str::to_owned)
            }
        };
        format!("{}\n", format!("{status} {shown}").trim_end())
    }

    fn remember(&mut self, json: &Value) {
        if let Some(token) = json["accessToken"].as_str() {
            token.clone_into(&mut self.token);
        }
        let places = ["/id", "/data/id", "/pageItems/0/id", "/data/pageItems/0/id"];
        if let Some(id) = places.iter().find_map(|place| json.pointer(place)) {
            id.as_str()
                .expect("ids are strings, because browsers round numbers")
                .clone_into(&mut self.id);
        }
    }
}

fn hide_varying(json: &mut Value) {
    match json {
        Value::Array(items) => items.iter_mut().for_each(hide_varying),
        Value::Object(fields) => {
            for (name, value) in fields {
                if VARYING.contains(&name.as_str()) {
                    *value = "…".into();
                }
                hide_varying(value);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

impl testkit::Subject for Browser {
    fn run_step(&mut self, words: &[&str]) -> String {
        let server = self.server.as_ref().expect("it runs");
        match words {
            ["port", "api"] => self.address = server.api.expect("open"),
            ["port", "console"] => self.address = server.console.expect("open"),
            _ => return self.request(&words.join(" ")),
        }
        String::new()
    }

    fn run_for(&mut self, _: base::Duration) -> String {
        unreachable!("the server has a real clock")
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.runtime.block_on(self.server.take().expect("it runs").stop());
    }
}

testkit::scripts! {
    Browser::with_files(&["index.html", "js/main.js"]) => {
        console_2_works_from_login_to_published_config
    }
    Browser::with_files(&["next/index.html", "next/js/main.js", "legacy/index.html"]) => {
        console_3_works_from_login_to_published_config
    }
}

//! Turns a line of the table into a call, and checks that the call succeeds.

use super::{
    installation::{self, Installation, RESTRICTED_USER},
    table::Recipe,
};
use crate::{
    grpc::{self, Grpc},
    http::{Http, form},
    problem::WrongReply,
    tcp,
    workload::soak::client::{PASSWORD, PASSWORD_HASH, Session},
};
use bytes::Bytes;
use http::StatusCode;
use serde_json::{Value, json};
use std::time::Duration;
use testkit::process::trine_command;

/// Long enough for the slowest route in a debug build.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Values of `code` in successful replies of Nacos.
const SUCCESS_CODES: [u64; 3] = [0, 200, 10_200];
/// Number of configs in an import, to be multiplied by the scale.
const IMPORTED_CONFIGS: usize = 400;

#[derive(Clone, Copy)]
pub(super) enum User {
    Administrator,
    Restricted,
}

pub(super) enum Call {
    Http { method: String, path: String, content_type: &'static str, body: Bytes },
    Grpc { kind: String, body: String },
    Cli(Vec<String>),
}

pub(super) enum Outcome {
    /// The reply, or `Null` if it is not JSON.
    Reply(Value),
    Denied,
}

pub(super) struct Caller<'a> {
    installation: &'a Installation,
    grpc: Grpc,
    http: Http,
    restricted_token: String,
    /// The value of `$n`.
    number: usize,
}

impl<'a> Caller<'a> {
    pub(super) async fn open(installation: &'a Installation) -> Result<Self, WrongReply> {
        let Installation { server, token, .. } = installation;
        let mut grpc = Grpc::with_login(tcp::connect(server.grpc).await?, token).await?;
        grpc.set_reply_timeout(TIMEOUT);
        let restricted_token = Session::open(server.api, 0, RESTRICTED_USER).await?.token().into();
        let http = Http::open(server.api).await?;
        Ok(Self { installation, grpc, http, restricted_token, number: 0 })
    }

    /// Sends the preparation of a recipe, and returns the call to time.
    pub(super) async fn prepare(&mut self, route: &str, it: &Recipe) -> Result<Call, WrongReply> {
        self.number += 1;
        let mut reply = Value::Null;
        for step in it.preparation.split("; ").filter(|step| !step.is_empty()) {
            let mut words = step.splitn(3, ' ');
            let [method, target, body] = [(); 3].map(|()| words.next().unwrap_or_default());
            let call = self.call(&format!("{method} {target}"), "", body, &reply);
            reply = match self.send(call, User::Administrator).await {
                Ok(Outcome::Reply(reply)) => reply,
                Ok(Outcome::Denied) => return Err(WrongReply(format!("{step}: denied"))),
                Err(wrong) => return Err(WrongReply(format!("{method} {target}: {wrong}"))),
            };
        }
        Ok(self.call(route, &it.parameters, &it.body, &reply))
    }

    fn call(&self, route: &str, parameters: &str, body: &str, reply: &Value) -> Call {
        let [route, parameters, body] = [route, parameters, body].map(|it| self.fill(it, reply));
        let (method, target) = route.split_once(' ').expect("a route has two words");
        if method == "gRPC" {
            return Call::Grpc { kind: target.into(), body };
        } else if method == "trine" {
            let words = target.split(' ').chain(parameters.split_whitespace());
            return Call::Cli(words.map(str::to_owned).collect());
        }
        let (path, own) = target.split_once('?').unwrap_or((target, ""));
        let (mut path, mut query) = (path.to_owned(), Vec::<(&str, &str)>::new());
        let pairs = own.split('&').chain(parameters.split('&'));
        for (name, value) in pairs.filter_map(|pair| pair.split_once('=')) {
            match name.strip_prefix('{') {
                Some(_) => path = path.replace(name, value),
                None => {
                    query.retain(|(earlier, _)| *earlier != name);
                    query.push((name, value));
                }
            }
        }
        let (content_type, body) = self.body(body);
        Call::Http {
            method: method.into(),
            path: format!("{path}?{}", form(&query)),
            content_type,
            body,
        }
    }

    /// Replaces the variables that `table.txt` explains.
    fn fill(&self, text: &str, reply: &Value) -> String {
        let mut text = text.replace("$n", &self.number.to_string());
        text = text.replace("$password", PASSWORD).replace("$hash", PASSWORD_HASH);
        if text.contains("$copies") {
            let listed = reply["pageItems"].as_array().into_iter().flatten();
            let copy =
                |it: &Value| json!({"cfgId": it["id"], "group": format!("g{}", self.number)});
            let copies = listed.take(50 * self.installation.scale).map(copy);
            text = text.replace("$copies", &copies.collect::<Value>().to_string());
        }
        while let Some((before, rest)) = text.split_once("$(")
            && let Some((pointer, after)) = rest.split_once(')')
        {
            let value = reply.pointer(pointer).unwrap_or_default().to_string();
            text = format!("{before}{}{after}", value.trim_matches('"'));
        }
        text
    }

    fn body(&self, text: String) -> (&'static str, Bytes) {
        let variant = format!("v{}", self.number);
        let configs = || {
            let file =
                |it| (format!("g/{it}.yaml").into(), installation::content(&variant, it).into());
            archive::pack(&Vec::from_iter(
                (0..IMPORTED_CONFIGS * self.installation.scale).map(file),
            ))
        };
        let upload = |zip: Bytes| {
            let head = b"--part\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n";
            (
                "multipart/form-data; boundary=part",
                [head, &zip[..], b"\r\n--part--\r\n"].concat().into(),
            )
        };
        match &*text {
            "$archive" => ("application/zip", configs()),
            "$upload" => upload(configs()),
            "$skill" => {
                let manifest =
                    format!("---\nname: skill-{}\ndescription: d\n---\nText\n", self.number);
                upload(archive::pack(&[("SKILL.md".into(), manifest.into())]))
            }
            _ if text.starts_with(['{', '[']) => ("application/json", text.into()),
            _ => ("application/x-www-form-urlencoded", text.into()),
        }
    }

    pub(super) async fn send(&mut self, call: Call, user: User) -> Result<Outcome, WrongReply> {
        match call {
            Call::Http { method, path, content_type, body } => {
                let token = match user {
                    User::Administrator => &self.installation.token,
                    User::Restricted => &self.restricted_token,
                };
                let bearer = format!("Bearer {token}");
                let headers = [("authorization", &*bearer), ("content-type", content_type)];
                let method = method.parse().expect("a route begins with a method");
                let (status, body) = self.http.send(TIMEOUT, method, &path, body, &headers).await?;
                let reply: Value = serde_json::from_slice(&body).unwrap_or_default();
                // Nacos reports some failures with status 200.
                let has_failed =
                    reply["code"].as_u64().is_some_and(|it| !SUCCESS_CODES.contains(&it));
                match status {
                    StatusCode::FORBIDDEN => Ok(Outcome::Denied),
                    _ if status.is_success() && !has_failed => Ok(Outcome::Reply(reply)),
                    _ => Err(WrongReply::expected(&format!("a success, not {status}"), &body)),
                }
            }
            Call::Grpc { kind, body } => {
                let reply: Value = grpc::read(&self.grpc.call(&kind, &body).await?)?;
                if reply["resultCode"] == 200 {
                    return Ok(Outcome::Reply(reply));
                }
                Err(WrongReply::expected("a success", reply.to_string().as_bytes()))
            }
            Call::Cli(words) => self.run(&words).await.map(|()| Outcome::Reply(Value::Null)),
        }
    }

    /// Waits on another thread, because the clients must go on answering the server.
    async fn run(&self, words: &[String]) -> Result<(), WrongReply> {
        let Installation { server, binary, folder, .. } = self.installation;
        let mut command = trine_command(&[binary], &["--timeout", "120s", "--token-file", "token"]);
        command.args(["--server", &format!("http://{}", server.api)]).args(words);
        command.current_dir(folder.path()).env("HOME", folder.path());
        let output = tokio::task::spawn_blocking(move || command.output()).await;
        let output = output.expect("no panic").map_err(|error| WrongReply(error.to_string()))?;
        // Some commands report a finding in their exit code.
        if output.status.success() || !output.stdout.is_empty() {
            return Ok(());
        }
        Err(WrongReply::expected("a success", &output.stderr))
    }
}

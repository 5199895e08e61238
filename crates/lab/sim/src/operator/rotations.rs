//! The procedures of `docs/operate/access.md#rotate-keys`.

use super::{Disk, Gate, Operator, ProcedureResult, REPLY_TIMEOUT};
use base::Duration;
use bytes::Bytes;
use http::{Method, StatusCode};
use membership::Secret;
use serde_json::{Value, json};

impl Operator {
    /// Replaces the cluster secret in two rolling restarts.
    pub fn rotate_cluster_secret(&mut self, gate: Gate) -> ProcedureResult {
        let secret = Secret::random(&mut self.world.rng);
        for machine in &mut self.world.machines {
            machine.cluster_settings().next_secret = Some(secret.clone());
        }
        self.restart_all(Disk::Kept, gate)?;
        self.await_all_ready()?;
        self.switch_cluster_secret(&secret, gate)
    }

    /// The second rolling restart of a rotation, after which only this secret is valid.
    pub fn switch_cluster_secret(&mut self, secret: &Secret, gate: Gate) -> ProcedureResult {
        for machine in &mut self.world.machines {
            let settings = machine.cluster_settings();
            settings.secret = Some(secret.clone());
            settings.next_secret = None;
        }
        self.restart_all(Disk::Kept, gate)
    }

    /// `trine cluster rotate-token-key`. Waits until all nodes accept the new key.
    pub fn rotate_token_key(&mut self, grace: Duration) -> ProcedureResult {
        let body = json!({"grace_ms": grace.as_millis() as u64}).to_string();
        self.call(Method::POST, "/v1/cluster/token-key", &body).ok_or("the rotation has failed")?;
        let token = self.log_in()?;
        self.wait("all nodes have the new key", |operator| {
            operator.nodes_accepting(&token) == operator.members.len()
        })
    }

    /// `trine login` as the administrator. Returns the token.
    pub fn log_in(&mut self) -> ProcedureResult<String> {
        let credentials = r#"{"username": "nacos", "password": "simulated"}"#;
        let login =
            self.call(Method::POST, "/v1/login", credentials).ok_or("the login has failed")?;
        Ok(login["token"].as_str().ok_or("the login has no token")?.to_owned())
    }

    /// Number of nodes at which `trine whoami` with this token shows a user.
    pub fn nodes_accepting(&mut self, token: &str) -> usize {
        let users = self.members.iter().filter_map(|machine| {
            let request =
                http::Request::get("/v1/me").header("authorization", format!("Bearer {token}"));
            let reply = self.world.send_request(*machine, request, Bytes::new(), REPLY_TIMEOUT)?;
            serde_json::from_str::<Value>(&reply.text)
                .ok()
                .filter(|_| reply.status == StatusCode::OK)
        });
        users.filter(|me| me["user"].is_string()).count()
    }
}

//! Keeps commands without options working while the first node of `trine dev` is down. They then go
//! to the lab's port, which passes them to a running node.

use super::{Accept, Call, Client, Server, read};
use crate::options::GlobalOptions;
use api_types::{Faults, LAB_PORT_OFFSET};
use std::net::SocketAddr;

/// A server that the user has chosen is never replaced, and a token goes to no other address.
pub(super) fn is_allowed(global: &GlobalOptions, has_login: bool) -> bool {
    global.server.is_empty() && global.token_file.is_none() && !has_login
}

impl Client {
    pub(crate) fn without_fallback(self) -> Self {
        Self { dev_fallback: None, ..self }
    }

    pub(super) fn lab_in_use(&self) -> Option<&Server> {
        self.dev_fallback.as_ref()?.get()
    }

    /// Turns to the lab's port, if that is allowed and the unreachable server is one of its nodes.
    /// Any other program, or another cluster, could be listening there.
    pub(super) async fn fall_back(&self) -> Option<&Server> {
        let fallback = self.dev_fallback.as_ref()?;
        assert!(self.token.is_none(), "a token stays with its servers");
        let api = self.servers[0].loopback_address()?;
        let lab = SocketAddr::new(api.ip(), api.port().checked_sub(LAB_PORT_OFFSET)?).into();
        let call = Call::get(&["v1", "lab", "faults"]);
        let body = self.send_to(&lab, &call, Accept::Success).await.ok()?.into_body();
        let location = call.location(&lab);
        let body = self.within_timeout(&location, read(body, &location)).await.ok()?;
        let faults: Faults = serde_json::from_slice(&body).ok()?;
        let has_node = faults.nodes.iter().any(|node| node.api == Some(api));
        has_node.then(|| fallback.get_or_init(|| lab))
    }
}

//! Hints about a config that does not exist: who waits for it, and which config they may mean.

use super::{enumerate, similar};
use crate::{
    client::{Call, Client},
    options::ScopeOptions,
    problem::Failure,
};
use api_types::ConfigListeners;

#[derive(serde::Serialize)]
pub(super) struct Hints {
    listeners: ConfigListeners,
    similar: Vec<similar::Name>,
}

impl Hints {
    pub(super) async fn read(
        client: &Client,
        data_id: &str,
        scope: &ScopeOptions,
    ) -> Result<Self, Failure> {
        let call = Call::get(&["v1", "configs", data_id, "listeners"]).query(scope.query());
        let listeners = client.call(call).await?;
        Ok(Self { listeners, similar: similar::find(client, "configs", data_id, scope).await })
    }

    /// Continues the explanation of the server.
    pub(super) fn append_to(&self, explanation: &mut String) {
        let ConfigListeners { items, silent } = &self.listeners;
        let waiting = items.iter().filter(|listener| listener.gray.is_none());
        let waiting = enumerate(waiting.map(|it| super::client_name(&it.address, &it.application)));
        let sentences = [
            waiting.map(|clients| format!("Listeners that wait for it: {clients}.")),
            enumerate(silent.iter().cloned())
                .map(|nodes| format!("The listeners at {nodes} are unknown.")),
            similar::sentence(&self.similar),
        ];
        for sentence in sentences.into_iter().flatten() {
            explanation.push_str(if explanation.ends_with('.') { " " } else { ". " });
            explanation.push_str(&sentence);
        }
    }
}

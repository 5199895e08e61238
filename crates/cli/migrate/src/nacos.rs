//! Reads a running Nacos server of version 1.4, 2.x or 3.x, or a compatible one, through its HTTP
//! API.
//!
//! The API has two generations: one in versions 1 and 2, and one in version 3. They have different
//! paths (see the module `api`), but almost the same answers. `Source::connect` detects the
//! server's generation. Each config needs its own requests for content and details, so up to eight
//! requests run in parallel.

mod accounts;
mod address;
mod api;
mod configs;
mod connection;
mod encryption;
mod history;
mod json;
mod live;
mod pages;
mod services;
mod unlisted;

pub use address::Address;
pub(crate) use configs::{content_type, gray_rule};
pub use connection::Error;
pub use live::Caller;
pub use services::health_checks;

use crate::{Gap, Inventory};
use access::{Namespace, PUBLIC_NAMESPACE, means_public};
use api::{Api, Call, NAMESPACE, V1, V3};
use connection::{Connections, Response};
use json::{LoginJson, NamespaceJson, StateJson};
use std::{sync::Arc, time::Duration};

/// User name and password for the source.
#[derive(Clone)]
pub struct Credentials {
    /// Name of the user.
    pub user: String,
    /// Password of the user.
    pub password: String,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").field("user", &self.user).finish_non_exhaustive()
    }
}

/// Running Nacos server.
#[derive(Debug)]
pub struct Source {
    connections: Connections,
    /// Kept to log in again when the token has expired.
    credentials: Option<Credentials>,
    api: &'static Api,
    version: Option<String>,
    trine_node: Option<String>,
}

/// Receives the progress: the kind of data, the number of read items, and their total number.
pub type Progress<'a> = &'a mut dyn FnMut(&'static str, usize, usize);

impl Source {
    /// Connects to a server, finds out the generation of its API, and logs in.
    ///
    /// # Errors
    /// Fails if the server cannot be reached, is no Nacos server, or refuses the login.
    pub async fn connect(
        address: &Address,
        credentials: Option<Credentials>,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let connections = Connections::new(address.clone(), timeout);
        let (api, version, trine_node) = detect(&connections).await?;
        if let Some(credentials) = &credentials {
            log_in(&connections, api, credentials).await?;
        }
        Ok(Self { connections, credentials, api, version, trine_node })
    }

    /// Version that the server reports. `None` if it reports none.
    #[must_use]
    pub fn version(&self) -> Option<&str> {
        self.version.as_deref()
    }

    /// Name of the node that has answered, if the source is a cluster of Trine.
    #[must_use]
    pub fn trine_node(&self) -> Option<&str> {
        self.trine_node.as_deref()
    }

    /// Reads all data that the server returns.
    ///
    /// # Errors
    /// Fails if namespaces, configs or services cannot be read. If the server refuses to list
    /// users, roles or permissions, each refused list becomes a [`Gap`], because some servers do
    /// not offer it.
    pub async fn read(self: &Arc<Self>, progress: Progress<'_>) -> Result<Inventory, Error> {
        let mut inventory = Inventory::default();
        for (id, namespace) in self.namespaces().await? {
            inventory.namespaces.insert(id, namespace);
        }
        let public: Arc<str> = PUBLIC_NAMESPACE.into();
        let ids = std::iter::once(public).chain(inventory.namespaces.keys().cloned());
        let ids: Vec<Arc<str>> = ids.collect();
        let gaps = &mut inventory.gaps;
        inventory.configs = self.configs(&ids, gaps, progress).await?;
        inventory.services = self.all_services(&ids, gaps, progress).await?;
        if self.api.lists_instances {
            self.add_settings(&mut inventory.services, gaps, progress).await?;
        }
        self.accounts(&mut inventory).await?;
        inventory.remove_ldap_placeholders();
        inventory.remove_default_passwords();
        inventory.name_uncopied_details();
        let reason = "a running server does not list them: they are only in a dump of its database"
            .to_owned();
        inventory.gaps.push(Gap {
            data: "gray versions for tags".to_owned(),
            reason,
            is_normal: true,
        });
        // Nacos before version 3 ignores permissions that name `public`, but the target would apply
        // them.
        if self.api.public.is_empty() && self.trine_node.is_none() {
            inventory.remove_wider_permissions();
        }
        Ok(inventory)
    }

    /// Returns the namespaces besides `public`.
    async fn namespaces(&self) -> Result<Vec<(Arc<str>, Namespace)>, Error> {
        let mut namespaces = Vec::new();
        for answer in self.created_namespaces().await? {
            let name = answer.name.filter(|name| !name.trim().is_empty());
            let name = name.unwrap_or_else(|| Arc::clone(&answer.namespace));
            let description = match answer.description {
                Some(description) => description,
                None => self.namespace_description(&answer.namespace).await?,
            };
            namespaces.push((answer.namespace, Namespace { name, description }));
        }
        Ok(namespaces)
    }

    /// Lists the namespaces besides `public`.
    async fn created_namespaces(&self) -> Result<Vec<NamespaceJson>, Error> {
        let mut answers: Vec<NamespaceJson> = self.get(&self.api.namespaces, &[]).await?;
        answers.retain(|answer| !means_public(&answer.namespace));
        Ok(answers)
    }

    /// Reads the description of a namespace. Nacos 1.x omits it from the list of namespaces.
    async fn namespace_description(&self, id: &str) -> Result<Arc<str>, Error> {
        let query = [("namespaceId", id)];
        let answer = self.get_optional::<NamespaceJson>(&NAMESPACE, &query).await?;
        Ok(answer.and_then(|answer| answer.description).unwrap_or_default())
    }

    /// Sends a request whose answer must be JSON of this type.
    async fn get<T: serde::de::DeserializeOwned>(
        &self,
        call: &Call,
        query: &[(&str, &str)],
    ) -> Result<T, Error> {
        let response = self.response(call, query).await?;
        response.require_success()?;
        response.data()
    }

    /// Like `get`, for calls that compatible servers may lack. Returns `None` if the server refuses
    /// the call or answers with another type.
    async fn get_optional<T: serde::de::DeserializeOwned>(
        &self,
        call: &Call,
        query: &[(&str, &str)],
    ) -> Result<Option<T>, Error> {
        let response = self.response(call, query).await?;
        Ok(response.data().ok().filter(|_| response.status == 200))
    }

    async fn response(&self, call: &Call, query: &[(&str, &str)]) -> Result<Response, Error> {
        let query: Vec<_> = call.query.iter().chain(query).copied().collect();
        let response = self.connections.get(call.path, &query).await?;
        match &self.credentials {
            // The token may have expired, so logs in again and repeats the request.
            Some(credentials) if matches!(response.status, 401 | 403) => {
                log_in(&self.connections, self.api, credentials).await?;
                self.connections.get(call.path, &query).await
            }
            _ => Ok(response),
        }
    }
}

/// Finds out the generation of the API. Servers of version 3 refuse the old calls, and older
/// servers do not know the new ones.
async fn detect(
    connections: &Connections,
) -> Result<(&'static Api, Option<String>, Option<String>), Error> {
    for api in [&V3, &V1] {
        let response = connections.get(api.state.path, &[]).await?;
        if response.status == 200
            && let Ok(StateJson { version: Some(version) }) = response.data()
        {
            return Ok((api, Some(version), response.trine_node));
        }
    }
    // Some compatible servers report no version.
    let response = connections.get(V1.namespaces.path, &[]).await?;
    if response.status == 403 || response.data::<Vec<NamespaceJson>>().is_ok() {
        return Ok((&V1, None, response.trine_node));
    }
    Err(response.unexpected("it is no answer of a Nacos server"))
}

/// Logs in, and uses the new token for all further requests.
async fn log_in(
    connections: &Connections,
    api: &Api,
    credentials: &Credentials,
) -> Result<(), Error> {
    let Credentials { user, password } = credentials;
    let form = [("username", user.as_str()), ("password", password.as_str())];
    let response = connections.post(api.login, &form).await?;
    // Some versions answer 500 to a wrong password.
    if matches!(response.status, 401 | 403 | 500) {
        return Err(Error::Denied {
            location: response.location,
            why: format!("the login of {user} failed"),
        });
    }
    response.require_success()?;
    let LoginJson { access_token } = response.data()?;
    connections.set_token(access_token);
    Ok(())
}

/// Converts the error into a gap if the source denies the call or does not offer it. Some servers
/// lack certain calls, and others allow them only to administrators. Returns any other error
/// unchanged.
fn gap_or_error(data: String, error: Error) -> Result<Gap, Error> {
    match error {
        Error::Denied { why, .. } => Ok(Gap { data, reason: why, is_normal: false }),
        Error::Unexpected { status: status @ (404 | 405 | 410 | 501), .. } => {
            let reason = format!("the server does not offer them (status {status})");
            Ok(Gap { data, reason, is_normal: true })
        }
        other => Err(other),
    }
}

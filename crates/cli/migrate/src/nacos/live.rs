//! Reads data that changes while applications move: live instances, their callers, and contents of
//! configs.

use super::{
    Error, Source,
    configs::key,
    gap_or_error,
    json::{ConfigJson, ListenersJson, SubscriberJson},
};
use crate::{Config, Gap, Service, in_parallel};
use access::PUBLIC_NAMESPACE;
use config::{ConfigKey, md5_hex};
use naming::ServiceKey;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Client that subscribes to a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Caller {
    /// IP address of the client.
    pub ip: Arc<str>,
    /// Name of the application. `None` if the client does not send it.
    pub application: Option<Arc<str>>,
}

impl Source {
    /// Reads all services with their instances, but possibly without their settings. Adds a [`Gap`]
    /// if the list may be incomplete.
    ///
    /// Absence from a paged list proves nothing, so each of the `expected` services that the list
    /// lacks is requested by its name.
    ///
    /// # Errors
    /// Fails if a request fails.
    pub async fn live_services(
        self: &Arc<Self>,
        expected: &BTreeSet<ServiceKey>,
        gaps: &mut Vec<Gap>,
    ) -> Result<BTreeMap<ServiceKey, Service>, Error> {
        let namespaces = self.namespace_ids().await?;
        let mut services = self.all_services(&namespaces, gaps, &mut |_, _, _| {}).await?;
        let absent = expected.iter().filter(|key| !services.contains_key(key)).cloned();
        let read = |key: ServiceKey| async move {
            self.service_by_name(&key).await.map(|found| found.map(|service| (key, service)))
        };
        let found = in_parallel(absent, read, |_| {}).await?;
        services.extend(found.into_iter().flatten());
        Ok(services)
    }

    /// Reads the addresses of all clients that listen to any existing config. Adds a gap if the
    /// server does not show them.
    ///
    /// # Errors
    /// Fails if a request fails.
    pub async fn listeners(
        self: &Arc<Self>,
        gaps: &mut Vec<Gap>,
    ) -> Result<BTreeSet<Arc<str>>, Error> {
        let namespaces = self.namespace_ids().await?;
        let configs = self.all_configs(&namespaces, gaps, &mut |_, _, _| {}).await?;
        let read = |(namespace, config): (Arc<str>, ConfigJson)| {
            let source = Arc::clone(self);
            async move {
                let query = [
                    ("dataId", &*config.data_id),
                    (source.api.group, &*config.group),
                    (source.api.namespace, source.config_namespace(&namespace)),
                ];
                let found: ListenersJson = source.get(&source.api.listeners, &query).await?;
                Ok::<_, Error>(found.clients.into_keys())
            }
        };
        match in_parallel(configs, read, |_| {}).await {
            Ok(found) => Ok(found.into_iter().flatten().collect()),
            Err(error) => {
                gaps.push(gap_or_error("clients that listen to configs".to_owned(), error)?);
                Ok(BTreeSet::new())
            }
        }
    }

    /// Reads the configs whose md5 differs from the one in `known`. Updates `known`. Adds a gap for
    /// each changed config that cannot be copied.
    ///
    /// # Errors
    /// Fails if a request fails. Then `known` is unchanged.
    pub async fn changed_configs(
        self: &Arc<Self>,
        known: &mut BTreeMap<ConfigKey, Arc<str>>,
        gaps: &mut Vec<Gap>,
    ) -> Result<Vec<(ConfigKey, Config)>, Error> {
        let mut changed = Vec::new();
        let namespaces = self.namespace_ids().await?;
        for (namespace, listed) in
            self.all_configs(&namespaces, &mut Vec::new(), &mut |_, _, _| {}).await?
        {
            let ConfigJson { md5, content, .. } = listed.clone();
            let md5 = md5.or_else(|| Some(md5_hex(&content?).into()));
            let key = key(&namespace, &listed);
            if md5.is_none() || known.get(&key) != md5.as_ref() {
                changed.push((key, listed));
            }
        }
        let read = |(key, listed): (ConfigKey, ConfigJson)| {
            let source = Arc::clone(self);
            async move { source.config(&key, listed).await.map(|read| read.map(|config| (key, config))) }
        };
        let read = in_parallel(changed, read, |_| {}).await?;
        let changed: Vec<(ConfigKey, Config)> =
            read.into_iter().filter_map(|read| read.map_err(|gap| gaps.push(gap)).ok()).collect();
        known.extend(changed.iter().map(|(key, config)| (key.clone(), Arc::clone(&config.md5))));
        Ok(changed)
    }

    /// Reads the clients that subscribe to a service.
    ///
    /// # Errors
    /// Fails if the request fails.
    pub async fn callers(&self, service: &ServiceKey) -> Result<Vec<Caller>, Error> {
        let grouped = service.grouped_name();
        let is_default = &*service.group == "DEFAULT_GROUP";
        let name =
            if is_default || self.api.has_separate_groups { &*service.name } else { &*grouped };
        let query = [
            ("namespaceId", &*service.namespace),
            ("groupName", &*service.group),
            ("serviceName", name),
        ];
        let found = self.pages::<SubscriberJson>(&self.api.subscribers, &query, |_, _| {}).await?;
        let caller = |answer: SubscriberJson| {
            let ip = answer.ip.or_else(|| Some(answer.address?.rsplit_once(':')?.0.into()))?;
            let is_known = |name: &Arc<str>| !name.is_empty() && &**name != "unknown";
            Some(Caller { ip, application: answer.application.filter(is_known) })
        };
        Ok(found.into_iter().filter_map(caller).collect())
    }

    /// Ids of `public` and of all namespaces that were explicitly created.
    async fn namespace_ids(&self) -> Result<Vec<Arc<str>>, Error> {
        let created = self.created_namespaces().await?.into_iter().map(|answer| answer.namespace);
        Ok(std::iter::once(PUBLIC_NAMESPACE.into()).chain(created).collect())
    }
}

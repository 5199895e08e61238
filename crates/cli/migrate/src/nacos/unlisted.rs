//! Finds configs and services in namespaces that were never created. Nacos accepts any namespace id
//! from clients, but lists only created ones.

use super::{
    Error, Progress, Source,
    api::DATUMS,
    json::{ConfigJson, MetricsJson, Page},
};
use crate::{Gap, Service};
use access::means_public;
use naming::ServiceKey;
use serde::de::IgnoredAny;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Prefix of the keys in the answer to [`DATUMS`]. It is followed by the namespace and `##`.
const DATUM_PREFIX: &str = "com.alibaba.nacos.naming.iplist.ephemeral.";

impl Source {
    /// Lists the configs of all namespaces, without their details. Adds a [`Gap`] if the list may
    /// be incomplete.
    pub(super) async fn all_configs(
        &self,
        created: &[Arc<str>],
        gaps: &mut Vec<Gap>,
        progress: Progress<'_>,
    ) -> Result<Vec<(Arc<str>, ConfigJson)>, Error> {
        let mut listed = self.listed_configs(created, &mut *progress).await?;
        let everywhere = [(self.api.namespace, "*")];
        match self.config_total(&everywhere).await? {
            Some(total) if total == listed.len() => {}
            Some(total) if total > listed.len() => {
                let progress = |done, total| progress("list of all configs", done, total);
                let all = self.pages::<ConfigJson>(&self.api.search, &everywhere, progress);
                let all = all.await?;
                let twins = self.gaps_of_public(&all);
                let named = twins.len();
                gaps.extend(twins);
                listed.extend(all.into_iter().filter_map(|config| {
                    let namespace = config.namespace.clone()?;
                    let is_listed = means_public(&namespace) || created.contains(&namespace);
                    (!is_listed).then_some((namespace, config))
                }));
                if listed.len() + named < total {
                    gaps.push(gap("configs"));
                }
            }
            // The server does not support `*` as a namespace, so configs in other namespaces may be
            // missing.
            Some(_) | None => gaps.push(gap("configs")),
        }
        Ok(listed)
    }

    /// Before version 3, a namespace with the id `public` is not the default namespace, whose id is
    /// empty. The target has only one namespace for both, so this function names the configs of the
    /// first.
    fn gaps_of_public(&self, all: &[ConfigJson]) -> Vec<Gap> {
        let is_separate = |config: &&ConfigJson| {
            self.api.public.is_empty()
                && self.trine_node.is_none()
                && config.namespace.as_deref() == Some(access::PUBLIC_NAMESPACE)
        };
        let reason = "this server keeps it apart from the default namespace, but here both are the same: publish it by hand";
        let gap = |ConfigJson { group, data_id, .. }: &ConfigJson| {
            Gap::failure(
                format!("config {group}/{data_id} of the namespace with the id `public`"),
                reason,
            )
        };
        all.iter().filter(is_separate).map(gap).collect()
    }

    /// Number of configs that match the query. `None` if the server refuses it.
    async fn config_total(&self, query: &[(&str, &str)]) -> Result<Option<usize>, Error> {
        let query = [query, &[("pageNo", "1"), ("pageSize", "1")]].concat();
        let page = self.get_optional::<Page<IgnoredAny>>(&self.api.search, &query).await?;
        Ok(page.map(|page| page.total))
    }

    /// Reads the services of all namespaces, with all their instances. Adds a [`Gap`] if the list
    /// may be incomplete.
    pub(super) async fn all_services(
        self: &Arc<Self>,
        created: &[Arc<str>],
        gaps: &mut Vec<Gap>,
        progress: Progress<'_>,
    ) -> Result<BTreeMap<ServiceKey, Service>, Error> {
        let mut services = self.services(created, gaps, &mut *progress).await?;
        let metrics = self.get_optional::<MetricsJson>(&self.api.metrics, &[]).await?;
        let total = metrics.and_then(|metrics| metrics.service_count);
        if total.is_some_and(|total| total > services.len()) {
            let mut others = self.namespaces_in_use().await?;
            others.retain(|namespace| !created.contains(namespace));
            let others: Vec<Arc<str>> = others.into_iter().collect();
            services.extend(self.services(&others, gaps, progress).await?);
        }
        if total.is_none_or(|total| total > services.len()) {
            gaps.push(gap("services"));
        }
        Ok(services)
    }

    /// Namespaces with ephemeral instances. Empty if the server does not show them: only version 1
    /// does.
    async fn namespaces_in_use(&self) -> Result<BTreeSet<Arc<str>>, Error> {
        let datums = self.get_optional::<BTreeMap<String, IgnoredAny>>(&DATUMS, &[]).await?;
        let datums = datums.unwrap_or_default();
        let namespace =
            |key: &String| Some(key.strip_prefix(DATUM_PREFIX)?.split_once("##")?.0.into());
        Ok(datums.keys().filter_map(namespace).collect())
    }
}

fn gap(data: &str) -> Gap {
    let reason = "the server does not list them".to_owned();
    let data = format!("{data} in namespaces that were never created");
    Gap { data, reason, is_normal: true }
}

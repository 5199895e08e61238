//! Comparison of the published views with views that were built from scratch.

use super::{PlaneViews, ServiceNames, ViewStore, read};
use naming::ServiceView;
use node::ViewUpdate;
use std::{collections::BTreeMap, sync::Arc};

impl ViewStore {
    /// Describes each difference to the result of `Node::views_from_scratch`, and each index that
    /// does not fit the views.
    pub(crate) fn differences(&self, expected: &[ViewUpdate]) -> Vec<String> {
        let published = self.planes.all();
        let mut found = self.planes.wrong_indexes();
        if published != expected {
            let extra = published.iter().filter(|view| !expected.contains(view));
            found.extend(extra.map(|view| format!("publishes {view:?}")));
            let missing = expected.iter().filter(|view| !published.contains(view));
            found.extend(missing.map(|view| format!("does not publish {view:?}")));
        }
        found
    }
}

impl PlaneViews {
    /// All views, in the form and order of `Node::views_from_scratch`.
    fn all(&self) -> Vec<ViewUpdate> {
        let mut views = vec![ViewUpdate::Access(read(&self.access).clone())];
        views.extend(read(&self.cluster).clone().map(ViewUpdate::Cluster));
        views.push(ViewUpdate::Shards(read(&self.shards).clone()));
        for view in read(&self.services).values().filter(|view| !view.is_blank()) {
            let view = Arc::new(ServiceView { version: 0, ..ServiceView::clone(view) });
            views.push(ViewUpdate::Naming(naming::ViewUpdate::Service(view)));
        }
        views.push(ViewUpdate::Naming(naming::ViewUpdate::Switches(*read(&self.switches))));
        let mut configs = Vec::new();
        configs.extend(read(&self.configs).values().cloned().map(config::ViewUpdate::Entry));
        configs.extend(read(&self.grays).values().cloned().map(config::ViewUpdate::Grays));
        configs.push(config::ViewUpdate::Retention(*read(&self.retention)));
        views.extend(configs.into_iter().map(ViewUpdate::Config));
        let locks = read(&self.locks);
        views.extend(locks.values().cloned().map(lock::ViewUpdate::Held).map(ViewUpdate::Lock));
        views
    }

    fn wrong_indexes(&self) -> Vec<String> {
        let (mut names, mut counts) = (ServiceNames::new(), BTreeMap::new());
        for key in read(&self.services).keys().cloned() {
            names.entry((key.namespace, key.group)).or_default().insert(key.name);
        }
        for key in read(&self.configs).keys() {
            *counts.entry(key.namespace.clone()).or_default() += 1;
        }
        let mut wrong = Vec::new();
        if *read(&self.names) != names {
            wrong.push(format!("lists other service names than {names:?}"));
        }
        if *read(&self.config_counts) != counts {
            wrong.push(format!("counts other numbers of configs than {counts:?}"));
        }
        wrong
    }
}

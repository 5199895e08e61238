//! The users of the HTTP instances whose requests have reached this node. The registry itself knows
//! no users.

use crate::mutex::{Mutex, lock, rank};
use edge::{HttpRegistration, Views};
use naming::{ClientId, Request, ServiceKey};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Entries of instances that are not listed are removed when there are this many more than twice
/// the listed ones.
const SURPLUS_MAX: usize = 1024;

/// Users by the IP address and port of their instances.
type Users = BTreeMap<(Arc<str>, u16), InstanceUsers>;

/// One user can register an instance again that another one keeps alive.
#[derive(Clone)]
struct InstanceUsers {
    registered: Arc<str>,
    last_active: Arc<str>,
}

#[derive(Default)]
pub(crate) struct HttpUsers(Mutex<Table, { rank::TABLE }>);

#[derive(Default)]
struct Table {
    services: BTreeMap<ServiceKey, Users>,
    /// Number of entries after the last cleanup.
    kept: usize,
    added: usize,
}

impl HttpUsers {
    /// Notes the user of a request, if it keeps an HTTP instance alive.
    pub(crate) fn record(&self, views: &dyn Views, request: &Request, user: &Arc<str>) {
        let (Request::Register { client, service, .. } | Request::Beat { client, service, .. }) =
            request
        else {
            return;
        };
        let ClientId::Address { ip, port } = client else { return };
        let mut table = lock(&self.0);
        if table.added > table.kept + SURPLUS_MAX {
            table.services.retain(|service, users| {
                retain_listed(views, service, users);
                !users.is_empty()
            });
            table.kept = table.services.values().map(Users::len).sum();
            table.added = 0;
        }
        let users = table.services.entry(service.clone()).or_default();
        let address = (Arc::clone(ip), *port);
        let known = users.get(&address).filter(|_| matches!(request, Request::Beat { .. }));
        let registered = Arc::clone(known.map_or(user, |it| &it.registered));
        let former =
            users.insert(address, InstanceUsers { registered, last_active: Arc::clone(user) });
        table.added += usize::from(former.is_none());
    }

    /// See [`Views::http_registrations`].
    pub(crate) fn list(
        &self,
        views: &dyn Views,
        service: Option<&ServiceKey>,
    ) -> Vec<HttpRegistration> {
        let services = match service {
            Some(key) => lock(&self.0)
                .services
                .get(key)
                .map(|users| (key.clone(), users.clone()))
                .into_iter()
                .collect(),
            None => lock(&self.0).services.clone(),
        };
        let mut found = Vec::new();
        for (service, mut users) in services {
            retain_listed(views, &service, &mut users);
            for ((ip, port), InstanceUsers { registered, last_active }) in users {
                let mut users = vec![registered, last_active];
                users.dedup();
                found.push(HttpRegistration { service: service.clone(), ip, port, users });
            }
        }
        found
    }
}

fn retain_listed(views: &dyn Views, service: &ServiceKey, users: &mut Users) {
    let view = views.service(service);
    let listed: BTreeSet<(&str, u16)> =
        view.iter().flat_map(|view| view.instances.iter()).map(|it| (&*it.ip, it.port)).collect();
    users.retain(|(ip, port), _| listed.contains(&(&**ip, *port)));
}

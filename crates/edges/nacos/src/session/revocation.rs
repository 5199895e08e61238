//! Takes from a gRPC connection what its users may no longer have. [`access::LoginStatus`] has the
//! rule.
//!
//! The protocol cannot tell a client that a subscription or an instance has ended. An SDK repeats
//! them, and reports errors, only on a new connection. So it is sent to one, wherever that costs no
//! instance that may stay.

use super::{Session, client::Client};
use crate::{
    config_ops::{fields::resource as config_resource, listen::STREAM_LISTENER},
    naming_ops::fields::resource as service_resource,
};
use access::{Action, LoginStatus, Resource, View};
use base::Now;
use edge::{Login, Request, Views};
use naming::{ClientId, ServiceKey};

impl Session {
    /// Returns whether the connection may receive pushes.
    pub(super) fn review_access(&mut self, now: Now, views: &impl Views) -> bool {
        if self.client.logins.is_empty() {
            return true;
        }
        let access = views.access();
        let status = self.client.logins.review(&access, now.unix_ms);
        if status == LoginStatus::Revoked {
            self.expel("its user, password or API token has been revoked");
            return false;
        }
        // A guest may have all of it.
        if self.facts.login != Login::Required {
            return true;
        }
        let has_calls = !self.calls.is_empty() || self.client.instances.is_changing();
        let requests = if self.client.logins.take_loss(has_calls) {
            self.client.give_up_forbidden(&access, &ClientId::Connection(self.facts.connection))
        } else {
            Vec::new()
        };
        let Client { instances, ends_locks, .. } = &self.client;
        let holds_nothing = instances.all().is_empty() && !instances.is_changing() && !ends_locks;
        let has_lost_any = !requests.is_empty();
        for request in requests {
            self.ask(None, request);
        }
        match status {
            LoginStatus::Ended if holds_nothing => self.close("its token has ended"),
            // Not every SDK follows a request to reconnect.
            LoginStatus::Valid if has_lost_any && holds_nothing => {
                self.close("it has lost a permission")
            }
            LoginStatus::Valid if has_lost_any && self.client.is_streaming() => {
                self.reset(views, None)
            }
            _ => {}
        }
        status == LoginStatus::Valid
    }

    /// Closes the connection. Its instances end at once, even if the client delays the end, or was
    /// asked to move.
    pub(super) fn expel(&mut self, why: &'static str) {
        for service in self.client.instances.take_services(|_| true) {
            self.ask(None, deregister_all(ClientId::Connection(self.facts.connection), service));
        }
        self.set_ends_locks(true);
        self.close(why);
    }
}

impl Client {
    /// Forgets everything that needs a permission which the users lack. Returns the requests that
    /// end it in the planes.
    fn give_up_forbidden(&mut self, access: &View, client: &ClientId) -> Vec<Request> {
        let forbids = |action, resource| !self.logins.allow(access, action, &resource);
        self.lock_waits.cancel_all(|key| forbids(Action::Write, Resource::Lock(key.clone())));
        let mut requests = Vec::new();
        for service in
            self.instances.take_services(|key| forbids(Action::Write, service_resource(key)))
        {
            requests.push(deregister_all(client.clone(), service));
        }
        for service in
            self.subscriptions.take_services(|key| forbids(Action::Read, service_resource(key)))
        {
            requests.push(Request::Naming(naming::Request::Unsubscribe { service }));
        }
        let keys = self.listening.take_keys(|key| forbids(Action::Read, config_resource(key)));
        if !keys.is_empty() {
            requests.push(Request::Config(config::Request::Unlisten {
                listener: STREAM_LISTENER,
                keys,
            }));
        }
        let services = self.watched_services.take_patterns(|pattern| {
            let naming::Pattern { namespace, group, .. } = pattern.clone();
            forbids(Action::Read, Resource::Service { namespace, group, name: "*".into() })
        });
        requests.extend(
            services
                .into_iter()
                .map(|pattern| Request::Naming(naming::Request::Unwatch { pattern })),
        );
        let configs = self.watched_configs.take_patterns(|pattern| {
            let config::Pattern { namespace, group, data_id } = pattern.clone();
            forbids(Action::Read, Resource::Config { namespace, group, data_id })
        });
        requests.extend(
            configs
                .into_iter()
                .map(|pattern| Request::Config(config::Request::Unwatch { pattern })),
        );
        requests
    }
}

fn deregister_all(client: ClientId, service: ServiceKey) -> Request {
    Request::Naming(naming::Request::RegisterBatch { client, service, instances: Vec::new() })
}

//! Lists the subscribers of a service: `GET /v1/ns/service/subscribers`, and
//! `ns/service/subscribers` of v3. With `aggregation=false`, only those of this node.

use super::fields::read_clients_guard;
use crate::{
    operation::{Context, Next, Operation, Step, all_nodes, respond},
    wire::{api::Api, error::ApiError, form::Form, paging::Paging, response::Response},
};
use edge::ask;
use naming::{PushTransport, ServiceKey, Subscriber};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

#[derive(Debug)]
struct ListSubscribers {
    service: ServiceKey,
    paging: Paging,
    of_all_nodes: bool,
}

/// Subscriber as another node reports it.
#[derive(Deserialize)]
struct RemoteSubscriber {
    application: Arc<str>,
    address: Arc<str>,
    sdk: Arc<str>,
    by: String,
}

impl From<RemoteSubscriber> for Subscriber {
    fn from(RemoteSubscriber { application, address, sdk, by }: RemoteSubscriber) -> Self {
        let transport = if by == "udp" { PushTransport::Udp } else { PushTransport::Grpc };
        Self { address, agent: sdk, application, transport }
    }
}

/// One entry in the subscriber list: an application on one machine. As in Nacos, several
/// connections of that application count as one subscriber. 1.x clients are distinguished by their
/// UDP port.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Application<'a> {
    ip: IpAddr,
    /// UDP port of a 1.x client; 0 for a gRPC client.
    port: u16,
    agent: &'a str,
    name: &'a str,
}

impl<'a> Application<'a> {
    fn of(subscriber: &'a Subscriber) -> Option<Self> {
        let Subscriber { address, agent, application, transport } = subscriber;
        let address: SocketAddr = address.parse().ok()?;
        let port = if *transport == PushTransport::Udp { address.port() } else { 0 };
        let name = if application.is_empty() { "unknown" } else { application };
        Some(Self { ip: address.ip().to_canonical(), port, agent, name })
    }

    fn address(&self) -> String {
        if self.port == 0 {
            self.ip.to_string()
        } else {
            SocketAddr::new(self.ip, self.port).to_string()
        }
    }
}

#[derive(Serialize)]
struct V1Page<'a> {
    subscribers: Vec<V1Subscriber<'a>>,
    count: usize,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V1Subscriber<'a> {
    addr_str: String,
    agent: &'a str,
    app: &'a str,
    ip: IpAddr,
    port: u16,
    namespace_id: &'a str,
    service_name: &'a str,
    cluster: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V3Subscriber<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    service_name: &'a str,
    ip: IpAddr,
    port: u16,
    address: String,
    agent: &'a str,
    app_name: &'a str,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let paging = form.paging(1_000)?;
    let of_all_nodes = form.flag("aggregation", true)?;
    Ok(ListSubscribers { service: form.service()?, paging, of_all_nodes }.into_operation())
}

impl ListSubscribers {
    fn into_operation(self) -> Operation {
        Operation::new(read_clients_guard(&self.service), move |context| self.run(context))
    }

    fn run(self, context: &Context<'_>) -> Next {
        let api = context.transport.api();
        if self.of_all_nodes && all_nodes::is_needed(context) {
            let ServiceKey { namespace, group, name } = &self.service;
            let request =
                all_nodes::read_list(context, "services", [namespace, group, name], "subscribers");
            return all_nodes::merge::<Vec<RemoteSubscriber>>(request, move |all| {
                self.response(&all.into_iter().map(Subscriber::from).collect::<Vec<_>>(), api)
            });
        }
        let service = self.service.clone();
        Step::ask(ask::naming::Subscribers { service }, move |_, all| {
            respond(self.response(&all, api))
        })
    }

    fn response(&self, all: &[Subscriber], api: Api) -> Response {
        let ServiceKey { namespace, group, name } = &self.service;
        let applications: BTreeSet<Application<'_>> =
            all.iter().filter_map(Application::of).collect();
        let (count, page) = (applications.len(), self.paging.of(&applications));
        if api.is_v3() {
            let subscribers = page.map(|application| V3Subscriber {
                namespace_id: namespace,
                group_name: group,
                service_name: name,
                ip: application.ip,
                port: application.port,
                address: application.address(),
                agent: application.agent,
                app_name: application.name,
            });
            return Response::json(&self.paging.page(count, subscribers));
        }
        let grouped_name = self.service.grouped_name();
        let subscribers = page.map(|application| V1Subscriber {
            addr_str: application.address(),
            agent: application.agent,
            app: application.name,
            ip: application.ip,
            port: application.port,
            namespace_id: namespace,
            service_name: &grouped_name,
            cluster: "",
        });
        Response::json(&V1Page { subscribers: subscribers.collect(), count })
    }
}

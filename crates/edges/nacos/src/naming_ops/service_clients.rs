//! Clients that registered instances of a service, or subscribe to it: `GET /v2/ns/client/service/publisher/list` and
//! `/v2/ns/client/service/subscriber/list`, and the same under `/v3/admin`.
//!
//! Every node knows all registrations, but only its own subscribers.

use super::{
    clients::{SubscriberInfo, format_client_id},
    fields::resource,
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, all_nodes, fail},
    wire::{error::ApiError, form::Form, response::Response},
};
use base::Consistency;
use naming::{ClientName, Reply, Request, ServiceKey, SubscribingClient};
use serde::Serialize;
use serde_json::value::RawValue;

#[derive(Debug)]
pub(crate) struct ListServiceClients {
    service: ServiceKey,
    publishers: bool,
    /// Includes only clients or instances with this IP address.
    ip: Option<String>,
    /// Includes only clients or instances with this port.
    port: Option<u16>,
}

impl ListServiceClients {
    pub(crate) fn publishers(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, true)
    }

    pub(crate) fn subscribers(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, false)
    }

    fn read(form: &Form, publishers: bool) -> Result<Operation, ApiError> {
        let (ip, port) = (form.non_blank("ip").map(str::to_owned), form.non_blank("port"));
        // The parameter filter has already checked the port.
        let port = port.and_then(|port| port.parse().ok());
        Ok(Self { service: form.service()?, publishers, ip, port }.into())
    }

    /// Passes this request to all nodes.
    fn request_all_nodes(&self, context: &Context<'_>) -> Step {
        let (service, port) = (self.service.grouped_name(), self.port.map(|port| port.to_string()));
        let parameters = [
            ("namespaceId", &*self.service.namespace),
            ("serviceName", &service),
            ("ip", self.ip.as_deref().unwrap_or_default()),
            ("port", port.as_deref().unwrap_or_default()),
        ];
        all_nodes::request(context, None, &context.transport.request_name(), &parameters)
    }

    fn matches(&self, ip: &str, port: Option<u16>) -> bool {
        self.ip.as_deref().is_none_or(|selected| selected == ip)
            && self.port.is_none_or(|selected| Some(selected) == port)
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceClient<'a> {
    client_id: String,
    ip: String,
    port: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_name: Option<String>,
    /// Only for subscribers in v3.
    #[serde(flatten)]
    subscriber: Option<SubscriberInfo<'a>>,
}

impl Operate for ListServiceClients {
    fn requirement(&self) -> Requirement {
        Requirement::read(resource(&self.service), Consistency::Stale)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        if !self.publishers && all_nodes::is_needed(context) {
            return self.request_all_nodes(context);
        }
        let service = self.service.clone();
        Step::Request(edge::Request::Naming(if self.publishers {
            Request::PublishersOf { service }
        } else {
            Request::SubscribingClients { service }
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        if let Event::Reply(edge::Reply::Responses { responses, silent }) = event {
            return all_nodes::respond::<Vec<Box<RawValue>>>(responses, silent, |all| {
                Response::json(&all)
            });
        }
        let is_v3 = context.transport.api().is_v3();
        let clients: Vec<ServiceClient<'_>> = match &event {
            Event::Reply(edge::Reply::Naming(Reply::Publishers(all))) => all
                .iter()
                .filter(|(_, address)| self.matches(&address.ip, Some(address.port)))
                .map(|(client, address)| ServiceClient {
                    client_id: format_client_id(client),
                    ip: address.ip.to_string(),
                    port: address.port,
                    cluster_name: Some(address.cluster_name.to_string()),
                    subscriber: None,
                })
                .collect(),
            Event::Reply(edge::Reply::Naming(Reply::SubscribingClients(all))) => all
                .clients
                .iter()
                .filter_map(|SubscribingClient { connection, subscriber, .. }| {
                    let (ip, port) = subscriber.address.rsplit_once(':').unwrap_or_default();
                    let port = port.parse().ok();
                    // A request with `port=0` matches any port. Users may search for port 0 because
                    // `/v1/ns/service/subscribers` shows it for every connection, as in Nacos.
                    (self.matches(ip, port) || self.matches(ip, Some(0))).then(|| ServiceClient {
                        client_id: format_client_id(&ClientName::Connection(*connection)),
                        ip: ip.to_owned(),
                        port: port.unwrap_or(0),
                        cluster_name: None,
                        subscriber: is_v3.then(|| SubscriberInfo::of(subscriber)),
                    })
                })
                .collect(),
            _ => return fail(event),
        };
        Step::Respond(Response::json(&clients))
    }
}

//! Clients that registered instances of a service, or subscribe to it:
//! `GET /v2/ns/client/service/publisher/list` and `/v2/ns/client/service/subscriber/list`, and the
//! same under `/v3/admin`.
//!
//! Every node knows all registrations, but only its own subscribers.

use super::{
    clients::{SubscriberInfo, format_client_id},
    fields::read_clients_guard,
};
use crate::{
    operation::{Context, Next, Operation, Step, all_nodes, respond},
    wire::{error::ApiError, form::Form, paging::too_long, response::Response},
};
use edge::ask;
use naming::{CLIENTS_OF_SERVICE_MAX, ClientName, ServiceKey, SubscribingClient};
use serde::Serialize;
use serde_json::value::RawValue;

#[derive(Debug)]
struct ListServiceClients {
    service: ServiceKey,
    publishers: bool,
    /// Includes only clients or instances with this IP address.
    ip: Option<String>,
    /// Includes only clients or instances with this port.
    port: Option<u16>,
}

pub(crate) fn publishers(form: &Form) -> Result<Operation, ApiError> {
    read(form, true)
}

pub(crate) fn subscribers(form: &Form) -> Result<Operation, ApiError> {
    read(form, false)
}

fn read(form: &Form, publishers: bool) -> Result<Operation, ApiError> {
    let (ip, port) = (form.non_blank("ip").map(str::to_owned), form.non_blank("port"));
    // The parameter filter has already checked the port.
    let port = port.and_then(|port| port.parse().ok());
    Ok(ListServiceClients { service: form.service()?, publishers, ip, port }.into_operation())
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

impl ListServiceClients {
    fn into_operation(self) -> Operation {
        Operation::new(read_clients_guard(&self.service), move |context| {
            if self.publishers { self.list_publishers() } else { self.list_subscribers(context) }
        })
    }

    fn list_publishers(self) -> Next {
        Step::ask(ask::naming::PublishersOf { service: self.service.clone() }, move |_, all| {
            if all.len() >= CLIENTS_OF_SERVICE_MAX {
                let advice = "read the instances of the service";
                return Err(too_long(CLIENTS_OF_SERVICE_MAX, "publishers", advice));
            }
            let clients = all
                .iter()
                .filter(|(_, address)| self.matches(&address.ip, Some(address.port)))
                .map(|(client, address)| ServiceClient {
                    client_id: format_client_id(client),
                    ip: address.ip.to_string(),
                    port: address.port,
                    cluster_name: Some(address.cluster_name.to_string()),
                    subscriber: None,
                });
            respond(Response::json(&clients.collect::<Vec<_>>()))
        })
    }

    fn list_subscribers(self, context: &Context<'_>) -> Next {
        if all_nodes::is_needed(context) {
            return self.request_all_nodes(context);
        }
        let (service, is_v3) = (self.service.clone(), context.transport.api().is_v3());
        Step::ask(ask::naming::SubscribingClients { service }, move |_, all| {
            if all.count > CLIENTS_OF_SERVICE_MAX {
                let advice = "read ns/service/subscribers, which has pages";
                return Err(too_long(CLIENTS_OF_SERVICE_MAX, "subscribers", advice));
            }
            let clients = all.clients.iter().filter_map(
                |SubscribingClient { connection, subscriber, .. }| {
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
                },
            );
            respond(Response::json(&clients.collect::<Vec<_>>()))
        })
    }

    /// Passes this request to all nodes.
    fn request_all_nodes(&self, context: &Context<'_>) -> Next {
        let (service, port) = (self.service.grouped_name(), self.port.map(|port| port.to_string()));
        let parameters = [
            ("namespaceId", &*self.service.namespace),
            ("serviceName", &service),
            ("ip", self.ip.as_deref().unwrap_or_default()),
            ("port", port.as_deref().unwrap_or_default()),
        ];
        let request = all_nodes::read(context, &context.transport.request_name(), &parameters);
        all_nodes::merge::<Vec<Box<RawValue>>>(request, |all| Response::json(&all))
    }

    fn matches(&self, ip: &str, port: Option<u16>) -> bool {
        self.ip.as_deref().is_none_or(|selected| selected == ip)
            && self.port.is_none_or(|selected| Some(selected) == port)
    }
}

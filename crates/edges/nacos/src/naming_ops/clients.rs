//! Clients of the registry, for operators: `GET /v2/ns/client/list`, `/v2/ns/client`, `/v2/ns/client/publish/list`,
//! `/v2/ns/client/subscribe/list`, and the same under `/v3/admin`.
//!
//! A client id has one of three forms: a connection id, `ip:port#true` (ephemeral, kept alive by beats), or `ip:port#false`
//! (persistent). Only administrators have access, because a client can have instances in any namespace.
//!
//! Every node knows the clients with an `ip:port` id. A client with a connection id is known only to the node that holds the
//! connection.

use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, all_nodes, fail},
    wire::{
        error::{ApiError, ErrorFormat},
        form::Form,
        response::Response,
    },
};
use access::Resource;
use base::NodeId;
use edge::NodeResponse;
use http::StatusCode;
use naming::{ClientName, InstanceAddress, Refusal, Reply, Request, ServiceKey, Subscriber};
use serde::Serialize;
use serde_json::value::RawValue;

/// Maximum number of clients in one response. Further clients are omitted.
pub(crate) const CLIENTS_MAX: usize = 100_000;

pub(crate) fn format_client_id(client: &ClientName) -> String {
    match client {
        ClientName::Connection(id) => id.to_string(),
        ClientName::Address { ip, port } => format!("{ip}:{port}#true"),
        ClientName::Persistent { ip, port } => format!("{ip}:{port}#false"),
    }
}

/// Decodes the output of `format_client_id`; `None` for any other text.
fn parse_client_id(text: &str) -> Option<ClientName> {
    let Some((address, ephemeral)) = text.rsplit_once('#') else {
        return text.parse().ok().map(ClientName::Connection);
    };
    let (ip, port) = address.rsplit_once(':')?;
    let (ip, port) = (ip.into(), port.parse().ok()?);
    match ephemeral {
        "true" => Some(ClientName::Address { ip, port }),
        "false" => Some(ClientName::Persistent { ip, port }),
        _ => None,
    }
}

#[derive(Debug)]
pub(crate) struct ListClients {
    /// Clients that this node knows.
    clients: Vec<ClientName>,
}

impl ListClients {
    pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self { clients: Vec::new() }.into())
    }

    /// Returns the ids of this node's connections if `of_connections` is true, and otherwise the
    /// ids of the clients of the form `ip:port`.
    fn ids(&self, of_connections: bool) -> impl Iterator<Item = String> {
        let is_selected = move |client: &&ClientName| {
            matches!(client, ClientName::Connection(_)) == of_connections
        };
        self.clients.iter().filter(is_selected).map(format_client_id)
    }

    /// Continues after the last page of clients has been read from this node's registry.
    fn finish(&self, context: &Context<'_>) -> Step {
        if all_nodes::is_needed(context) {
            return all_nodes::request(context, None, &context.transport.request_name(), &[]);
        }
        let connections = self.ids(true).collect();
        Step::Respond(if context.is_node_read {
            Response::json(&connections)
        } else {
            self.response(connections)
        })
    }

    fn response(&self, mut connections: Vec<String>) -> Response {
        connections.extend(self.ids(false));
        connections.truncate(CLIENTS_MAX);
        Response::json(&connections)
    }
}

impl Operate for ListClients {
    fn requirement(&self) -> Requirement {
        Requirement::write(Resource::Server)
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        Step::Request(edge::Request::Naming(Request::Clients { after: None }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Clients { clients, more })) => {
                self.clients.extend(clients);
                // A request from another node (`is_node_read`) needs only the connections, and the
                // registry lists them before all other clients. So paging can stop as soon as a
                // page ends with a client that is not a connection.
                let is_wanted = |last: &&ClientName| {
                    !context.is_node_read || matches!(last, ClientName::Connection(_))
                };
                let has_room = self.clients.len() < CLIENTS_MAX;
                match self.clients.last().filter(is_wanted).filter(|_| more && has_room).cloned() {
                    None => self.finish(context),
                    after => Step::Request(edge::Request::Naming(Request::Clients { after })),
                }
            }
            Event::Reply(edge::Reply::Responses { responses, silent }) => {
                all_nodes::respond::<Vec<String>>(responses, silent, |all| self.response(all))
            }
            event => fail(event),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClientPage {
    Details,
    Published,
    Subscribed,
}

#[derive(Debug)]
pub(crate) struct ShowClient {
    client_id: String,
    page: ClientPage,
    registrations: Vec<(ServiceKey, InstanceAddress)>,
}

impl ShowClient {
    pub(crate) fn details(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, ClientPage::Details)
    }

    pub(crate) fn published(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, ClientPage::Published)
    }

    pub(crate) fn subscribed(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, ClientPage::Subscribed)
    }

    fn read(form: &Form, page: ClientPage) -> Result<Operation, ApiError> {
        let client_id =
            form.non_blank("clientId").ok_or_else(|| ApiError::missing("clientId"))?.to_owned();
        Ok(Self { client_id, page, registrations: Vec::new() }.into())
    }

    fn request(&self, after: Option<ServiceKey>) -> Step {
        let Some(client) = parse_client_id(&self.client_id) else { return self.not_found() };
        Step::Request(edge::Request::Naming(match self.page {
            ClientPage::Published => Request::PublishedBy { client, after },
            ClientPage::Details | ClientPage::Subscribed => Request::SubscribedBy { client },
        }))
    }

    /// Returns the member that holds the client's connection, if that member is another node and must be queried.
    fn other_node(&self, context: &Context<'_>) -> Option<NodeId> {
        let ClientName::Connection(id) = parse_client_id(&self.client_id)? else { return None };
        let cluster = context.views.cluster().filter(|_| all_nodes::is_needed(context))?;
        let member = cluster.members.iter().find(|member| member.node == id.node)?;
        (!member.is_self && member.state != membership::State::Left).then_some(id.node)
    }

    /// Passes on the response of the node that holds the connection. `response` is `None` if that node did not respond.
    fn relay(&self, response: Option<&NodeResponse>) -> Step {
        if response.is_some_and(|response| response.status == StatusCode::NOT_FOUND) {
            return self.not_found();
        }
        if let Some(data) = response.and_then(all_nodes::data::<Box<RawValue>>) {
            return Step::Respond(Response::json(&data));
        }
        let text = format!(
            "clientId [ {} ] belongs to another node, which has sent no data about it: try again, or ask that node",
            self.client_id
        );
        Step::Fail(ApiError::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text))
    }

    fn not_found(&self) -> Step {
        let text = format!("clientId [ {} ] not exist", self.client_id);
        Step::Fail(ApiError::not_found(text))
    }

    /// Response with the details of the client. `subscriber` comes from one of the client's subscriptions. It provides the
    /// application and the SDK version. If the client is a connection, it also provides the address.
    fn details_response(&self, subscriber: Option<&Subscriber>) -> Response {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Client<'a> {
            client_id: &'a str,
            ephemeral: bool,
            client_type: &'static str,
            #[serde(skip_serializing_if = "Option::is_none")]
            connect_type: Option<&'static str>,
            #[serde(skip_serializing_if = "Option::is_none")]
            app_name: Option<&'a str>,
            #[serde(skip_serializing_if = "Option::is_none")]
            version: Option<&'a str>,
            #[serde(skip_serializing_if = "Option::is_none")]
            client_ip: Option<&'a str>,
            #[serde(skip_serializing_if = "Option::is_none")]
            client_port: Option<u16>,
        }
        let (address, client_type, connect_type) = match self.client_id.rsplit_once('#') {
            Some((address, _)) => (Some(address), "ipPort", None),
            None => (subscriber.map(|subscriber| &*subscriber.address), "connection", Some("GRPC")),
        };
        let address = address.and_then(|address| address.rsplit_once(':'));
        Response::json(&Client {
            client_id: &self.client_id,
            ephemeral: !self.client_id.ends_with("#false"),
            client_type,
            connect_type,
            app_name: subscriber.map(|subscriber| &*subscriber.application),
            version: subscriber.map(|subscriber| &*subscriber.agent),
            client_ip: address.map(|(ip, _)| ip),
            client_port: address.and_then(|(_, port)| port.parse().ok()),
        })
    }
}

fn published_response(registrations: &[(ServiceKey, InstanceAddress)]) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct PublishedService<'a> {
        namespace: &'a str,
        group: &'a str,
        service_name: &'a str,
        registered_instance: Instance<'a>,
    }
    #[derive(Serialize)]
    struct Instance<'a> {
        ip: &'a str,
        port: u16,
        cluster: &'a str,
    }
    let items = registrations.iter().map(|(service, address)| PublishedService {
        namespace: &service.namespace,
        group: &service.group,
        service_name: &service.name,
        registered_instance: Instance {
            ip: &address.ip,
            port: address.port,
            cluster: &address.cluster_name,
        },
    });
    Response::json(&items.collect::<Vec<_>>())
}

fn subscribed_response(subscriptions: &[(ServiceKey, Subscriber)]) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct SubscribedService<'a> {
        namespace: &'a str,
        group: &'a str,
        service_name: &'a str,
        subscriber_info: V2Subscriber<'a>,
    }
    #[derive(Serialize)]
    struct V2Subscriber<'a> {
        app: &'a str,
        agent: &'a str,
        addr: &'a str,
    }
    let items = subscriptions.iter().map(|(service, subscriber)| SubscribedService {
        namespace: &service.namespace,
        group: &service.group,
        service_name: &service.name,
        subscriber_info: V2Subscriber {
            app: &subscriber.application,
            agent: &subscriber.agent,
            addr: &subscriber.address,
        },
    });
    Response::json(&items.collect::<Vec<_>>())
}

/// Service that a client publishes or subscribes to, in the format of v3.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ClientService<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    service_name: &'a str,
    publisher_info: Option<PublisherInfo<'a>>,
    subscriber_info: Option<SubscriberInfo<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PublisherInfo<'a> {
    ip: &'a str,
    port: u16,
    cluster_name: &'a str,
}

impl<'a> ClientService<'a> {
    fn of(service: &'a ServiceKey) -> Self {
        let ServiceKey { namespace, group, name } = service;
        Self {
            namespace_id: namespace,
            group_name: group,
            service_name: name,
            publisher_info: None,
            subscriber_info: None,
        }
    }

    fn published((service, address): &'a (ServiceKey, InstanceAddress)) -> Self {
        let InstanceAddress { ip, port, cluster_name } = address;
        Self {
            publisher_info: Some(PublisherInfo { ip, port: *port, cluster_name }),
            ..Self::of(service)
        }
    }

    fn subscribed((service, subscriber): &'a (ServiceKey, Subscriber)) -> Self {
        Self { subscriber_info: Some(SubscriberInfo::of(subscriber)), ..Self::of(service) }
    }
}

/// Subscriber in the format of v3.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SubscriberInfo<'a> {
    app_name: &'a str,
    agent: &'a str,
    address: &'a str,
}

impl<'a> SubscriberInfo<'a> {
    pub(super) fn of(subscriber: &'a Subscriber) -> Self {
        let Subscriber { application, agent, address, .. } = subscriber;
        Self { app_name: application, agent, address }
    }
}

impl Operate for ShowClient {
    fn requirement(&self) -> Requirement {
        Requirement::write(Resource::Server)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let Some(node) = self.other_node(context) else { return self.request(None) };
        let path = context.transport.request_name();
        all_nodes::request(context, Some(node), &path, &[("clientId", &self.client_id)])
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let is_v3 = context.transport.api().is_v3();
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Published { registrations, last })) => {
                self.registrations.extend(registrations);
                match last {
                    Some(last) => self.request(Some(last)),
                    None if is_v3 => {
                        let services = self.registrations.iter().map(ClientService::published);
                        Step::Respond(Response::json(&services.collect::<Vec<_>>()))
                    }
                    None => Step::Respond(published_response(&self.registrations)),
                }
            }
            Event::Reply(edge::Reply::Naming(Reply::SubscribedBy(all))) => {
                Step::Respond(match self.page {
                    ClientPage::Details => {
                        self.details_response(all.first().map(|(_, subscriber)| subscriber))
                    }
                    ClientPage::Published | ClientPage::Subscribed if is_v3 => Response::json(
                        &all.iter().map(ClientService::subscribed).collect::<Vec<_>>(),
                    ),
                    ClientPage::Published | ClientPage::Subscribed => subscribed_response(&all),
                })
            }
            Event::Reply(edge::Reply::Responses { responses, .. }) => {
                self.relay(responses.first().map(|(_, response)| response))
            }
            Event::Reply(edge::Reply::Naming(Reply::Refused(Refusal::NoSuchClient))) => {
                self.not_found()
            }
            event => fail(event),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_id_round_trips() {
        for text in ["10.0.0.1:80#true", "10.0.0.1:80#false", "::1:80#true", "1-a0-7"] {
            assert_eq!(format_client_id(&parse_client_id(text).expect(text)), text);
        }
        for text in ["", "nope", "10.0.0.1:80", "10.0.0.1#true", "10.0.0.1:80#maybe", "a:b#true"] {
            assert_eq!(parse_client_id(text), None, "{text}");
        }
    }
}

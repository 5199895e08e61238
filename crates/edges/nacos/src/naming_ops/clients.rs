//! Clients of the registry, for operators: `GET /v2/ns/client/list`, `/v2/ns/client`,
//! `/v2/ns/client/publish/list`, `/v2/ns/client/subscribe/list`, and the same under `/v3/admin`.
//!
//! A client id has one of three forms: a connection id, `ip:port#true` (ephemeral, kept alive by
//! beats), or `ip:port#false` (persistent). Only administrators have access, because a client can
//! have instances in any namespace.
//!
//! Every node knows the clients with an `ip:port` id. A client with a connection id is known only
//! to the node that holds the connection.

use crate::{
    operation::{Context, Guard, Next, Operation, Step, all_nodes, respond},
    wire::{
        error::{ApiError, ErrorFormat},
        form::Form,
        paging::{LIST_ENTRIES_MAX, too_long},
        response::Response,
    },
};
use base::NodeId;
use edge::{
    NodeResponse,
    ask::{self, Failure},
};
use http::StatusCode;
use naming::{ClientName, InstanceAddress, Refusal, ServiceKey, Subscriber};
use serde::Serialize;
use serde_json::value::RawValue;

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

pub(crate) fn list(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::administer(edge::Source::Registry), |_| read_clients(Vec::new())))
}

/// Reads the pages of this node's registry that follow `clients`.
fn read_clients(mut clients: Vec<ClientName>) -> Next {
    let after = clients.last().cloned();
    Step::ask(ask::naming::Clients { after }, |context, (page, more)| {
        clients.extend(page);
        if clients.len() > LIST_ENTRIES_MAX {
            return Err(too_long(
                LIST_ENTRIES_MAX,
                "clients",
                "ask for the clients of one service",
            ));
        }
        // A request from another node (`is_node_read`) needs only the connections, and the
        // registry lists them before all other clients. So paging can stop as soon as a
        // page ends with a client that is not a connection.
        let is_wanted = |last| !context.call.is_node_read() || is_connection(last);
        if more && clients.last().is_some_and(is_wanted) {
            return read_clients(clients);
        }
        list_clients(context, clients)
    })
}

fn is_connection(client: &ClientName) -> bool {
    matches!(client, ClientName::Connection(_))
}

fn list_clients(context: &Context<'_>, clients: Vec<ClientName>) -> Next {
    let (connections, others): (Vec<_>, Vec<_>) = clients.into_iter().partition(is_connection);
    let response = move |mut ids: Vec<String>| {
        ids.extend(others.iter().map(format_client_id));
        Response::json(&ids)
    };
    if all_nodes::is_needed(context) {
        let request = all_nodes::read(context, &context.transport.request_name(), &[]);
        return all_nodes::merge::<Vec<String>>(request, response);
    }
    let ids = connections.iter().map(format_client_id).collect();
    respond(if context.call.is_node_read() { Response::json(&ids) } else { response(ids) })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClientPage {
    Details,
    Published,
    Subscribed,
}

#[derive(Debug)]
struct ShowClient {
    client_id: String,
    page: ClientPage,
}

pub(crate) fn details(form: &Form) -> Result<Operation, ApiError> {
    read(form, ClientPage::Details)
}

pub(crate) fn published(form: &Form) -> Result<Operation, ApiError> {
    read(form, ClientPage::Published)
}

pub(crate) fn subscribed(form: &Form) -> Result<Operation, ApiError> {
    read(form, ClientPage::Subscribed)
}

fn read(form: &Form, page: ClientPage) -> Result<Operation, ApiError> {
    let client_id =
        form.non_blank("clientId").ok_or_else(|| ApiError::missing("clientId"))?.to_owned();
    Ok(ShowClient { client_id, page }.into_operation())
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

impl ShowClient {
    fn into_operation(self) -> Operation {
        Operation::new(Guard::administer(edge::Source::Registry), move |context| self.run(context))
    }

    fn run(self, context: &Context<'_>) -> Next {
        let Some(client) = parse_client_id(&self.client_id) else { return Err(self.not_found()) };
        if let Some(node) = other_node(context, &client) {
            let path = context.transport.request_name();
            let request = all_nodes::read(context, &path, &[("clientId", &self.client_id)]);
            return Step::ask(ask::Read { from: Some(node), ..request }, move |_, responses| {
                self.relay(responses.found.first().map(|(_, response)| response))
            });
        }
        if self.page == ClientPage::Published {
            return self
                .read_published(ask::naming::PublishedBy { client, after: None }, Vec::new());
        }
        Step::try_ask(ask::naming::SubscribedBy { client }, move |context, all| {
            let all = all.map_err(|failure| self.error(failure))?;
            respond(if self.page == ClientPage::Details {
                self.details_response(all.first().map(|(_, subscriber)| subscriber))
            } else if context.transport.api().is_v3() {
                Response::json(&all.iter().map(ClientService::subscribed).collect::<Vec<_>>())
            } else {
                subscribed_response(&all)
            })
        })
    }

    /// Reads the remaining pages of registrations. `all` has those of the earlier pages.
    fn read_published(
        self,
        request: ask::naming::PublishedBy,
        mut all: Vec<(ServiceKey, InstanceAddress)>,
    ) -> Next {
        let client = request.client.clone();
        Step::try_ask(request, |context, page| {
            let (registrations, after) = page.map_err(|failure| self.error(failure))?;
            all.extend(registrations);
            if after.is_some() {
                return self.read_published(ask::naming::PublishedBy { client, after }, all);
            }
            respond(if context.transport.api().is_v3() {
                Response::json(&all.iter().map(ClientService::published).collect::<Vec<_>>())
            } else {
                published_response(&all)
            })
        })
    }

    fn error(&self, failure: Failure) -> ApiError {
        if failure == Failure::Naming(Refusal::NoSuchClient) {
            self.not_found()
        } else {
            failure.into()
        }
    }

    /// Passes on the response of the node that holds the connection. `response` is `None` if that
    /// node did not respond.
    fn relay(&self, response: Option<&NodeResponse>) -> Next {
        if response.is_some_and(|response| response.status == StatusCode::NOT_FOUND) {
            return Err(self.not_found());
        }
        if let Some(data) = response.and_then(all_nodes::data::<Box<RawValue>>) {
            return respond(Response::json(&data));
        }
        let text = format!(
            "clientId [ {} ] belongs to another node, which has sent no data about it: try again, or ask that node",
            self.client_id
        );
        Err(ApiError::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text))
    }

    fn not_found(&self) -> ApiError {
        ApiError::not_found(format!("clientId [ {} ] not exist", self.client_id))
    }

    /// Response with the details of the client. `subscriber` comes from one of the client's
    /// subscriptions. It provides the application and the SDK version. If the client is a
    /// connection, it also provides the address.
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

/// Returns the member that holds the client's connection, if that member is another node and must
/// be queried.
fn other_node(context: &Context<'_>, client: &ClientName) -> Option<NodeId> {
    let ClientName::Connection(id) = client else { return None };
    let cluster = context.views.cluster().filter(|_| all_nodes::is_needed(context))?;
    let member = cluster.members.iter().find(|member| member.node == id.node)?;
    (!member.is_self && member.state != membership::State::Left).then_some(id.node)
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

//! Reads the instances of a service: gRPC `ServiceQueryRequest`, `GET /v1/ns/instance/list`.

use super::fields::{read_guard, request_of_service};
use crate::{
    operation::{Context, Next, Operation, respond},
    udp::{Receiver, UdpSubscription},
    wire::{
        error::ApiError,
        form::{self, Form},
        json,
        request_json::RequestJson,
        response::{Response, Transport},
        service_info::{self, Selection},
    },
};
use edge::Format;
use naming::ServiceKey;

#[derive(Debug)]
struct QueryService {
    service: ServiceKey,
    selection: Selection,
    /// UDP port and details of a 1.x client that wants pushes; otherwise `None`.
    receiver: Option<Receiver>,
    /// Whether to return a plain array of instances without the `serviceInfo` object, as v3 does.
    bare: bool,
}

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        cluster: Option<String>,
        /// The Python SDK sends this field as `healthOnly`.
        #[serde(alias = "healthOnly")]
        #[serde(deserialize_with = "json::boolean")]
        healthy_only: Option<bool>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.service();
    fields.filter()?;
    let clusters = form::clusters(body.cluster.as_deref())?;
    let healthy_only = body.healthy_only.unwrap_or(false);
    let selection = Selection { clusters, healthy_only };
    Ok(QueryService { service: fields.key()?, selection, receiver: None, bare: false }
        .into_operation())
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    Ok(QueryService::read(form, "clusters")?.into_operation())
}

/// Like v1, but the cluster names are read from the parameter `clusterName`.
pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    Ok(QueryService::read(form, "clusterName")?.into_operation())
}

/// Parses a v3 request, whose response is a plain array of instances.
pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
    Ok(QueryService { receiver: None, bare: true, ..QueryService::read(form, "clusterName")? }
        .into_operation())
}

impl QueryService {
    fn into_operation(self) -> Operation {
        Operation::new(read_guard(&self.service), move |context| self.run(context))
    }

    fn run(&self, context: &mut Context<'_>) -> Next {
        if context.views.withholds_list(&self.service, &self.selection.clusters) {
            return Err(ApiError::awaiting_providers());
        }
        let list = |format| {
            service_info::encode_current(context.views, &self.service, format, &self.selection)
        };
        if self.bare {
            return respond(Response::encoded_json(list(Format::V3Client)));
        }
        let client = context.client_ip();
        let is_forwarded = context.call.forwarded.is_some();
        let address =
            self.receiver.as_ref().and_then(|receiver| receiver.address(client, is_forwarded));
        if let (Some(address), Some(receiver)) = (address, &self.receiver) {
            context.client.udp = Some(UdpSubscription {
                address,
                login: context
                    .call
                    .verified
                    .clone()
                    .filter(|_| context.facts.login == edge::Login::Required),
                agent: receiver.agent.clone(),
                application: receiver.application.clone(),
                service: self.service.clone(),
                clusters: self.selection.clusters.clone(),
                version: context.views.service(&self.service).map_or(0, |view| view.version),
            });
        }
        respond(match context.transport {
            Transport::Http { .. } => Response::encoded_json(list(Format::Http)),
            Transport::Grpc { .. } => context.transport.service_info(None, &list(Format::Grpc)),
        })
    }

    fn read(form: &Form, clusters: &str) -> Result<Self, ApiError> {
        let clusters = form::clusters(Some(&form.joined(clusters)))?;
        let selection = Selection { clusters, healthy_only: form.flag("healthyOnly", false)? };
        let receiver = Receiver::from_form(form);
        Ok(Self { service: form.service()?, selection, receiver, bare: false })
    }
}

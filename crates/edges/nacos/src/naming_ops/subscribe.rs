//! Subscribes to pushes of a service, or unsubscribes: gRPC `SubscribeServiceRequest`.

use super::fields::{read_guard, request_of_service};
use crate::{
    operation::{Context, Next, Operation, Step, respond},
    wire::{
        error::ApiError,
        form, json,
        request_json::RequestJson,
        service_info::{self, Selection},
    },
};
use edge::{Format, ask};
use naming::{PushTransport, ServiceKey, Subscriber};

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        clusters: Option<String>,
        #[serde(deserialize_with = "json::boolean")]
        subscribe: Option<bool>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.service();
    fields.filter()?;
    let clusters = form::clusters(body.clusters.as_deref())?;
    let selection = Selection { clusters, healthy_only: false };
    let run = if body.subscribe.unwrap_or(false) { subscribe } else { unsubscribe };
    let service = fields.key()?;
    Ok(Operation::new(read_guard(&service), move |context| run(context, service, selection)))
}

fn subscribe(context: &mut Context<'_>, service: ServiceKey, selection: Selection) -> Next {
    let is_new = context.client.subscriptions.add(service.clone());
    let subscriber = Subscriber {
        address: context.facts.remote.to_string().into(),
        agent: context.client.agent.clone(),
        application: context.client.application.clone(),
        transport: PushTransport::Grpc,
    };
    let clusters = selection.clusters.clone();
    let request = ask::naming::Subscribe { service: service.clone(), clusters, subscriber };
    Step::try_ask(request, move |context, subscribed| {
        if subscribed.is_err() && is_new {
            context.client.subscriptions.remove(&service);
        }
        subscribed?;
        if context.views.withholds_list(&service, &selection.clusters) {
            // The subscription stays, because the Go SDK does not try again.
            return Err(ApiError::awaiting_providers());
        }
        let info = service_info::encode_current(context.views, &service, Format::Grpc, &selection);
        respond(context.transport.service_info(Some("success"), &info))
    })
}

fn unsubscribe(context: &mut Context<'_>, service: ServiceKey, selection: Selection) -> Next {
    // Removes the subscription before the plane replies, so that no push is sent after the
    // response.
    context.client.subscriptions.remove(&service);
    Step::ask(ask::naming::Unsubscribe { service: service.clone() }, move |context, ()| {
        let info = service_info::encode_empty(context.views, &service, Format::Grpc, &selection);
        respond(context.transport.service_info(Some("success"), &info))
    })
}

//! Subscribes to pushes of a service, or unsubscribes: gRPC `SubscribeServiceRequest`.

use super::fields::{request_of_service, resource};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{
        error::ApiError,
        form, json,
        request_json::RequestJson,
        service_info::{self, Selection},
    },
};
use base::Consistency;
use edge::Format;
use naming::{PushTransport, Reply, Request, ServiceKey, Subscriber};

#[derive(Debug)]
pub(crate) struct Subscribe {
    service: ServiceKey,
    selection: Selection,
    subscribe: bool,
    /// Whether this request created the subscription. If so, the subscription is removed when the request fails.
    is_new: bool,
}

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        clusters: Option<String>,
        #[serde(deserialize_with = "json::boolean")]
        subscribe: Option<bool>,
    }
}

impl Subscribe {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        let mut body: Body = json.read()?;
        let fields = body.service();
        fields.filter()?;
        let clusters = form::clusters(body.clusters.as_deref())?;
        let selection = Selection { clusters, healthy_only: false };
        let subscribe = body.subscribe.unwrap_or(false);
        Ok(Self { service: fields.key()?, selection, subscribe, is_new: false }.into())
    }
}

impl Operate for Subscribe {
    fn requirement(&self) -> Requirement {
        Requirement::read(resource(&self.service), Consistency::Stale)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let service = self.service.clone();
        if !self.subscribe {
            // Removes the subscription before the plane replies, so that no push is sent after the response.
            context.client.subscriptions.remove(&service);
            return Step::Request(edge::Request::Naming(Request::Unsubscribe { service }));
        }
        self.is_new = context.client.subscriptions.add(service.clone());
        let subscriber = Subscriber {
            address: context.facts.remote.to_string().into(),
            agent: context.client.agent.clone(),
            application: context.client.application.clone(),
            transport: PushTransport::Grpc,
        };
        let clusters = self.selection.clusters.clone();
        Step::Request(edge::Request::Naming(Request::Subscribe { service, clusters, subscriber }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Done)) => {
                let (views, service) = (context.views, &self.service);
                let info = if self.subscribe {
                    service_info::encode_current(views, service, Format::Grpc, &self.selection)
                } else {
                    service_info::encode_empty(views, service, Format::Grpc, &self.selection)
                };
                Step::Respond(context.transport.service_info(Some("success"), &info))
            }
            event => {
                if self.is_new {
                    context.client.subscriptions.remove(&self.service);
                }
                fail(event)
            }
        }
    }
}

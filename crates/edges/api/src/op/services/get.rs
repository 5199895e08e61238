//! GET /v1/services/{name}: returns a service with its instances. With `watch=true`, sends it again after each
//! change. With `at=`, returns the service as this node listed it at this time.

use crate::op::{naming_reply, no_service, service_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    past,
    problem::Problem,
    stream::{Watch, service_or_empty},
};
use access::Action;
use api_types::Service;
use base::Consistency;
use http::header::USER_AGENT;
use naming::{ClusterNames, PushTransport, ServiceKey, Subscriber};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let params = &mut request.params;
    let key = params.service(&name)?;
    let clusters = names::clusters(&params.take("clusters").unwrap_or_default())?;
    let watch = params.take_as("watch", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Stale)?;
    let at_ms = params.time("at")?;
    let right = service_right(Action::Read, &key);
    if !watch {
        let get = ServiceGet { key, clusters, at_ms };
        return Ok(Plan::new(right, get).with_consistency(consistency));
    }
    if at_ms.is_some() {
        return Err(past::cannot_be_watched());
    }
    let agent = request.headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    let agent = agent.unwrap_or("console").into();
    Ok(Plan::new(right, ServiceWatch { key, clusters, agent }).with_consistency(consistency))
}

#[derive(Debug)]
struct ServiceGet {
    key: ServiceKey,
    clusters: ClusterNames,
    at_ms: Option<u64>,
}

impl Operation for ServiceGet {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let view = past::service(cx, &self.key, self.at_ms)?;
        let view = view.ok_or_else(|| no_service(&self.key))?;
        Ok(HttpResponse::tagged(&Service::of(&view, &self.clusters), &view.version.to_string()))
    }
}

#[derive(Debug)]
struct ServiceWatch {
    key: ServiceKey,
    clusters: ClusterNames,
    agent: Arc<str>,
}

impl Operation for ServiceWatch {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Naming(naming::Request::Subscribe {
                service: self.key.clone(),
                // Subscribes to all cluster names, because the streams of a connection share one subscription per
                // service and may select different cluster names.
                clusters: [].into(),
                subscriber: Subscriber {
                    address: cx.facts.remote.to_string().into(),
                    agent: Arc::clone(&self.agent),
                    application: "".into(),
                    transport: PushTransport::Http,
                },
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => {}
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
        Ok(Next::Watch(Watch::Service {
            key: self.key.clone(),
            clusters: Arc::clone(&self.clusters),
            newest: Some(service_or_empty(cx.views, &self.key)),
            sent: None,
        }))
    }
}

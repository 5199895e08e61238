//! GET /v1/services/{name}: returns a service with its instances. With `watch=true`, sends it again
//! after each change. With `at=`, returns the service as this node listed it at this time.

use crate::{
    names,
    op::{no_service, service_right},
    operation::{Context, HttpRequest, Next, Plan, Step, stream, tagged},
    past,
    problem::Problem,
    stream::{Watch, service_or_empty},
};
use access::Action;
use api_types::Service;
use base::Consistency;
use edge::ask;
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
        let plan = Plan::new(right, move |cx| {
            let view = past::service(cx, &key, at_ms)?.ok_or_else(|| no_service(&key))?;
            tagged(&Service::of(&view, &clusters, cx.now.unix_ms), &view.version.to_string())
        });
        return Ok(plan.with_consistency(consistency));
    }
    if at_ms.is_some() {
        return Err(past::cannot_be_watched());
    }
    let agent = request.headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    let agent = agent.unwrap_or("console").into();
    Ok(Plan::new(right, |cx| subscribe(cx, key, clusters, agent)).with_consistency(consistency))
}

fn subscribe(cx: &Context<'_>, key: ServiceKey, clusters: ClusterNames, agent: Arc<str>) -> Next {
    let (address, transport) = (cx.facts.remote.to_string().into(), PushTransport::Http);
    let subscriber = Subscriber { address, agent, application: "".into(), transport };
    // Subscribes to all cluster names, because the streams of a connection share one subscription
    // per service and may select different cluster names.
    let request = ask::naming::Subscribe { service: key.clone(), clusters: [].into(), subscriber };
    Step::ask(request, |cx, ()| {
        let newest = Some(service_or_empty(cx.views, &key));
        stream(Watch::Service { key, clusters, newest, sent: None })
    })
}

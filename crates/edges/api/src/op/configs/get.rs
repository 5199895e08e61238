//! GET /v1/configs/{data_id}: returns a config with its content. With `watch=true`, sends it again
//! after each change. With `at=`, returns the content that was valid at this time.

use crate::{
    op::{config_right, missing_config},
    operation::{Context, Done, HttpRequest, HttpResponse, JSON, Next, Plan, Step, stream},
    past::cannot_be_watched,
    problem::Problem,
    stream::Watch,
};
use access::Action;
use api_types::Config;
use base::Consistency;
use config::ConfigKey;
use edge::{CallId, Unavailable, ask};
use std::sync::Arc;

/// Differs from the md5 of every config, and from the empty md5 of a missing one.
const UNKNOWN_MD5: &str = "unknown";
/// Stands for the content of a client that resumes a watch, and so sends no md5.
const RESUMED_MD5: &str = "00000000000000000000000000000000";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let params = &mut request.params;
    let key = params.config(&data_id)?;
    let watch = params.take_as("watch", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let at_ms = params.time("at")?;
    let right = config_right(Action::Read, &key);
    if watch && at_ms.is_some() {
        return Err(cannot_be_watched());
    }
    let call = request.call;
    let is_resumed = request.headers.contains_key("last-event-id");
    let plan = Plan::new(right, move |cx| match at_ms {
        Some(at_ms) => super::at::get(cx, key, at_ms),
        None if watch => listen(cx, key, call, is_resumed),
        None => get(cx, &key),
    });
    Ok(plan.with_consistency(consistency))
}

fn get(cx: &Context<'_>, key: &ConfigKey) -> Next {
    let Some(entry) = cx.views.config(key) else {
        return Err(if cx.views.is_caught_up() {
            missing_config(cx, key)
        } else {
            Problem::unavailable(Unavailable::Starting)
        });
    };
    let render = || HttpResponse::of(200, JSON, &Config::from(&*entry)).body;
    let body = cx.views.output().share(&entry, "response", render);
    let etag = Some(entry.md5.to_string());
    let response = body.map(|body| HttpResponse { etag, ..HttpResponse::ok(JSON, body) });
    Ok(Step::Done(Done::RespondCounted(response)))
}

fn listen(cx: &Context<'_>, key: ConfigKey, call: CallId, is_resumed: bool) -> Next {
    // A new watch has no content, and the stream of a resumed one waits for its own confirmation.
    let is_confirmed = cx.views.is_caught_up();
    let md5 = if is_resumed && cx.views.is_config_unknown(&key) {
        RESUMED_MD5.into()
    } else if is_confirmed {
        // Listens with the current md5, so that only later changes cause a notification.
        cx.views.config(&key).map_or_else(|| "".into(), |entry| Arc::clone(&entry.md5))
    } else {
        // The first event may be withheld, so the watch needs a notification when the node has
        // caught up.
        UNKNOWN_MD5.into()
    };
    let (items, audience) = (vec![(key.clone(), md5)], config::Audience::default());
    // Changes before the answer need no notification, because the first event is made from the
    // newest view.
    Step::ask(
        ask::config::Listen { listener: call.0, items, audience, is_confirmed },
        move |_, _| stream(Watch::Config { key, changed: true, sent: None, is_resumed }),
    )
}

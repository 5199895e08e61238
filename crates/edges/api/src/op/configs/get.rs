//! GET /v1/configs/{data_id}: returns a config with its content. With `watch=true`, sends it again after each change.
//! With `at=`, returns the content that was valid at this time.

use super::at::{ConfigAt, PastConfig};
use crate::op::{config_reply, config_right, no_config};
use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, JSON, Next, Operation, Plan, unexpected_reply,
    },
    past::cannot_be_watched,
    problem::Problem,
    stream::Watch,
};
use access::Action;
use api_types::Config;
use base::Consistency;
use config::ConfigKey;
use edge::{CallId, Unavailable};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let params = &mut request.params;
    let key = params.config(&data_id)?;
    let watch = params.take_as("watch", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let at_ms = params.time("at")?;
    let right = config_right(Action::Read, &key);
    if let Some(at_ms) = at_ms {
        if watch {
            return Err(cannot_be_watched());
        }
        return Ok(
            Plan::new(right, ConfigAt(PastConfig::new(key, at_ms))).with_consistency(consistency)
        );
    }
    if watch {
        return Ok(
            Plan::new(right, ConfigWatch { key, call: request.call }).with_consistency(consistency)
        );
    }
    Ok(Plan::new(right, ConfigGet { key }).with_consistency(consistency))
}

#[derive(Debug)]
struct ConfigGet {
    key: ConfigKey,
}

impl Operation for ConfigGet {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Some(entry) = cx.views.config(&self.key) else {
            return Err(if cx.views.is_caught_up() {
                no_config(&self.key)
            } else {
                Problem::unavailable(Unavailable::Starting)
            });
        };
        let render = || HttpResponse::of(200, JSON, &Config::from(&*entry)).body;
        Ok(Next::RespondCounted(cx.views.output().share(&entry, "response", render).map(|body| {
            let etag = Some(entry.md5.to_string());
            HttpResponse { status: 200, content_type: JSON, body, etag, allow: None }
        })))
    }
}

#[derive(Debug)]
struct ConfigWatch {
    key: ConfigKey,
    call: CallId,
}

impl Operation for ConfigWatch {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            // Listens with the current md5, so that only later changes cause a notification.
            let md5 = cx.views.config(&self.key).map_or_else(|| "".into(), |e| Arc::clone(&e.md5));
            return Ok(Next::Request(edge::Request::Config(config::Request::Listen {
                listener: self.call.0,
                items: vec![(self.key.clone(), md5)],
                audience: config::Audience::default(),
            })));
        }
        match config_reply(reply)? {
            // Changes before this reply need no notification, because the first event is made from the newest view.
            config::Reply::Listening(_) => {}
            other => unexpected_reply(&Some(edge::Reply::Config(other))),
        }
        Ok(Next::Watch(Watch::Config { key: self.key.clone(), changed: true, sent: None }))
    }
}

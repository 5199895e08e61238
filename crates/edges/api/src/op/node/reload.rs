//! POST /v1/reload: reads the settings and certificates of this node again.

use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Reload;
use edge::{HostReply, HostRequest};

pub(crate) fn parse(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), ReloadSettings))
}

#[derive(Debug)]
struct ReloadSettings;

impl Operation for ReloadSettings {
    fn resume(&mut self, _: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(HostRequest::Reload.into())),
            Some(edge::Reply::Host(HostReply::Reloaded(Ok(reloaded)))) => {
                let texts = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
                let (applied, need_restart) =
                    (texts(reloaded.applied), texts(reloaded.need_restart));
                Ok(HttpResponse::json(&Reload { applied, need_restart }))
            }
            Some(edge::Reply::Host(HostReply::Reloaded(Err(why)))) => Err(Problem::new(
                422,
                "invalid-settings",
                "the settings were not reloaded",
                why.to_string(),
                "correct the file, then reload again; the previous settings remain in use",
            )),
            other => unexpected_reply(&other),
        }
    }
}

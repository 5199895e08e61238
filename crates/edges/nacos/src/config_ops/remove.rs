//! Removes a config, or a gray version of it: gRPC `ConfigRemoveRequest`, `DELETE /v1/cs/configs` (also with
//! `beta=true`), `/v2/cs/config`, and `cs/config`, `cs/config/beta` and `cs/config/gray` of v3.

use super::{
    fields::{author, key_of_form, request_of_config, resource},
    publish::success_response,
    remove_many::RemoveConfigs,
    version,
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{
        error::ApiError,
        form::Form,
        json,
        request_json::RequestJson,
        response::{Response, RestResult},
    },
};
use config::{ConfigKey, GrayName, Outcome, Reply, Request};

#[derive(Debug)]
pub(crate) struct RemoveConfig {
    key: ConfigKey,
    /// If set, only this gray version is removed.
    gray: Option<GrayName>,
}

request_of_config! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        tag: Option<String>,
    }
}

impl RemoveConfig {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        let mut body: Body = json.read()?;
        let fields = body.config();
        fields.filter()?;
        let gray = version::tag(body.tag.as_deref())?.map(GrayName::Tag);
        Ok(Self { key: fields.key_or_error()?, gray }.into())
    }

    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        if form.non_blank("delType") == Some("ids") {
            return RemoveConfigs::from_http(form);
        }
        Self::read(form, form.flag("beta", false)?)
    }

    pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, false)
    }

    pub(crate) fn beta(form: &Form) -> Result<Operation, ApiError> {
        Self::read(form, true)
    }

    pub(crate) fn gray(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self { key: key_of_form(form)?, gray: Some(version::gray_name(form)?) }.into())
    }

    fn read(form: &Form, beta: bool) -> Result<Operation, ApiError> {
        let key = key_of_form(form)?;
        let tag = version::tag(form.get("tag"))?.map(GrayName::Tag);
        let gray = if beta { Some(GrayName::Beta) } else { tag };
        Ok(Self { key, gray }.into())
    }
}

impl Operate for RemoveConfig {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.key))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let (key, author) = (self.key.clone(), author(context, ""));
        Step::Request(edge::Request::Config(match self.gray.clone() {
            None => Request::Remove { key, author },
            Some(name) => Request::RemoveGray { key, name, author },
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::Outcome(Outcome::Removed { existed: _ }))) => {
                Step::Respond(match self.gray {
                    Some(GrayName::Beta) if !context.transport.has_envelope() => {
                        let message = Some("stop beta ok");
                        Response::json_utf8(&RestResult { message, ..RestResult::ok(true) })
                    }
                    Some(_) | None => success_response(context.transport),
                })
            }
            event => fail(event),
        }
    }
}

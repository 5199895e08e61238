//! Removes a config, or a gray version of it: gRPC `ConfigRemoveRequest`, `DELETE /v1/cs/configs`
//! (also with `beta=true`), `/v2/cs/config`, and `cs/config`, `cs/config/beta` and `cs/config/gray`
//! of v3.

use super::{
    fields::{author, key_of_form, request_of_config, resource},
    publish::success_response,
    remove_many, version,
};
use crate::{
    operation::{Context, Guard, Operation, Step, respond},
    wire::{
        error::ApiError,
        form::Form,
        json,
        request_json::RequestJson,
        response::{Response, RestResult},
    },
};
use config::{ConfigKey, GrayName};
use edge::ask;

request_of_config! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        tag: Option<String>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.config();
    fields.filter()?;
    let gray = version::tag(body.tag.as_deref())?.map(GrayName::Tag);
    Ok(remove(fields.key_or_error()?, gray))
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    if form.non_blank("delType") == Some("ids") {
        return remove_many::from_http(form).map(Operation::heavy);
    }
    read(form, form.flag("beta", false)?)
}

pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    read(form, false)
}

pub(crate) fn beta(form: &Form) -> Result<Operation, ApiError> {
    read(form, true)
}

pub(crate) fn gray(form: &Form) -> Result<Operation, ApiError> {
    Ok(remove(key_of_form(form)?, Some(version::gray_name(form)?)))
}

fn read(form: &Form, beta: bool) -> Result<Operation, ApiError> {
    let key = key_of_form(form)?;
    let tag = version::tag(form.get("tag"))?.map(GrayName::Tag);
    let gray = if beta { Some(GrayName::Beta) } else { tag };
    Ok(remove(key, gray))
}

/// If `gray` is set, only this gray version is removed.
fn remove(key: ConfigKey, gray: Option<GrayName>) -> Operation {
    Operation::new(Guard::write(resource(&key)), |context| {
        let author = author(context, "");
        let is_v1_beta = gray == Some(GrayName::Beta) && !context.transport.has_envelope();
        let confirm = move |context: &mut Context<'_>, _| {
            respond(if is_v1_beta {
                let message = Some("stop beta ok");
                Response::json_utf8(&RestResult { message, ..RestResult::ok(true) })
            } else {
                success_response(context.transport)
            })
        };
        match gray {
            None => Step::ask(ask::config::Remove { key, author }, confirm),
            Some(name) => Step::ask(ask::config::RemoveGray { key, name, author }, confirm),
        }
    })
}

//! Shows the requested version of a config to operators, without applying gray rules:
//! `GET cs/config`, `cs/config/beta` and `cs/config/gray` of the admin and console APIs of v3.

use super::{
    fields::{NOT_FOUND_V3, key_of_form, resource},
    v3_format::{DetailInfo, GrayInfo},
    version,
};
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{api::Api, error::ApiError, form::Form, response::Response},
};
use base::Consistency;
use config::{ConfigKey, GrayName};

#[derive(Debug)]
struct ShowVersion {
    key: ConfigKey,
    /// `None` for the formal version.
    gray: Option<GrayName>,
}

pub(crate) fn formal(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowVersion { key: key_of_form(form)?, gray: None }.into_operation())
}

pub(crate) fn beta(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowVersion { key: key_of_form(form)?, gray: Some(GrayName::Beta) }.into_operation())
}

pub(crate) fn gray(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowVersion { key: key_of_form(form)?, gray: Some(version::gray_name(form)?) }
        .into_operation())
}

impl ShowVersion {
    fn into_operation(self) -> Operation {
        let guard = Guard::read(resource(&self.key), Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let views = context.views;
        let found = match &self.gray {
            None => views.config(&self.key).map(|entry| Response::json(&DetailInfo::of(&entry))),
            Some(name) => views.grays(&self.key).and_then(|grays| {
                grays.versions.get(name).map(|gray| Response::json(&GrayInfo::of(gray)))
            }),
        };
        match found {
            Some(response) => respond(response),
            // If this node has not caught up, it does not answer "not found", because the version
            // may exist on other nodes.
            None if !views.is_caught_up() => Err(ApiError::starting()),
            None if context.transport.api() == Api::V3Console => respond(Response::json(&())),
            None => Err(self.not_found()),
        }
    }

    fn not_found(&self) -> ApiError {
        match &self.gray {
            None => ApiError::not_found(NOT_FOUND_V3),
            Some(GrayName::Beta) => ApiError::not_found("Config is not in beta."),
            Some(name) => ApiError::not_found(format!("Config has no gray version {name}.")),
        }
    }
}

//! Replaces the description and the tags of a config: `PUT /v3/admin/cs/config/metadata`.
//!
//! The content stays as it is, so listeners are not notified.

use super::{
    fields::{NOT_FOUND_V3, author, key_of_form, resource},
    publish::outcome_step,
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form},
};
use config::{ConfigKey, DetailsPatch, Outcome, Reply, Request};
use std::sync::Arc;

#[derive(Debug)]
pub(crate) struct DescribeConfig {
    key: ConfigKey,
    /// `None` keeps the current value.
    description: Option<Arc<str>>,
    tags: Option<Arc<str>>,
}

impl DescribeConfig {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let text = |name| form.get(name).map(|text| text.trim().into());
        Ok(Self { key: key_of_form(form)?, description: text("desc"), tags: text("configTags") }
            .into())
    }
}

impl Operate for DescribeConfig {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.key))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let (description, tags) = (self.description.clone(), self.tags.clone());
        let details = Box::new(DetailsPatch { description, tags, ..DetailsPatch::default() });
        let (key, author) = (self.key.clone(), author(context, ""));
        Step::Request(edge::Request::Config(Request::Describe { key, details, author }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::Outcome(Outcome::Missing))) => {
                Step::Fail(ApiError::not_found(NOT_FOUND_V3))
            }
            event => outcome_step(context.transport, event),
        }
    }
}

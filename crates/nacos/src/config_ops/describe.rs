//! Replaces the description and the tags of a config: `PUT /v3/admin/cs/config/metadata`.
//!
//! The operation publishes the current content again, with a compare-and-set on its md5. So it never reverts a concurrent
//! change of the content, and never restores a removed config. Listeners are not notified, because the md5 stays the same.

use super::{
    fields::{NOT_FOUND_V3, author, key_of_form, resource},
    publish::outcome_step,
};
use crate::{
    error::{ApiError, ErrorFormat},
    form::Form,
    operation::{Context, Event, Operate, Operation, Requirement, Step},
};
use access::Action;
use base::Consistency;
use config::{Change, ConfigKey, Details, Outcome, Reply, Request};
use http::StatusCode;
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
    /// Requires linearizable views, because the operation reads the current content and details from the views and publishes
    /// them again.
    fn requirement(&self) -> Requirement {
        Requirement::Permission {
            action: Action::Write,
            resources: vec![resource(&self.key)],
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let entry = match context.views.config(&self.key) {
            Some(entry) => entry,
            None if !context.views.is_caught_up() => return Step::Fail(ApiError::starting()),
            None => return Step::Fail(ApiError::not_found(NOT_FOUND_V3)),
        };
        let current = entry.details.clone();
        let details = Details {
            description: self.description.clone().unwrap_or(current.description),
            tags: self.tags.clone().unwrap_or(current.tags),
            ..current
        };
        let change = Change {
            key: self.key.clone(),
            cas_md5: Some(Arc::clone(&entry.md5)),
            to: Some((Arc::clone(&entry.content).into(), details)),
        };
        let (changes, author) = (vec![change], author(context, ""));
        Step::Request(edge::Request::Config(Request::PublishMany { changes, author }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::Outcome(Outcome::Conflicts(_)))) => {
                let text = "the metadata is unchanged, because the config was changed at the same time: try again";
                Step::Fail(ApiError::new(ErrorFormat::Plain, StatusCode::CONFLICT, 409, text))
            }
            event => outcome_step(context.transport, event),
        }
    }
}

//! Replaces the description and the tags of a config: `PUT /v3/admin/cs/config/metadata`.
//!
//! The content stays as it is, so listeners are not notified.

use super::{
    fields::{author, key_of_form, resource},
    publish::confirm,
};
use crate::{
    operation::{Guard, Operation, Step},
    wire::{error::ApiError, form::Form},
};
use config::DetailsPatch;
use edge::ask;

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let key = key_of_form(form)?;
    // An absent parameter keeps the current value.
    let text = |name| form.get(name).map(|text| text.trim().into());
    let (description, tags) = (text("desc"), text("configTags"));
    let details = Box::new(DetailsPatch { description, tags, ..DetailsPatch::default() });
    Ok(Operation::new(Guard::write(resource(&key)), |context| {
        Step::ask(ask::config::Describe { key, details, author: author(context, "") }, confirm)
    }))
}

//! Notices that the official consoles load before the login: `GET /v1/console/server/announcement`
//! and `guide`, and the same under `/v3/console`. Trine always returns an empty notice, which the
//! consoles hide.

use crate::{
    operation::{Guard, Operation, respond},
    wire::{error::ApiError, form::Form},
};

pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::None, |context| respond(context.transport.data(""))))
}

//! Replaces all instances that a connection has registered for a service: gRPC
//! `BatchInstanceRequest`.

use super::fields::{InstanceFields, apply, request_of_service, write_guard};
use crate::{
    operation::{Attempt, Operation},
    wire::{
        error::{ApiError, ErrorFormat},
        json,
        request_json::RequestJson,
    },
};
use edge::ask;
use http::StatusCode;
use naming::{ClientId, Instance, ServiceKey};

/// Maximum number of instances in one request.
pub(crate) const BATCH_INSTANCES_MAX: usize = 10_000;
/// Maximum number of instances that `Metric::Denied` reports for one denied batch. The limit is
/// needed because clients retry a denied batch, and each retry is reported again.
const DENIED_PER_BATCH: usize = 10;

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        r#type: Option<String>,
        instances: Option<Vec<InstanceFields>>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.service();
    fields.filter()?;
    let instances = body.instances.unwrap_or_default();
    if instances.len() > BATCH_INSTANCES_MAX {
        return Err(ApiError::plain(format!(
            "more than {BATCH_INSTANCES_MAX} instances in one request: use several services"
        ))
        .at_limit(naming::limits::INSTANCES));
    }
    let instances: Vec<Instance> =
        instances.into_iter().map(InstanceFields::read).collect::<Result<_, _>>()?;
    let service = fields.key()?;
    if body.r#type.as_deref() != Some("batchRegisterInstance") {
        let text = format!("Unsupported request type {}", body.r#type.as_deref().unwrap_or("null"));
        let format = ErrorFormat::ErrorResponse { result_code: 400 };
        return Err(ApiError::new(format, StatusCode::BAD_REQUEST, 400, text));
    }
    for instance in &instances {
        if instance.ip.is_empty() {
            return Err(ApiError::plain("Param 'ip' is required."));
        }
        if !instance.ephemeral {
            return Err(ApiError::plain(
                "Batch registration does not allow persistent instance registration!",
            ));
        }
    }
    Ok(replace_instances(service, instances, "batchRegisterInstance"))
}

/// Replaces the connection's instances of a service. `kind` is the `type` of the response.
pub(crate) fn replace_instances(
    service: ServiceKey,
    instances: Vec<Instance>,
    kind: &'static str,
) -> Operation {
    let reported = instances.iter().take(DENIED_PER_BATCH).map(|it| (it.ip.clone(), it.port));
    let attempt = Attempt::RegisterBatch(service.clone(), reported.collect());
    let operation = Operation::new(write_guard(&service), move |context| {
        let client = ClientId::Connection(context.facts.connection);
        apply(ask::naming::RegisterBatch { client, service, instances }, kind)
    });
    operation.reported_as(attempt)
}

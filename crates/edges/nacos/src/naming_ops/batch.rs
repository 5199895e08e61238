//! Replaces all instances that a connection has registered for a service: gRPC `BatchInstanceRequest`.

use super::fields::{InstanceFields, outcome, request_of_service, resource, success_response};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step},
    wire::{
        error::{ApiError, ErrorFormat},
        json,
        request_json::RequestJson,
    },
};
use http::StatusCode;
use naming::{ClientId, Instance, Request, ServiceKey};

/// Maximum number of instances in one request.
pub(crate) const BATCH_INSTANCES_MAX: usize = 10_000;

#[derive(Debug)]
pub(crate) struct RegisterBatch {
    pub(crate) service: ServiceKey,
    pub(crate) instances: Vec<Instance>,
}

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        r#type: Option<String>,
        instances: Option<Vec<InstanceFields>>,
    }
}

impl RegisterBatch {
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
            let text =
                format!("Unsupported request type {}", body.r#type.as_deref().unwrap_or("null"));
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
        Ok(Self { service, instances }.into())
    }
}

impl Operate for RegisterBatch {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        Step::Request(edge::Request::Naming(Request::RegisterBatch {
            client: ClientId::Connection(context.facts.connection),
            service: self.service.clone(),
            instances: self.instances.clone(),
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match outcome(event) {
            Ok(()) => Step::Respond(success_response(context.transport, "batchRegisterInstance")),
            Err(error) => Step::Fail(error),
        }
    }
}

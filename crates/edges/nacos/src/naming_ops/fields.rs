//! Common parameters of registry operations: fields of gRPC requests, and HTTP parameters.

use super::{deregister::deregister, refusal_text::refusal_text, register::register};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, respond},
    wire::{
        error::{ApiError, ErrorCode, ErrorFormat},
        form::{self, Form},
        json,
        request_json::RequestJson,
        response::{Response, Transport},
        service_info::cluster_or_default,
    },
};
use access::Resource;
use base::Consistency;
use edge::ask::Ask;
use http::StatusCode;
use naming::{ClientId, Instance, InstanceAddress, LimitedText, Refusal, ServiceKey, ServiceKind};
use serde::Deserialize;
use std::{collections::BTreeMap, sync::Arc};

/// Fields that identify a service in a gRPC request.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceFields {
    pub(crate) namespace: Option<String>,
    pub(crate) service_name: Option<String>,
    pub(crate) group_name: Option<String>,
}

/// Defines the struct of a gRPC request: the fields that identify a service, plus the given fields.
/// The macro is used instead of serde's `flatten`, because `flatten` buffers the whole request. A
/// request can have ten thousand instances.
macro_rules! request_of_service {
    ($(#[$about:meta])* struct $name:ident { $($(#[$how:meta])* $field:ident: $kind:ty,)* }) => {
        $(#[$about])*
        #[derive(Default, serde::Deserialize)]
        #[serde(rename_all = "camelCase", default)]
        struct $name {
            #[serde(deserialize_with = "crate::wire::json::text")]
            namespace: Option<String>,
            #[serde(deserialize_with = "crate::wire::json::text")]
            service_name: Option<String>,
            #[serde(deserialize_with = "crate::wire::json::text")]
            group_name: Option<String>,
            $($(#[$how])* $field: $kind,)*
        }

        impl $name {
            /// Moves the fields that identify the service out of the request.
            fn service(&mut self) -> $crate::naming_ops::fields::ServiceFields {
                $crate::naming_ops::fields::ServiceFields {
                    namespace: self.namespace.take(),
                    service_name: self.service_name.take(),
                    group_name: self.group_name.take(),
                }
            }
        }
    };
}
pub(crate) use request_of_service;

impl ServiceFields {
    pub(crate) fn filter(&self) -> Result<(), ApiError> {
        let (group, name) = self.split();
        check::namespace(self.namespace.as_deref().unwrap_or_default().trim())?;
        check::group(group)?;
        check::service(name)
    }

    fn split(&self) -> (&str, &str) {
        let full_name = self.service_name.as_deref().unwrap_or_default().trim();
        let (group_of_name, name) = form::split_grouped(full_name);
        let group_name = self.group_name.as_deref().map(str::trim);
        let group = group_of_name.or(group_name).filter(|group| !group.is_empty());
        (group.unwrap_or(form::DEFAULT_GROUP), name)
    }

    pub(crate) fn namespace(&self) -> Arc<str> {
        form::canonical(self.namespace.as_deref())
    }

    pub(crate) fn group(&self) -> Arc<str> {
        self.split().0.into()
    }

    pub(crate) fn key(&self) -> Result<ServiceKey, ApiError> {
        let (group, name) = self.split();
        if name.is_empty() {
            let text = "Param 'serviceName' is illegal, serviceName is blank";
            let format = ErrorFormat::ErrorResponse { result_code: 500 };
            return Err(ApiError::new(format, StatusCode::BAD_REQUEST, 500, text));
        }
        Ok(ServiceKey { namespace: self.namespace(), group: group.into(), name: name.into() })
    }
}

/// Instance in a gRPC request.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct InstanceFields {
    #[serde(deserialize_with = "json::text")]
    instance_id: Option<String>,
    #[serde(deserialize_with = "json::text")]
    ip: Option<String>,
    #[serde(deserialize_with = "json::number")]
    port: Option<f64>,
    #[serde(deserialize_with = "json::number")]
    weight: Option<f64>,
    #[serde(deserialize_with = "json::boolean")]
    healthy: Option<bool>,
    #[serde(deserialize_with = "json::boolean")]
    enabled: Option<bool>,
    #[serde(deserialize_with = "json::boolean")]
    ephemeral: Option<bool>,
    #[serde(deserialize_with = "json::text")]
    cluster_name: Option<String>,
    #[serde(deserialize_with = "json::texts")]
    metadata: BTreeMap<Arc<str>, Arc<str>>,
}

impl InstanceFields {
    /// Validates the fields with the parameter filter (module `check`), and converts them to an
    /// `Instance`.
    pub(crate) fn read(self) -> Result<Instance, ApiError> {
        let ip = self.ip.as_deref().unwrap_or_default().trim();
        let cluster_name = cluster_or_default(self.cluster_name.as_deref());
        check::cluster(&cluster_name)?;
        check::ip(ip)?;
        let port = self.port.unwrap_or_default();
        let port = check::port((port.fract() == 0.0).then_some(port as i64))?;
        check::metadata(&self.metadata)?;
        Ok(Instance {
            ip: ip.into(),
            port,
            cluster_name,
            weight: check::weight(self.weight.unwrap_or(1.0))?,
            healthy: self.healthy.unwrap_or(true),
            enabled: self.enabled.unwrap_or(true),
            ephemeral: self.ephemeral.unwrap_or(true),
            metadata: self.metadata.into(),
            instance_id: non_blank_id(self.instance_id),
        })
    }
}

fn non_blank_id(id: Option<String>) -> Option<Arc<str>> {
    id.filter(|id| !id.trim().is_empty()).map(Arc::from)
}

request_of_service! {
    struct InstanceRequest {
        #[serde(deserialize_with = "json::text")]
        r#type: Option<String>,
        instance: Option<InstanceFields>,
    }
}

/// Parses `InstanceRequest`, which registers or deregisters an ephemeral instance. As in Nacos, the
/// field `ephemeral` is ignored, because clients omit it when they deregister.
pub(crate) fn instance_request(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    instance_operation(json, ServiceKind::Ephemeral)
}

/// Parses `PersistentInstanceRequest`, which registers or deregisters a persistent instance.
pub(crate) fn persistent_request(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    instance_operation(json, ServiceKind::Persistent)
}

fn instance_operation(
    json: &mut RequestJson<'_>,
    kind: ServiceKind,
) -> Result<Operation, ApiError> {
    let ephemeral = kind == ServiceKind::Ephemeral;
    let mut request: InstanceRequest = json.read()?;
    let fields = request.service();
    fields.filter()?;
    let instance = request.instance.map(InstanceFields::read).transpose()?;
    let service = fields.key()?;
    let refuse = |text: String| {
        let format = ErrorFormat::ErrorResponse { result_code: 400 };
        Err(ApiError::new(format, StatusCode::BAD_REQUEST, 400, text))
    };
    let Some(instance) = instance else {
        return refuse("Instance can not be null.".to_owned());
    };
    if instance.ip.is_empty() {
        return Err(ApiError::plain("Param 'ip' is required."));
    }
    match request.r#type.as_deref() {
        Some("registerInstance") => Ok(register(service, Instance { ephemeral, ..instance })),
        Some("deregisterInstance") => {
            Ok(deregister(service, InstanceAddress::of(&instance), ephemeral))
        }
        Some(other) => refuse(format!("Unsupported request type {other}")),
        None => refuse("Unsupported request type null".to_owned()),
    }
}

/// Reads an instance from HTTP parameters.
pub(crate) fn read_instance(form: &Form) -> Result<Instance, ApiError> {
    let (ip, port) = form.address()?;
    let metadata = form.metadata()?.unwrap_or_default();
    let weight = match form.non_blank("weight") {
        Some(text) => text.parse().unwrap_or(f64::NAN),
        None => 1.0,
    };
    Ok(Instance {
        ip,
        port,
        cluster_name: form.cluster_name()?,
        weight: check::weight(weight)?,
        healthy: form.flag("healthy", true)?,
        enabled: enabled(form)?.unwrap_or(true),
        ephemeral: form.flag("ephemeral", true)?,
        metadata: metadata.into(),
        instance_id: form.non_blank("instanceId").map(Arc::from),
    })
}

/// Reads whether an instance is enabled, from the parameter `enabled` or else `enable`.
pub(crate) fn enabled(form: &Form) -> Result<Option<bool>, ApiError> {
    Ok(form.boolean("enabled")?.or(form.boolean("enable")?))
}

pub(crate) fn resource(service: &ServiceKey) -> Resource {
    Resource::Service {
        namespace: service.namespace.clone(),
        group: service.group.clone(),
        name: service.name.clone(),
    }
}

/// Response to a successful change. Over HTTP, it is the text `ok`. Over gRPC, its field `type` is
/// set to `kind`.
pub(crate) fn success_response(transport: &Transport, kind: &'static str) -> Response {
    #[derive(serde::Serialize)]
    struct TypeField {
        r#type: &'static str,
    }
    match transport {
        Transport::Http { .. } => Response::text("ok"),
        Transport::Grpc { .. } => transport.ok(TypeField { r#type: kind }),
    }
}

/// Sends a change to the registry, and confirms it with [`success_response`].
pub(crate) fn apply<A: Ask>(change: A, kind: &'static str) -> Next {
    Step::ask(change, move |context, _| respond(success_response(context.transport, kind)))
}

/// Owner of an ephemeral instance: its gRPC connection, or else its address.
pub(super) fn client_id(context: &Context<'_>, ip: &Arc<str>, port: u16) -> ClientId {
    match context.transport {
        Transport::Grpc { .. } => ClientId::Connection(context.facts.connection),
        Transport::Http { .. } => ClientId::Address { ip: ip.clone(), port },
    }
}

/// Reads the address of an instance from HTTP parameters.
pub(super) fn read_address(form: &Form) -> Result<InstanceAddress, ApiError> {
    let (ip, port) = form.address()?;
    Ok(InstanceAddress { ip, port, cluster_name: form.cluster_name()? })
}

pub(super) fn read_guard(service: &ServiceKey) -> Guard {
    Guard::read(resource(service), Consistency::Stale)
}

pub(super) fn read_clients_guard(service: &ServiceKey) -> Guard {
    Guard::read_node(resource(service))
}

pub(crate) fn write_guard(service: &ServiceKey) -> Guard {
    Guard::write(resource(service))
}

/// Converts a refusal by the registry to an error.
pub(crate) fn registry_error(refusal: &Refusal) -> ApiError {
    let (status, code) = match refusal {
        Refusal::UnknownClient => {
            // Code 301 makes SDKs reconnect, and the registry then accepts the new connection as a
            // new client.
            let format = ErrorFormat::ErrorResponse { result_code: 500 };
            return ApiError::new(format, StatusCode::CONFLICT, 301, "Connection is unregistered.");
        }
        Refusal::PersistentService(_) | Refusal::EphemeralService(_) => {
            // Format of Nacos's exception, including the space at its end.
            let text = format!("errCode: 400, errMsg: {} ", refusal_text(refusal));
            let format = ErrorFormat::ErrorResponse { result_code: 400 };
            return ApiError::new(format, StatusCode::BAD_REQUEST, 400, text)
                .with_code(ErrorCode::ServerError);
        }
        Refusal::NoSuchService(ServiceKey { namespace, group, name }) => {
            return ApiError::plain(format!(
                "service not found, namespace: {namespace}, service: Service{{namespace='{namespace}', group='{group}', name='{name}', ephemeral=true, revision=0}}"
            ));
        }
        Refusal::TooLong { what: LimitedText::Metadata, limit } => {
            // Returns the same error as the parameter filter (module `check`). The error's `limit`
            // field is cleared, because the plane has already counted this refusal in the metrics.
            return ApiError { limit: None, ..check::metadata_too_long(*limit) };
        }
        Refusal::Full { .. } => (StatusCode::INSUFFICIENT_STORAGE, 500),
        Refusal::NoSuchClient | Refusal::NoSuchInstance => (StatusCode::NOT_FOUND, 404),
        Refusal::Busy { .. } => (StatusCode::SERVICE_UNAVAILABLE, 503),
        Refusal::NotEphemeral
        | Refusal::NoLink(_)
        | Refusal::NotSilent
        | Refusal::TooLong { .. }
        | Refusal::OutOfRange { .. }
        | Refusal::TooManyEdited { .. }
        | Refusal::EditTooLarge { .. }
        | Refusal::SubscriptionsFull { .. }
        | Refusal::TooMany { .. }
        | Refusal::TooManyPatterns { .. }
        | Refusal::HealthIsChecked { .. }
        | Refusal::ServiceNotEmpty(_)
        | Refusal::ServiceExists(_)
        | Refusal::ServiceUnknown(_) => (StatusCode::BAD_REQUEST, 400),
    };
    let error = ApiError::new(ErrorFormat::Plain, status, code, refusal_text(refusal));
    match refusal {
        Refusal::ServiceExists(_) => error.with_code(ErrorCode::ServiceExists),
        Refusal::ServiceUnknown(_) => error.with_code(ErrorCode::ServiceUnknown),
        Refusal::ServiceNotEmpty(_) => error.with_code(ErrorCode::ServiceNotEmpty),
        Refusal::HealthIsChecked { .. } => error.with_code(ErrorCode::ServerError),
        Refusal::UnknownClient
        | Refusal::NoSuchClient
        | Refusal::NoSuchInstance
        | Refusal::NoLink(_)
        | Refusal::NotSilent
        | Refusal::Busy { .. }
        | Refusal::TooManyPatterns { .. }
        | Refusal::PersistentService(_)
        | Refusal::EphemeralService(_)
        | Refusal::NoSuchService(_)
        | Refusal::Full { .. }
        | Refusal::NotEphemeral
        | Refusal::TooLong { .. }
        | Refusal::OutOfRange { .. }
        | Refusal::TooManyEdited { .. }
        | Refusal::EditTooLarge { .. }
        | Refusal::SubscriptionsFull { .. }
        | Refusal::TooMany { .. } => error,
    }
}

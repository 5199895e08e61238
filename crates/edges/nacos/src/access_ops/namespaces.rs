//! Namespaces: `GET`, `POST`, `PUT` and `DELETE /v1/console/namespaces`, and the same on
//! `/v2/console/namespace`, `/v3/admin/core/namespace` and `/v3/console/core/namespace`.

use super::outcome::{Applied, apply};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, respond},
    wire::{
        api::Api,
        error::{ApiError, ErrorCode},
        form::{Form, canonical},
        paging,
        response::Response,
    },
};
use access::{Change, Namespace, PUBLIC_NAMESPACE, Resource, means_public};
use base::Consistency;
use edge::ask;
use http::StatusCode;
use serde::Serialize;
use std::sync::Arc;

/// Quota that Nacos reports for every namespace.
const QUOTA: u32 = 200;
/// Characters that v3 refuses in the name of a namespace.
const NAME_ILLEGAL_CHARS: &str = "@#$%^&*";

#[derive(Debug)]
enum ListNamespaces {
    All,
    /// The namespace with this id.
    One(Arc<str>),
    /// Whether there is a namespace with this id.
    Exists(Arc<str>),
    /// Like `Exists`, but the response is the number 0 or 1.
    Count(Arc<str>),
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NamespaceInfo<'a> {
    namespace: &'a str,
    namespace_show_name: &'a str,
    namespace_desc: &'a str,
    quota: u32,
    config_count: usize,
    /// 0 for the default namespace. For a user-created namespace, 1 in v3 and 2 in older APIs.
    r#type: u8,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    if form.flag("checkNamespaceIdExist", false)? {
        return exists(form);
    }
    if form.non_blank("show") == Some("all") {
        return Ok(ListNamespaces::One(canonical(form.get("namespaceId"))).into_operation());
    }
    all(form)
}

/// Parses a request that checks whether a namespace id exists. A blank id is reported as not
/// existing. The consoles send a blank id when they want the server to generate one.
pub(crate) fn exists(form: &Form) -> Result<Operation, ApiError> {
    let id =
        form.get("customNamespaceId").ok_or_else(|| ApiError::required("customNamespaceId"))?;
    Ok(ListNamespaces::Exists(id.trim().into()).into_operation())
}

pub(crate) fn count(form: &Form) -> Result<Operation, ApiError> {
    Ok(ListNamespaces::Count(form.required("namespaceId")?.into()).into_operation())
}

pub(crate) fn all(_: &Form) -> Result<Operation, ApiError> {
    Ok(ListNamespaces::All.into_operation())
}

pub(crate) fn one(form: &Form) -> Result<Operation, ApiError> {
    let id = form.get("namespaceId").ok_or_else(|| ApiError::required("namespaceId"))?;
    Ok(ListNamespaces::One(canonical(Some(id))).into_operation())
}

impl ListNamespaces {
    fn into_operation(self) -> Operation {
        let guard = Guard::read(Resource::Namespaces, Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let access = context.views.access();
        let api = context.transport.api();
        let public_id = api.name("", PUBLIC_NAMESPACE);
        let exists =
            |id: &str| !id.is_empty() && (means_public(id) || access.namespaces.contains_key(id));
        let mut all = vec![NamespaceInfo {
            namespace: public_id,
            namespace_show_name: PUBLIC_NAMESPACE,
            namespace_desc: "Default Namespace",
            quota: QUOTA,
            config_count: context.views.config_count(PUBLIC_NAMESPACE),
            r#type: 0,
        }];
        let listed = context.views.listed_namespaces();
        all.extend(listed.iter().map(|(id, namespace)| NamespaceInfo {
            namespace: id,
            namespace_show_name: namespace.as_ref().map_or(id, |namespace| &namespace.name),
            namespace_desc: namespace.as_ref().map_or("", |namespace| &namespace.description),
            quota: QUOTA,
            config_count: context.views.config_count(id),
            r#type: if api.is_v3() { 1 } else { 2 },
        }));
        let id = match self {
            Self::All if all.len() > paging::LIST_ENTRIES_MAX => {
                let advice = "read it in pages from /v1/namespaces";
                return Err(paging::too_long(paging::LIST_ENTRIES_MAX, "entries", advice));
            }
            Self::All => return respond(context.transport.data(all)),
            Self::Exists(id) => return respond(Response::json(&exists(id))),
            Self::Count(id) => return respond(Response::json(&u8::from(exists(id)))),
            Self::One(id) => id,
        };
        let id = if &**id == PUBLIC_NAMESPACE { public_id } else { &**id };
        match all.into_iter().find(|info| info.namespace == id) {
            Some(info) => respond(Response::json(&info)),
            None => {
                let error = ApiError::caused(format!("namespaceId [ {id} ] not exist"));
                let error = error.with_code(ErrorCode::NamespaceUnknown);
                let has_envelope = context.transport.has_envelope();
                let status = if has_envelope { StatusCode::NOT_FOUND } else { error.status };
                Err(ApiError { status, ..error })
            }
        }
    }
}

pub(crate) fn create(form: &Form) -> Result<Operation, ApiError> {
    let (id, name) = (form.non_blank("customNamespaceId"), form.non_blank("namespaceName"));
    let name = name.ok_or_else(|| ApiError::required("namespaceName"))?;
    create_with_id(form, id, name)
}

pub(crate) fn create_v2(form: &Form) -> Result<Operation, ApiError> {
    let name =
        form.non_blank("namespaceName").ok_or_else(|| ApiError::required("namespaceName"))?;
    create_with_id(form, form.non_blank("namespaceId"), name)
}

/// Parses a request of the admin API to create a namespace. The parameter `namespaceId` must be
/// present. If it is blank, the server generates an id.
pub(crate) fn create_v3(form: &Form) -> Result<Operation, ApiError> {
    if form.get("namespaceId").is_none() {
        let error = ApiError::plain("required parameter 'namespaceId' is missing");
        return Err(error.with_code(ErrorCode::ParameterMissing));
    }
    create_v2(form)
}

fn create_with_id(form: &Form, id: Option<&str>, name: &str) -> Result<Operation, ApiError> {
    let given = id.unwrap_or_default();
    check::namespace(given).map_err(|error| match form.api {
        Api::BeforeV3 => error,
        Api::V3 | Api::V3Console => {
            illegal(format!("namespaceId [{given:.200}] mismatch the pattern"))
        }
    })?;
    let id = id.map_or("".into(), |id| canonical(Some(id)));
    let namespace = read_namespace(form, name)?;
    Ok(Operation::new(Guard::write(Resource::Namespaces), |_| create_namespace(id, namespace)))
}

pub(crate) fn update_v2(form: &Form) -> Result<Operation, ApiError> {
    let id = form.non_blank("namespaceId").ok_or_else(|| ApiError::required("namespaceId"))?;
    let name =
        form.non_blank("namespaceName").ok_or_else(|| ApiError::required("namespaceName"))?;
    let namespace = read_namespace(form, name)?;
    Ok(change(Change::UpdateNamespace { id: canonical(Some(id)), namespace }))
}

pub(crate) fn update(form: &Form) -> Result<Operation, ApiError> {
    let id = form.non_blank("namespace").ok_or_else(|| ApiError::required("namespace"))?;
    let name = form.non_blank("namespaceShowName");
    let name = name.ok_or_else(|| ApiError::required("namespaceShowName"))?;
    check::namespace(id)?;
    let namespace = read_namespace(form, name)?;
    Ok(change(Change::UpdateNamespace { id: canonical(Some(id)), namespace }))
}

pub(crate) fn remove(form: &Form) -> Result<Operation, ApiError> {
    let id = form.non_blank("namespaceId").ok_or_else(|| ApiError::required("namespaceId"))?;
    Ok(change(Change::RemoveNamespace { id: canonical(Some(id)) }))
}

fn read_namespace(form: &Form, name: &str) -> Result<Namespace, ApiError> {
    if form.api.is_v3() && name.contains(|c| NAME_ILLEGAL_CHARS.contains(c)) {
        return Err(illegal(format!("namespaceName [{name:.200}] contains illegal char")));
    }
    let description = form.non_blank("namespaceDesc").unwrap_or_default().into();
    Ok(Namespace { name: name.into(), description })
}

fn illegal(text: String) -> ApiError {
    ApiError::caused(text).with_code(ErrorCode::NamespaceIllegal)
}

/// Creates a namespace. If `id` is empty, the server generates one.
fn create_namespace(id: Arc<str>, namespace: Namespace) -> Next {
    if id.is_empty() {
        return Step::ask(ask::host::NewId {}, |_, id| create_namespace(id, namespace));
    }
    apply(Change::CreateNamespace { id: id.clone(), namespace }, move |context, applied| {
        match applied {
            Applied::Changed | Applied::Unchanged => respond(Response::json(&true)),
            Applied::Exists(_) if context.transport.has_envelope() => {
                Err(if context.transport.api().is_v3() {
                    let error = ApiError::caused(format!("namespaceId [{id}] already exist."));
                    error.with_code(ErrorCode::NamespaceExists)
                } else {
                    illegal(format!("the namespaceId is existed, namespaceId: {id}"))
                })
            }
            Applied::Exists(_) | Applied::Unknown(_) => respond(Response::json(&false)),
        }
    })
}

/// Updates or removes a namespace.
fn change(change: Change) -> Operation {
    let is_removal = matches!(change, Change::RemoveNamespace { .. });
    Operation::new(Guard::write(Resource::Namespaces), move |_| {
        apply(change, move |_, applied| {
            respond(Response::json(&match applied {
                Applied::Changed | Applied::Unchanged => true,
                Applied::Unknown(_) => is_removal,
                Applied::Exists(_) => false,
            }))
        })
    })
}

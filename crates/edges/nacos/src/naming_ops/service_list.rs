//! Lists the service names of a group: gRPC `ServiceListRequest`, `GET /v1/ns/service/list`.

use super::fields::request_of_service;
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::{self, Form},
        json,
        paging::{self, Paging},
        request_json::RequestJson,
        response::{Response, Transport},
    },
};
use access::Resource;
use base::Consistency;
use serde::Serialize;
use std::sync::Arc;

/// Default number of names per page over HTTP.
const PAGE_SIZE_DEFAULT: usize = 20;

#[derive(Debug)]
struct ListServices {
    namespace: Arc<str>,
    group: Arc<str>,
    paging: Paging,
}

request_of_service! {
    struct Body {
        #[serde(deserialize_with = "json::number")]
        page_no: Option<f64>,
        #[serde(deserialize_with = "json::number")]
        page_size: Option<f64>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.service();
    fields.filter()?;
    // Casts from float to integer saturate, so an absurd number results in an empty page.
    let (page, page_size) = (body.page_no.unwrap_or(1.0), body.page_size.unwrap_or(10.0));
    let paging = Paging::new(page as usize, page_size as usize);
    let (namespace, group) = (fields.namespace(), fields.group());
    Ok(ListServices { namespace, group, paging }.into_operation())
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let paging = form.paging(PAGE_SIZE_DEFAULT)?;
    let namespace = form::canonical(form.get("namespaceId"));
    Ok(ListServices { namespace, group: form.group(None), paging }.into_operation())
}

impl ListServices {
    fn into_operation(self) -> Operation {
        let (namespace, group) = (self.namespace.clone(), self.group.clone());
        let resource = Resource::Service { namespace, group, name: "*".into() };
        let guard = Guard::read(resource, Consistency::Stale);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Grpc<'a> {
            count: usize,
            service_names: &'a [Arc<str>],
        }
        #[derive(Serialize)]
        struct V1<'a> {
            count: usize,
            doms: &'a [Arc<str>],
        }
        #[derive(Serialize)]
        struct V2<'a> {
            count: usize,
            services: &'a [Arc<str>],
        }
        let page = self.paging.read(|offset, limit| {
            context.views.service_names(&self.namespace, &self.group, offset, limit)
        })?;
        paging::check_bytes(page.items.iter().map(|name| name.len()).sum())?;
        let (count, names) = (page.count, page.items.as_slice());
        respond(match context.transport {
            Transport::Grpc { .. } => context.transport.ok(Grpc { count, service_names: names }),
            transport @ Transport::Http { .. } if transport.has_envelope() => {
                Response::json(&V2 { count, services: names })
            }
            Transport::Http { .. } => Response::json(&V1 { count, doms: names }),
        })
    }
}

//! Encoding of responses: HTTP responses, JSON payloads, and the error formats of both protocols.

use crate::{
    Any, Metadata, Payload,
    wire::{
        api::Api,
        dates,
        error::{ApiError, ErrorCode, ErrorFormat},
    },
};
use base::Freshness;
use bytes::Bytes;
use http::{HeaderName, HeaderValue, StatusCode, header::CONTENT_TYPE};
use serde::Serialize;

pub(crate) const TEXT: &str = "text/plain;charset=UTF-8";
pub(crate) const JSON: &str = "application/json";
/// Estimated size of a gRPC response without its `serviceInfo`, assuming a request id of a few
/// digits.
const SERVICE_INFO_FRAME_BYTES: usize = 112;
pub(crate) const JSON_UTF8: &str = "application/json;charset=UTF-8";

/// Protocol of a request, with the properties that its response depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Transport {
    Http {
        /// Request path, for error bodies in the format of Spring. The query is left out, because
        /// it can contain a token.
        path: String,
        /// Whether the request is for the config center, which formats some errors differently.
        config: bool,
        envelope: Envelope,
    },
    Grpc {
        /// Id of the request, which the response repeats.
        request_id: Option<String>,
        response: &'static str,
    },
}

/// Encoded response, ready to be sent.
#[derive(Debug)]
pub(crate) enum Response {
    Http(http::Response<Bytes>),
    Grpc(Payload),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Envelope {
    /// No envelope: v1.
    Bare,
    /// `{"code":0,"message":"success","data":…}`: v2 and v3.
    Result {
        /// Whether official Nacos reads the parameters of this route into a Java form object. Such
        /// routes use a different error text for a missing parameter.
        form: bool,
    },
    /// Only errors get the envelope. The operation builds the whole body of a successful response
    /// itself.
    Errors {
        /// Same meaning as in `Envelope::Result`.
        form: bool,
    },
}

/// Paths that use `Envelope::Errors`: the operation builds the whole body of a successful response
/// itself.
const OWN_FORMAT_PATHS: [&str; 13] = [
    "/nacos/v2/ns/instance/beat",
    "/nacos/v2/cs/config/searchDetail",
    "/nacos/v3/admin/ai/skills/version/download",
    "/nacos/v3/admin/cs/config/clone",
    "/nacos/v3/admin/cs/config/export",
    "/nacos/v3/admin/cs/config/import",
    "/nacos/v3/auth/user/admin",
    "/nacos/v3/client/ai/skills",
    "/nacos/v3/console/ai/skills/version/download",
    "/nacos/v3/console/cs/config/clone",
    "/nacos/v3/console/cs/config/export2",
    "/nacos/v3/console/cs/config/import",
    "/nacos/v3/console/server/state",
];

impl Envelope {
    /// Returns the envelope for a path. As in Nacos, most but not all paths of v2 and v3 have one.
    /// The config query of the v3 client API gets `Bare`, because that operation adds the envelope
    /// itself.
    pub(crate) fn of(method: &http::Method, path: &str) -> Self {
        let path = path.strip_suffix('/').unwrap_or(path);
        let wrapped = path.starts_with("/nacos/v2/")
            || path.starts_with("/nacos/v3/client/ns/")
            || path.starts_with("/nacos/v3/client/ai/")
            || path.starts_with("/nacos/v3/admin/")
            || (path.starts_with("/nacos/v3/auth/") && path != "/nacos/v3/auth/user/login")
            || path.starts_with("/nacos/v3/console/");
        if !wrapped || path.starts_with("/nacos/v2/core/loader/") {
            return Self::Bare;
        }
        // In v3, Nacos reads all parameters into a form object, even for a `GET`.
        let v3 = path.starts_with("/nacos/v3/");
        let form = v3 || [http::Method::POST, http::Method::PUT].contains(method);
        let bare = OWN_FORMAT_PATHS.contains(&path)
            || path.starts_with("/nacos/v2/ns/instance/statuses/")
            || (path == "/nacos/v2/ns/instance" && method == http::Method::PATCH);
        if bare { Self::Errors { form } } else { Self::Result { form } }
    }
}

/// Envelope of many responses in v1.
#[derive(Debug, Serialize)]
pub(crate) struct RestResult<T> {
    pub(crate) code: u32,
    pub(crate) message: Option<&'static str>,
    pub(crate) data: T,
}

impl<T> RestResult<T> {
    pub(crate) fn ok(data: T) -> Self {
        Self { code: 200, message: None, data }
    }

    /// Creates the success envelope of v3, for operations that add the envelope themselves.
    pub(crate) fn success(data: T) -> Self {
        Self { code: 0, message: Some("success"), data }
    }
}

/// Body of a gRPC response. `success` is the last field, as in the JSON that Nacos writes.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct GrpcBody<'a, T> {
    result_code: u16,
    error_code: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    request_id: Option<&'a str>,
    /// Fields of this message type.
    #[serde(flatten)]
    fields: T,
    success: bool,
}

/// Empty JSON object, for messages that have only the common fields.
#[derive(Serialize)]
pub(crate) struct Empty {}

pub(crate) fn to_json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("our own types have text keys and cannot fail").into()
}

pub(crate) fn payload(kind: &str, json: Bytes) -> Payload {
    Payload {
        metadata: Some(Metadata { r#type: kind.into(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value: json }),
    }
}

/// Inserts bytes that are already JSON, such as a shared `serviceInfo`, between `head` and `tail`.
pub(crate) fn splice(head: &str, raw: &[u8], tail: &str) -> Bytes {
    let mut json = Vec::with_capacity(head.len() + raw.len() + tail.len());
    json.extend_from_slice(head.as_bytes());
    json.extend_from_slice(raw);
    json.extend_from_slice(tail.as_bytes());
    json.into()
}

pub(crate) fn http(
    status: StatusCode,
    kind: Option<&'static str>,
    body: impl Into<Bytes>,
) -> http::Response<Bytes> {
    let mut response = http::Response::new(body.into());
    *response.status_mut() = status;
    if let Some(kind) = kind {
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    }
    response
}

/// Adds a header, unless its value contains forbidden characters.
pub(crate) fn add_header(response: &mut http::Response<Bytes>, name: &'static str, value: &str) {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        response.headers_mut().insert(HeaderName::from_static(name), value);
    }
}

impl Response {
    /// Adds the freshness headers. A gRPC response only gets the level and its reason. SDKs ignore
    /// these headers.
    pub(crate) fn add_freshness(&mut self, freshness: &Freshness) {
        match self {
            Self::Http(response) => edge::add_freshness(response.headers_mut(), freshness),
            Self::Grpc(payload) => {
                let headers = &mut payload.metadata.get_or_insert_default().headers;
                headers.insert(edge::CONSISTENCY_HEADER.to_owned(), freshness.level.to_string());
                if let Some(reason) = freshness.unconfirmed {
                    headers.insert(edge::REASON_HEADER.to_owned(), reason.name().to_owned());
                }
            }
        }
    }

    pub(crate) fn body_mut(&mut self) -> &mut Bytes {
        match self {
            Self::Http(response) => response.body_mut(),
            Self::Grpc(payload) => &mut payload.body.get_or_insert_default().value,
        }
    }

    pub(crate) fn text(text: impl Into<Bytes>) -> Self {
        Self::Http(http(StatusCode::OK, Some(TEXT), text))
    }

    pub(crate) fn json(value: &impl Serialize) -> Self {
        Self::encoded_json(to_json(value))
    }

    pub(crate) fn encoded_json(json: Bytes) -> Self {
        Self::Http(http(StatusCode::OK, Some(JSON), json))
    }

    /// JSON with a charset in its content type, as the config center sends it.
    pub(crate) fn json_utf8(value: &impl Serialize) -> Self {
        Self::Http(http(StatusCode::OK, Some(JSON_UTF8), to_json(value)))
    }
}

impl Transport {
    /// Path or message type of the request. It is used in the log, and to pass an HTTP request on
    /// to other nodes.
    pub(crate) fn request_name(&self) -> String {
        match self {
            Self::Http { path, .. } => path.clone(),
            Self::Grpc { response, .. } => response.replace("Response", "Request"),
        }
    }

    pub(crate) fn api(&self) -> Api {
        match self {
            Self::Http { path, .. } => Api::of(path),
            Self::Grpc { .. } => Api::BeforeV3,
        }
    }

    /// Response with `data`. For v1, this function puts `data` into a `RestResult`. For v2 and v3,
    /// it returns the plain JSON, and `wrap` adds the envelope later.
    pub(crate) fn data(&self, data: impl Serialize) -> Response {
        match self {
            _ if self.has_envelope() => Response::json(&data),
            Self::Http { config: true, .. } => Response::json_utf8(&RestResult::ok(data)),
            Self::Http { .. } | Self::Grpc { .. } => Response::json(&RestResult::ok(data)),
        }
    }

    /// Whether `wrap` adds the envelope of v2 and v3 to successful responses. Operations use this
    /// to choose between the format of v1 and that of later versions.
    pub(crate) fn has_envelope(&self) -> bool {
        match self {
            Self::Http { envelope, .. } => matches!(envelope, Envelope::Result { .. }),
            Self::Grpc { .. } => false,
        }
    }

    /// Adds the envelope to a response of v2 or v3. A JSON body becomes the field `data`; a text
    /// body becomes a string in `data`.
    pub(crate) fn wrap(&self, response: Response) -> Response {
        match response {
            Response::Http(mut response) if self.has_envelope() => {
                add_envelope(&mut response, self.api());
                Response::Http(response)
            }
            response @ (Response::Http(_) | Response::Grpc(_)) => response,
        }
    }

    /// Response to a successful gRPC request.
    pub(crate) fn ok(&self, fields: impl Serialize) -> Response {
        self.grpc_response(200, 0, None, fields)
    }

    pub(crate) fn grpc_response(
        &self,
        result_code: u16,
        error_code: u16,
        message: Option<&str>,
        fields: impl Serialize,
    ) -> Response {
        let Self::Grpc { request_id, response } = self else {
            unreachable!("the routing table gives operations of gRPC no HTTP form")
        };
        let request_id = request_id.as_deref();
        let success = result_code == 200;
        let body = GrpcBody { result_code, error_code, message, request_id, fields, success };
        Response::Grpc(payload(response, to_json(&body)))
    }

    /// Response to a successful gRPC request whose `serviceInfo` is already encoded.
    pub(crate) fn service_info(&self, message: Option<&'static str>, info: &[u8]) -> Response {
        let Self::Grpc { request_id, response } = self else {
            unreachable!("the routing table gives operations of gRPC no HTTP form")
        };
        let mut json = Vec::with_capacity(info.len() + SERVICE_INFO_FRAME_BYTES);
        json.extend_from_slice(br#"{"resultCode":200,"errorCode":0,"#);
        for (key, value) in [(r#""message":"#, message), (r#""requestId":"#, request_id.as_deref())]
        {
            if let Some(value) = value {
                json.extend_from_slice(key.as_bytes());
                serde_json::to_writer(&mut json, value).expect("writing to memory cannot fail");
                json.push(b',');
            }
        }
        json.extend_from_slice(br#""serviceInfo":"#);
        json.extend_from_slice(info);
        json.extend_from_slice(br#","success":true}"#);
        Response::Grpc(payload(response, json.into()))
    }

    /// Converts an error to a response in the format of this protocol.
    pub(crate) fn error_response(&self, error: &ApiError, unix_ms: u64) -> Response {
        match self {
            Self::Http {
                envelope: Envelope::Result { form } | Envelope::Errors { form }, ..
            } if matches!(
                error.format,
                ErrorFormat::Plain | ErrorFormat::Caused | ErrorFormat::ErrorResponse { .. }
            ) =>
            {
                Response::Http(envelope_error(error, *form))
            }
            Self::Http { .. } if error.format == ErrorFormat::Filter && self.api().is_v3() => {
                Response::Http(envelope_error(error, true))
            }
            Self::Http { envelope: Envelope::Result { .. } | Envelope::Errors { .. }, .. }
                if error.format == ErrorFormat::Filter =>
            {
                Response::Http(http(error.status, None, error.text.clone().into_owned()))
            }
            Self::Http { path, config, .. } => {
                Response::Http(http_error(error, path, *config, unix_ms))
            }
            Self::Grpc { request_id, response } => {
                let (kind, result_code) = match error.format {
                    ErrorFormat::ErrorResponse { result_code } => ("ErrorResponse", result_code),
                    ErrorFormat::Filter
                    | ErrorFormat::Plain
                    | ErrorFormat::Caused
                    | ErrorFormat::Framework => (*response, 500),
                };
                let message = match error.format {
                    ErrorFormat::Filter => format!("Param check invalid:{}", error.text),
                    ErrorFormat::Plain
                    | ErrorFormat::Caused
                    | ErrorFormat::Framework
                    | ErrorFormat::ErrorResponse { .. } => error.text.to_string(),
                };
                Response::Grpc(payload(
                    kind,
                    to_json(&GrpcBody {
                        result_code,
                        error_code: error.grpc_code,
                        message: Some(&message),
                        request_id: request_id.as_deref(),
                        fields: Empty {},
                        success: false,
                    }),
                ))
            }
        }
    }
}

/// Precomputed result of `envelope_head` for a successful response. It is a constant because most
/// responses need it.
const SUCCESS_HEAD: &str = r#"{"code":0,"message":"success","data":"#;

/// Start of an envelope, up to its data.
fn envelope_head(code: u32, message: &str) -> String {
    format!("{{\"code\":{code},\"message\":\"{message}\",\"data\":")
}

fn add_envelope(response: &mut http::Response<Bytes>, api: Api) {
    let mut is_json = false;
    match response.headers_mut().get_mut(CONTENT_TYPE) {
        Some(kind) => {
            is_json = kind.as_bytes().starts_with(JSON.as_bytes());
            if !is_json || api.is_v3() {
                *kind = const { HeaderValue::from_static(JSON) };
            }
        }
        None => add_header(response, "content-type", JSON),
    }
    let (status, body) = (response.status(), response.body());
    let text = || to_json(&String::from_utf8_lossy(body));
    *response.body_mut() = match (status.is_success(), is_json) {
        (true, true) => splice(SUCCESS_HEAD, body, "}"),
        (true, false) => splice(SUCCESS_HEAD, &text(), "}"),
        (false, _) => {
            let (code, message) = ErrorCode::of(status).code_and_text();
            splice(&envelope_head(code, message), &text(), "}")
        }
    };
}

fn envelope_error(error: &ApiError, form: bool) -> http::Response<Bytes> {
    let (code, status, data) = match &error.missing {
        Some((name, kind)) => {
            let data = if form {
                format!("Required parameter '{name}' type {kind} is not present")
            } else {
                format!(
                    "Required request parameter '{name}' for method parameter type {kind} is not present"
                )
            };
            (ErrorCode::ParameterMissing, StatusCode::BAD_REQUEST, data)
        }
        None => {
            let code = error.code.unwrap_or_else(|| ErrorCode::of(error.status));
            (code, error.status, error.text.clone().into_owned())
        }
    };
    let (code, message) = code.code_and_text();
    let data = if data.is_empty() { Bytes::from_static(b"null") } else { to_json(&data) };
    http(status, Some(JSON), splice(&envelope_head(code, message), &data, "}"))
}

fn http_error(error: &ApiError, path: &str, config: bool, unix_ms: u64) -> http::Response<Bytes> {
    match error.format {
        ErrorFormat::Filter => {
            http(error.status, config.then_some(JSON_UTF8), error.text.clone().into_owned())
        }
        ErrorFormat::Plain | ErrorFormat::ErrorResponse { .. } => {
            http(error.status, Some(TEXT), error.text.clone().into_owned())
        }
        ErrorFormat::Caused => http(error.status, Some(TEXT), format!("caused: {};", error.text)),
        ErrorFormat::Framework => {
            #[derive(Serialize)]
            struct Body<'a> {
                timestamp: String,
                status: u16,
                error: &'a str,
                message: &'a str,
                path: &'a str,
            }
            let body = Body {
                timestamp: dates::iso(unix_ms),
                status: error.status.as_u16(),
                error: error.status.canonical_reason().unwrap_or("Error"),
                message: &error.text,
                path,
            };
            http(error.status, Some(if config { JSON_UTF8 } else { JSON }), to_json(&body))
        }
    }
}

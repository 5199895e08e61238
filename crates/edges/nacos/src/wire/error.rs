//! Errors of requests, independent of the protocol. In Nacos, the text of an error depends on the
//! protocol and on the layer that reports it.

use access::Denial;
use base::Limit;
use edge::{BelowFloor, Unavailable};
use http::StatusCode;
use std::borrow::Cow;

/// Refusal or failure of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApiError {
    pub(crate) format: ErrorFormat,
    /// Status over HTTP.
    pub(crate) status: StatusCode,
    /// `errorCode` over gRPC.
    pub(crate) grpc_code: u16,
    /// Human-readable message.
    pub(crate) text: Cow<'static, str>,
    /// Error code for responses in the JSON envelope of v2 and v3. If it is `None`, `status`
    /// determines the code.
    pub(crate) code: Option<ErrorCode>,
    /// Name and Java type of a missing parameter.
    pub(crate) missing: Option<(String, String)>,
    /// The limit that the request exceeded, to be counted in the metrics. Only set if this crate
    /// enforces the limit, because the planes count their own rejections.
    pub(crate) limit: Option<Limit>,
    pub(crate) denial: Option<Denial>,
}

/// Error codes of Nacos's `Result`, used from v2 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorCode {
    ParameterMissing,
    ParameterInvalid,
    NotFound,
    Conflict,
    TooManyGrays,
    GrayRuleInvalid,
    GrayVersionInvalid,
    GrayNameInvalid,
    Weight,
    InstanceNotFound,
    ServiceExists,
    ServiceUnknown,
    ServiceNotEmpty,
    NamespaceIllegal,
    NamespaceUnknown,
    NamespaceExists,
    StateIllegal,
    ServerError,
    McpServerUnknown,
    McpVersionUnknown,
    McpServerExists,
}

impl ErrorCode {
    /// Number and fixed text of the code.
    pub(crate) fn code_and_text(self) -> (u32, &'static str) {
        match self {
            Self::ParameterMissing => (10_000, "parameter missing"),
            Self::ParameterInvalid => (20_002, "parameter validate error"),
            Self::NotFound => (20_004, "resource not found"),
            Self::Conflict => (20_005, "resource conflict"),
            Self::TooManyGrays => (20_010, "config gray version version over max count"),
            Self::GrayRuleInvalid => (20_011, "config gray rule format invalid"),
            Self::GrayVersionInvalid => (20_012, "config gray rule version invalid"),
            Self::GrayNameInvalid => (20_013, "config gray name not recognized"),
            Self::Weight => (21_001, "weight error"),
            Self::InstanceNotFound => (21_003, "instance not found"),
            Self::ServiceExists => (21_007, "service already exist"),
            Self::ServiceUnknown => (21_008, "service not exist"),
            Self::ServiceNotEmpty => (21_009, "service delete failure"),
            Self::NamespaceIllegal => (22_000, "illegal namespace"),
            Self::NamespaceUnknown => (22_001, "namespace not exist"),
            Self::NamespaceExists => (22_002, "namespace already exist"),
            Self::StateIllegal => (23_000, "illegal state"),
            Self::ServerError => (30_000, "server error"),
            Self::McpServerUnknown => (50_000, "MCP server not found"),
            Self::McpVersionUnknown => (50_001, "MCP server version not found"),
            Self::McpServerExists => (50_002, "MCP server has existed"),
        }
    }

    pub(crate) fn of(status: StatusCode) -> Self {
        match status {
            StatusCode::NOT_FOUND => Self::NotFound,
            StatusCode::CONFLICT => Self::Conflict,
            status if status.is_client_error() => Self::ParameterInvalid,
            _ => Self::ServerError,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorFormat {
    /// Error from the parameter filter (module `check`). It is plain text in v1 and v2, and has the
    /// envelope in v3. Over gRPC the text gets the prefix `Param check invalid:`.
    Filter,
    Plain,
    /// `caused: …;`, the format of the config center.
    Caused,
    /// JSON with `timestamp, status, error, message, path`, the format of Spring, Nacos's web
    /// framework.
    Framework,
    /// Over gRPC, the response has the type `ErrorResponse` instead of the request's usual response
    /// type. SDKs treat this as a connection error.
    ErrorResponse {
        /// Value of `resultCode` in the response: 400 or 500.
        result_code: u16,
    },
}

impl ApiError {
    pub(crate) fn new(
        format: ErrorFormat,
        status: StatusCode,
        grpc_code: u16,
        text: impl Into<Cow<'static, str>>,
    ) -> Self {
        Self {
            format,
            status,
            grpc_code,
            text: edge::shorten_error(text.into()),
            code: None,
            missing: None,
            limit: None,
            denial: None,
        }
    }

    /// Sets the error code for responses with an envelope.
    pub(crate) fn with_code(self, code: ErrorCode) -> Self {
        Self { code: Some(code), ..self }
    }

    pub(crate) fn at_limit(self, limit: Limit) -> Self {
        Self { limit: Some(limit), ..self }
    }

    /// Error for a parameter that the parameter filter (module `check`) rejects, for example
    /// because it is too long.
    pub(crate) fn filter(text: String) -> Self {
        Self::new(ErrorFormat::Filter, StatusCode::BAD_REQUEST, 400, text)
    }

    /// The request is invalid.
    pub(crate) fn plain(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorFormat::Plain, StatusCode::BAD_REQUEST, 400, text)
    }

    /// Error for an invalid request, in the `caused: …;` format of the config center.
    pub(crate) fn caused(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorFormat::Caused, StatusCode::BAD_REQUEST, 400, text)
    }

    pub(crate) fn not_found(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorFormat::Plain, StatusCode::NOT_FOUND, 404, text)
    }

    /// Error for a missing or empty parameter, with the text that Nacos's registry uses over HTTP.
    pub(crate) fn required(name: &str) -> Self {
        let missing = Some((name.to_owned(), "String".to_owned()));
        Self { missing, ..Self::plain(format!("Param '{name}' is required.")) }
    }

    /// Error for a missing parameter, with the text that Nacos's config center uses over HTTP. The
    /// status is 500, as in official Nacos 2.5.1, because clients depend on this status. In the
    /// envelope of v2 and v3, the status is 400.
    pub(crate) fn missing(name: &str) -> Self {
        Self::missing_of(name, "String")
    }

    /// Like `missing`, for a parameter whose Java type `kind` is not `String`.
    pub(crate) fn missing_of(name: &str, kind: &str) -> Self {
        let text = format!(
            "Required request parameter &#39;{name}&#39; for method parameter type {kind} is not present"
        );
        let missing = Some((name.to_owned(), kind.to_owned()));
        Self {
            missing,
            ..Self::new(ErrorFormat::Caused, StatusCode::INTERNAL_SERVER_ERROR, 400, text)
        }
    }

    /// Access is denied. The reason is `Denial::NoRight` unless `with_denial` sets another one.
    pub(crate) fn forbidden(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorFormat::Framework, StatusCode::FORBIDDEN, 403, text)
            .with_denial(Denial::NoRight)
    }

    pub(crate) fn no_right() -> Self {
        Self::forbidden("authorization failed!")
    }

    pub(crate) fn with_denial(self, denial: Denial) -> Self {
        Self { denial: Some(denial), ..self }
    }

    /// Nacos supports the request, but Trine does not. Never reported as a success.
    pub(crate) fn unsupported(text: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorFormat::Framework, StatusCode::NOT_IMPLEMENTED, 501, text)
    }

    /// The body is not valid JSON, or does not fit the type of the request.
    pub(crate) fn deserialize() -> Self {
        let text = "errCode: 101, errMsg: Nacos deserialize failed.  ";
        Self::new(
            ErrorFormat::ErrorResponse { result_code: 500 },
            StatusCode::BAD_REQUEST,
            502,
            text,
        )
    }

    /// Error for a node that is still starting. It is sent instead of "not found", which clients
    /// interpret as "deleted".
    pub(crate) fn starting() -> Self {
        let text = "server is starting, please try again later!";
        Self::new(
            ErrorFormat::ErrorResponse { result_code: 500 },
            StatusCode::SERVICE_UNAVAILABLE,
            300,
            text,
        )
    }
}

impl From<Unavailable> for ApiError {
    fn from(why: Unavailable) -> Self {
        let code = match why {
            Unavailable::Starting => return Self::starting(),
            Unavailable::Revoked => return Self::no_right(),
            Unavailable::TooLarge => 400,
            Unavailable::Overloaded | Unavailable::TooManyQueries => 503,
            Unavailable::NoLeader
            | Unavailable::SlowLink
            | Unavailable::OutcomeUnknown
            | Unavailable::DiskFull
            | Unavailable::NotFinalized
            | Unavailable::Stopping => 500,
        };
        let status = match why {
            Unavailable::DiskFull => StatusCode::INSUFFICIENT_STORAGE,
            Unavailable::TooLarge => StatusCode::BAD_REQUEST,
            Unavailable::Revoked => StatusCode::FORBIDDEN,
            Unavailable::Starting
            | Unavailable::NoLeader
            | Unavailable::SlowLink
            | Unavailable::OutcomeUnknown
            | Unavailable::Overloaded
            | Unavailable::TooManyQueries
            | Unavailable::NotFinalized
            | Unavailable::Stopping => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self::new(ErrorFormat::Plain, status, code, why.to_string())
    }
}

impl ApiError {
    /// The node cannot prove the consistency that the read requires. The code is not 300 as for a
    /// starting node, because in the response to a config query, 300 means "not found".
    pub(crate) fn below_floor(below: &BelowFloor) -> Self {
        let text = format!(
            "the node cannot answer with the consistency {}: {below}; try again, or another node",
            below.floor
        );
        Self::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text)
    }

    /// Replaces an empty service list after a restore. Unlike [`Self::starting`], it does not make
    /// SDKs reconnect.
    pub(crate) fn awaiting_providers() -> Self {
        let text = "the cluster was just restored, and providers are still registering: keep your list, and try again";
        Self::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text)
    }

    /// Replaces "not found" for a client that has the config, so that its SDK uses the local copy
    /// instead of deleting it.
    pub(crate) fn unknown_config() -> Self {
        let text = "this cluster has never seen the config: keep your copy until an operator publishes or deletes it";
        Self::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text)
    }

    /// The response does not fit into the output budget.
    pub(crate) fn no_room() -> Self {
        let text = "too many large responses are not read yet: try again in a moment";
        Self::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text)
            .at_limit(edge::limits::OUTPUT)
    }
}

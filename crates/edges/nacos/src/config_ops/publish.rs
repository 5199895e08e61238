//! Publishes a config, or a gray version of it: gRPC `ConfigPublishRequest`, `POST /v1/cs/configs`,
//! `/v2/cs/config`, and `cs/config` and `cs/config/gray` of v3.

use super::{
    clone,
    fields::{CAS_CONFLICT, NOT_FOUND_V3, author, key_of_form, request_of_config, resource},
    import, version,
};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, respond},
    wire::{
        error::{ApiError, ErrorCode, ErrorFormat},
        form::Form,
        json,
        request_json::RequestJson,
        response::{self, Empty, Response, Transport},
    },
};
use config::{CONTENT_TYPES, ConfigKey, Details, DetailsPatch, GrayRule, LabelRule};
use edge::ask::config::{NotPublished, Publish, PublishGray, Published, WithNote};
use http::StatusCode;
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug)]
struct PublishConfig {
    key: ConfigKey,
    content: Arc<str>,
    cas_md5: Option<Arc<str>>,
    details: DetailsPatch,
    /// Rule that selects the clients of a gray version; `None` publishes the formal version.
    gray: Option<GrayRule>,
    /// Author name that the client sent.
    source_user: String,
    /// Reason for the change, for the history; can be empty.
    note: Option<Arc<str>>,
}

request_of_config! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        content: Option<String>,
        #[serde(deserialize_with = "json::text")]
        cas_md5: Option<String>,
        #[serde(deserialize_with = "json::texts")]
        addition_map: BTreeMap<Arc<str>, Arc<str>>,
    }
}

/// Maximum length of the author name that the client sends.
const SOURCE_USER_CHARS_MAX: usize = 128;

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.config();
    fields.filter()?;
    let key = fields.key_or_error()?;
    let Some(content) = body.content else {
        return Err(ApiError::caused("content is blank : null"));
    };
    let get = |name: &str| body.addition_map.get(name).map(|text| &**text);
    Ok(PublishConfig::validate(key, &content, body.cas_md5.as_deref(), get)?.into_operation())
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    if form.flag("import", false)? {
        return import::from_http(form).map(Operation::heavy);
    }
    if form.flag("clone", false)? {
        return clone::from_http(form).map(Operation::heavy);
    }
    from_http_v2(form)
}

pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    let key = key_of_form(form)?;
    let content = form.get("content").ok_or_else(|| ApiError::missing("content"))?;
    // The editor of the 2.x console sends `betaIps` as a header to publish a beta. It also
    // sends `betaIps` as a parameter, even after the beta has ended. So the parameter is
    // ignored in requests from the editor. Only the editor sends the parameter `md5`, which
    // identifies these requests.
    let is_editor = form.get("md5").is_some();
    let get = |name: &str| match name {
        "betaIps" => form.header(name).or_else(|| form.get(name).filter(|_| !is_editor)),
        // v2 spells these names in camel case.
        "config_tags" => form.get(name).or_else(|| form.get("configTags")),
        "src_user" => form.get(name).or_else(|| form.get("srcUser")),
        _ => form.get(name),
    };
    Ok(PublishConfig::validate(key, content, form.header("casMd5"), get)?.into_operation())
}

pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
    let note = form.non_blank("changeMessage").map(Arc::from);
    Ok(PublishConfig { note, ..PublishConfig::read_v3(form)? }.into_operation())
}

/// Publishes a gray version for clients with certain labels.
pub(crate) fn gray(form: &Form) -> Result<Operation, ApiError> {
    let publish = PublishConfig::read_v3(form)?;
    let (name, version) = (form.required("grayName")?.into(), form.required("grayVersion")?.into());
    if form.non_blank("grayType").is_some_and(|kind| kind != version::LABELS_TYPE) {
        let text =
            "invalid grayType: only tagv2 is taken; publish other versions with betaIps or tag";
        return Err(ApiError::caused(text).with_code(ErrorCode::GrayRuleInvalid));
    }
    let expression =
        form.non_blank("grayMatchRuleExp").map_or_else(|| form.required("grayRuleExp"), Ok)?;
    let priority = form.non_blank("grayPriority").map_or(Ok(0), str::parse);
    let priority = priority
        .map_err(|_| ApiError::caused("invalid grayPriority: a number of 32 bits is taken"))?;
    let rule = LabelRule { name, version, expression: expression.into(), priority };
    Ok(PublishConfig { gray: Some(GrayRule::Labels(rule.into())), ..publish }.into_operation())
}

impl PublishConfig {
    fn into_operation(self) -> Operation {
        Operation::new(Guard::write(resource(&self.key)), move |context| self.run(context))
    }

    fn run(self, context: &Context<'_>) -> Next {
        let Self { key, content, cas_md5, details, gray, source_user, note } = self;
        let (content, author) = (content.into(), author(context, &source_user));
        match gray {
            None => {
                let write = Publish { key, content, cas_md5, details, author };
                Step::ask(WithNote { write, note }, confirm)
            }
            Some(rule) => {
                let details = details.over(Details::default());
                Step::ask(PublishGray { key, rule, content, cas_md5, details, author }, confirm)
            }
        }
    }

    fn read_v3(form: &Form) -> Result<Self, ApiError> {
        let key = key_of_form(form)?;
        let content = form.get("content").filter(|content| !content.trim().is_empty());
        let content = content.ok_or_else(|| ApiError::missing("content"))?;
        Self::validate(key, content, form.header("casMd5"), |name| match name {
            "betaIps" => form.header(name),
            "config_tags" => form.get("configTags"),
            "src_user" => form.get("srcUser"),
            _ => form.get(name),
        })
    }

    fn validate<'a>(
        key: ConfigKey,
        content: &str,
        cas_md5: Option<&str>,
        get: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<Self, ApiError> {
        if content.trim().is_empty() {
            return Err(ApiError::caused("content is blank : "));
        }
        let non_blank = |name| get(name).map(str::trim).filter(|text| !text.is_empty());
        let tag = version::tag(get("tag"))?;
        let gray = match non_blank("betaIps") {
            Some(addresses) => Some(GrayRule::Beta(addresses.into())),
            None => tag.map(GrayRule::Tag),
        };
        let text = |name| -> Arc<str> { non_blank(name).unwrap_or_default().into() };
        let encrypted_data_key = text("encryptedDataKey");
        if encrypted_data_key.chars().any(char::is_control) {
            // Control characters are refused, because queries return this key in an HTTP header.
            return Err(ApiError::caused("invalid encryptedDataKey : control characters"));
        }
        let source_user = non_blank("src_user").unwrap_or_default().to_owned();
        if source_user.chars().count() > SOURCE_USER_CHARS_MAX {
            return Err(ApiError::caused(format!(
                "invalid src_user: more than {SOURCE_USER_CHARS_MAX} characters"
            )));
        }
        let content_type = non_blank("type").unwrap_or_default().to_ascii_lowercase();
        let content_type =
            CONTENT_TYPES.iter().find(|known| **known == content_type).unwrap_or(&"text");
        // As in Nacos, only the application and the tags stay if the request does not name them.
        let if_present = |name| get(name).map(|text| text.trim().into());
        let details = DetailsPatch {
            content_type: Some((*content_type).into()),
            encrypted_data_key: Some(encrypted_data_key),
            app_name: if_present("appName"),
            description: Some(text("desc")),
            tags: if_present("config_tags"),
            usage: Some(text("use")),
            effect: Some(text("effect")),
            schema: Some(text("schema")),
            own_keys: None,
        };
        Ok(Self {
            key,
            content: content.into(),
            cas_md5: cas_md5.map(str::trim).filter(|md5| !md5.is_empty()).map(Arc::from),
            details: details.without_empty_key(),
            gray,
            source_user,
            note: None,
        })
    }
}

/// Last step of an operation that publishes.
pub(super) fn confirm(context: &mut Context<'_>, published: Published) -> Next {
    published.map_err(publish_error)?;
    respond(success_response(context.transport))
}

pub(crate) fn publish_error(reason: NotPublished) -> ApiError {
    let error = |status, text: String| ApiError::new(ErrorFormat::Caused, status, 500, text);
    match reason {
        NotPublished::Missing => ApiError::not_found(NOT_FOUND_V3),
        NotPublished::Conflicts(_) => error(StatusCode::INTERNAL_SERVER_ERROR, CAS_CONFLICT.into())
            .with_code(ErrorCode::Conflict),
        NotPublished::QuotaExceeded { bytes_max } => {
            let text = format!(
                "the configs of the namespace would exceed its quota of {bytes_max} bytes: nothing was published; remove some"
            );
            error(StatusCode::INSUFFICIENT_STORAGE, text)
        }
        NotPublished::TooManyVersions { limit } => {
            let text = format!("gray config version is over max count :{limit}");
            ApiError::caused(text).with_code(ErrorCode::TooManyGrays)
        }
        NotPublished::KeyMissing(key) => ApiError::caused(format!(
            "{key} is encrypted, and the new content has no data key: nothing was published; \
             publish it through an SDK with the encryption plugin, or send encryptedDataKey"
        )),
        // This edge starts no rollouts.
        NotPublished::RolloutRefused(_) => {
            error(StatusCode::INTERNAL_SERVER_ERROR, format!("nothing was published: {reason:?}"))
        }
    }
}

/// Response to a successful change of a config.
pub(crate) fn success_response(transport: &Transport) -> Response {
    match transport {
        Transport::Http { .. } => {
            Response::Http(response::http(StatusCode::OK, Some(response::JSON_UTF8), "true"))
        }
        Transport::Grpc { .. } => transport.ok(Empty {}),
    }
}

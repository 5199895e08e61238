//! Results of imports and clones, in the format of Nacos. `ConfigTransfer` publishes the configs.
//!
//! As in Nacos, the response counts the published configs, and lists the skipped and failed ones.
//! Unlike Nacos, Trine never counts a config as published if it was not written.

use crate::{
    operation::{Context, Nacos, Next, respond},
    wire::{
        api::Api,
        error::ApiError,
        response::{Response, RestResult},
    },
};
use edge::{ConfigTransfer, TransferPolicy, UnpublishedConfig, Unrecognized};
use serde::Serialize;

/// Parses a policy. Blank means `Abort`.
///
/// # Errors
/// If the text is not one of the three policies.
pub(crate) fn read_policy(text: Option<&str>) -> Result<TransferPolicy, ApiError> {
    match text.map(str::trim) {
        None | Some("" | "ABORT") => Ok(TransferPolicy::Abort),
        Some("SKIP") => Ok(TransferPolicy::Skip),
        Some("OVERWRITE") => Ok(TransferPolicy::Overwrite),
        Some(other) => {
            let text = format!("invalid policy : {other}: ABORT, SKIP or OVERWRITE is taken");
            Err(ApiError::caused(text))
        }
    }
}

/// Failures that Nacos reports with status 200.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    NamespaceUnknown,
    MetadataIllegal,
    Unreadable,
    Empty,
    NothingSelected,
}

impl Failure {
    fn code_and_text(self, api: Api) -> (u32, &'static str) {
        match self {
            Self::NamespaceUnknown if api.is_v3() => (22_001, "namespace not exist"),
            Self::NamespaceUnknown => (100_001, "目标 namespace 不存在"),
            Self::MetadataIllegal => {
                (100_002, api.name("导入的元数据非法", "Imported metadata is invalid"))
            }
            Self::Unreadable => (100_004, api.name("解析数据失败", "Failed to parse data")),
            Self::Empty => (100_005, api.name("导入的文件数据为空", "Imported file data is empty")),
            Self::NothingSelected => {
                (100_006, api.name("没有选择任何配制", "No configuration selected"))
            }
        }
    }

    /// Response for a failure, with further details if there are any.
    pub(crate) fn response(self, api: Api, details: Option<&str>) -> Response {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Data {
            succ_count: usize,
        }
        #[derive(Serialize)]
        struct Body {
            code: u32,
            message: String,
            data: Data,
        }
        let (code, text) = self.code_and_text(api);
        let message =
            details.map_or_else(|| text.to_owned(), |details| format!("{text}: {details}"));
        Response::json_utf8(&Body { code, message, data: Data { succ_count: 0 } })
    }
}

/// Returns Nacos's text for an unrecognized item of an archive, for example a file that the
/// archive's metadata does not list.
pub(crate) fn unrecognized_name(unrecognized: &Unrecognized) -> String {
    match unrecognized {
        Unrecognized::File(name) | Unrecognized::InvalidPath(name) => name.clone(),
        Unrecognized::NoFile(name) => format!("未在文件中找到: {name}"),
        Unrecognized::NoDescription(name) => format!("未在元数据中找到: {name}"),
    }
}

/// Publishes the configs, and responds with the result. `v1_message` is Nacos's text for a success
/// before v3.
pub(super) fn transfer(
    context: &mut Context<'_>,
    configs: ConfigTransfer,
    unrecognized: Vec<Unrecognized>,
    v1_message: &'static str,
) -> Next {
    configs.run::<Nacos>(context, move |context, (configs, failure)| {
        if let Some(error) = failure.map(ApiError::from) {
            let text =
                format!("{}; {} configs were published before", error.text, configs.published());
            return Err(ApiError { text: text.into(), ..error });
        }
        let success = if context.transport.api().is_v3() {
            RestResult::success(())
        } else {
            RestResult { message: Some(v1_message), ..RestResult::ok(()) }
        };
        respond(result(&configs, &unrecognized, success))
    })
}

fn result(
    configs: &ConfigTransfer,
    unrecognized: &[Unrecognized],
    success: RestResult<()>,
) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct TransferResult<'a> {
        succ_count: usize,
        skip_count: usize,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        fail_data: Vec<Unpublished<'a>>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        skip_data: Vec<Unpublished<'a>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        unrecognized_count: Option<usize>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        unrecognized_data: Vec<UnrecognizedItem>,
    }
    let (failed, skipped) = (configs.failed(), configs.skipped());
    let count = unrecognized.len();
    let item = |other| UnrecognizedItem { item_name: unrecognized_name(other) };
    let data = TransferResult {
        succ_count: configs.published(),
        skip_count: skipped.len(),
        fail_data: failed.iter().map(Unpublished::from).collect(),
        skip_data: skipped.iter().map(Unpublished::from).collect(),
        unrecognized_count: (count > 0).then_some(count),
        unrecognized_data: unrecognized.iter().map(item).collect(),
    };
    let RestResult { code, message, data: () } = success;
    Response::json_utf8(&RestResult { code, message, data })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Unpublished<'a> {
    data_id: &'a str,
    group: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    reason: &'a str,
}

impl<'a> From<&'a UnpublishedConfig> for Unpublished<'a> {
    fn from(config: &'a UnpublishedConfig) -> Self {
        let UnpublishedConfig { key, reason } = config;
        Self { data_id: &key.data_id, group: &key.group, reason }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct UnrecognizedItem {
    item_name: String,
}

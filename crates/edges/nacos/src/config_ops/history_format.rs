//! JSON formats of the changes in the history of a config.

use super::{
    v3_format::{BasicInfo, non_empty},
    version::RuleInfo,
};
use crate::wire::dates;
use config::{Details, GrayRule, HistoryRow};
use serde::Serialize;
use std::borrow::Cow;

pub(super) fn gray_name(row: &HistoryRow) -> String {
    row.gray.as_ref().map_or(String::new(), |rule| rule.name().to_string())
}

/// Nacos's code for the operation (`I`, `U` or `D`), padded with spaces to ten characters.
fn op_type(row: &HistoryRow) -> &'static str {
    match row.operation {
        config::Operation::Insert => "I         ",
        config::Operation::Update | config::Operation::PublishRollout => "U         ",
        config::Operation::Delete => "D         ",
    }
}

fn publish_type(row: &HistoryRow) -> &'static str {
    if row.gray.is_some() { "gray" } else { "formal" }
}

/// JSON format of a change.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct HistoryInfo<'a> {
    id: String,
    last_id: i64,
    data_id: &'a str,
    group: &'a str,
    tenant: &'a str,
    app_name: &'a str,
    md5: Option<&'a str>,
    content: Option<&'a str>,
    src_ip: &'a str,
    src_user: Option<&'a str>,
    op_type: &'static str,
    publish_type: &'static str,
    gray_name: String,
    ext_info: String,
    created_time: String,
    last_modified_time: String,
    encrypted_data_key: Option<&'a str>,
}

/// Converts `row` to Nacos's format. The argument `content` is the row whose config content is
/// shown; with `None`, no content is shown.
pub(super) fn history_info<'a>(
    row: &'a HistoryRow,
    tenant: &'a str,
    content: Option<&'a HistoryRow>,
) -> HistoryInfo<'a> {
    let entry = &row.entry;
    let content = content.map(|row| &row.entry);
    HistoryInfo {
        id: row.revision.0.to_string(),
        last_id: -1,
        data_id: &entry.key.data_id,
        group: &entry.key.group,
        tenant,
        app_name: &entry.details.app_name,
        md5: content.map(|entry| &*entry.md5),
        content: content.map(|entry| &*entry.content),
        src_ip: &entry.author.address,
        src_user: Some(&*entry.author.user).filter(|user| !user.is_empty()),
        op_type: op_type(row),
        publish_type: publish_type(row),
        gray_name: gray_name(row),
        ext_info: ext_info(row.gray.as_ref(), &content.unwrap_or(entry).details),
        created_time: dates::iso(entry.created_ms),
        last_modified_time: dates::iso(entry.modified_ms),
        encrypted_data_key: content.map(|entry| &*entry.details.encrypted_data_key),
    }
}

/// JSON format of a change with the contents before and after it. A missing content is null.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct HistoryDetail<'a> {
    id: String,
    last_id: i64,
    data_id: &'a str,
    group: &'a str,
    tenant: &'a str,
    op_type: &'static str,
    publish_type: &'static str,
    gray_name: String,
    app_name: &'a str,
    src_ip: &'a str,
    src_user: Option<&'a str>,
    original_md5: Option<&'a str>,
    original_content: Option<&'a str>,
    original_encrypted_data_key: Option<&'a str>,
    original_ext_info: Option<String>,
    updated_md5: Option<&'a str>,
    updated_content: Option<&'a str>,
    updated_encrypted_data_key: Option<&'a str>,
    update_ext_info: Option<String>,
    created_time: String,
    last_modified_time: String,
}

pub(super) fn history_detail<'a>(
    row: &'a HistoryRow,
    before: &'a HistoryRow,
    tenant: &'a str,
) -> HistoryDetail<'a> {
    let (original, updated) = match row.operation {
        config::Operation::Insert => (None, Some(row)),
        config::Operation::Update | config::Operation::PublishRollout => (Some(before), Some(row)),
        config::Operation::Delete => (Some(row), None),
    };
    let info = |row: &HistoryRow| ext_info(row.gray.as_ref(), &row.entry.details);
    let key = |row: &'a HistoryRow| &*row.entry.details.encrypted_data_key;
    let HistoryInfo { id, last_id, data_id, group, app_name, src_ip, src_user, op_type, .. } =
        history_info(row, tenant, None);
    let HistoryInfo { publish_type, gray_name, created_time, last_modified_time, .. } =
        history_info(row, tenant, None);
    HistoryDetail {
        id,
        last_id,
        data_id,
        group,
        tenant,
        op_type,
        publish_type,
        gray_name,
        app_name,
        src_ip,
        src_user,
        original_md5: original.map(|row| &*row.entry.md5),
        original_content: original.map(|row| &*row.entry.content),
        original_encrypted_data_key: original.map(key),
        original_ext_info: original.map(info),
        updated_md5: updated.map(|row| &*row.entry.md5),
        updated_content: updated.map(|row| &*row.entry.content),
        updated_encrypted_data_key: updated.map(key),
        update_ext_info: updated.map(info),
        created_time,
        last_modified_time,
    }
}

/// JSON format of a change in the lists of v3.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct V3Change<'a> {
    #[serde(flatten)]
    config: BasicInfo<'a>,
    src_ip: &'a str,
    src_user: Option<&'a str>,
    op_type: &'static str,
    publish_type: &'static str,
}

impl<'a> V3Change<'a> {
    pub(super) fn of(row: &'a HistoryRow) -> Self {
        let mut config = BasicInfo::of(&row.entry);
        (config.id, config.md5) = (row.revision.0.to_string(), None);
        let (src_ip, src_user) = (&row.entry.author.address, non_empty(&row.entry.author.user));
        Self { config, src_ip, src_user, op_type: op_type(row), publish_type: publish_type(row) }
    }
}

/// JSON format of a change in v3, with the content that it replaced.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct V3ChangeDetail<'a> {
    #[serde(flatten)]
    change: V3Change<'a>,
    content: &'a str,
    encrypted_data_key: &'a str,
    gray_name: String,
    ext_info: String,
    #[serde(skip_serializing_if = "str::is_empty")]
    schema: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    change_message: &'a str,
}

impl<'a> V3ChangeDetail<'a> {
    pub(super) fn of(row: &'a HistoryRow, before: &'a HistoryRow) -> Self {
        let config::Entry { content, md5, details, .. } = &before.entry;
        let mut change = V3Change::of(row);
        change.config.md5 = Some(md5);
        Self {
            change,
            content,
            encrypted_data_key: &details.encrypted_data_key,
            gray_name: gray_name(row),
            ext_info: ext_info(row.gray.as_ref(), details),
            schema: &details.schema,
            change_message: &row.note,
        }
    }
}

/// Further properties of a change. Nacos encodes them as a JSON string inside the JSON.
fn ext_info(gray: Option<&GrayRule>, details: &Details) -> String {
    #[derive(Serialize)]
    struct Formal<'a> {
        r#type: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        config_tags: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        desc: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        r#use: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        effect: &'a str,
        #[serde(skip_serializing_if = "str::is_empty")]
        schema: &'a str,
    }
    #[derive(Serialize)]
    struct Gray {
        gray_name: String,
        gray_rule: String,
    }
    #[derive(Serialize)]
    struct Rule<'a> {
        r#type: &'static str,
        expr: Cow<'a, str>,
        version: &'a str,
        priority: String,
    }
    let text = |json: bytes::Bytes| String::from_utf8_lossy(&json).into_owned();
    let Some(rule) = gray else {
        return text(crate::wire::response::to_json(&Formal {
            r#type: &details.content_type,
            config_tags: &details.tags,
            desc: &details.description,
            r#use: &details.usage,
            effect: &details.effect,
            schema: &details.schema,
        }));
    };
    let RuleInfo { r#type, version, expr, priority } = RuleInfo::of(rule);
    let rule_text = Rule { r#type, expr, version, priority: priority.to_string() };
    text(crate::wire::response::to_json(&Gray {
        gray_name: rule.name().to_string(),
        gray_rule: text(crate::wire::response::to_json(&rule_text)),
    }))
}

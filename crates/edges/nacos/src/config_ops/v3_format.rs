//! JSON formats of configs in the admin and console APIs of v3. Ids are strings, because JavaScript
//! rounds large numbers.

use super::version::RuleInfo;
use config::{Entry, Gray};
use serde::Serialize;

/// Config without its content, as lists show it.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BasicInfo<'a> {
    pub(super) id: String,
    namespace_id: &'a str,
    group_name: &'a str,
    data_id: &'a str,
    pub(super) md5: Option<&'a str>,
    r#type: &'a str,
    app_name: &'a str,
    create_time: u64,
    modify_time: u64,
}

impl<'a> BasicInfo<'a> {
    pub(super) fn of(entry: &'a Entry) -> Self {
        Self {
            id: entry.created.0.to_string(),
            namespace_id: &entry.key.namespace,
            group_name: &entry.key.group,
            data_id: &entry.key.data_id,
            md5: Some(&entry.md5),
            r#type: &entry.details.content_type,
            app_name: &entry.details.app_name,
            create_time: entry.created_ms,
            modify_time: entry.modified_ms,
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DetailInfo<'a> {
    #[serde(flatten)]
    basic: BasicInfo<'a>,
    content: &'a str,
    desc: &'a str,
    encrypted_data_key: &'a str,
    create_user: Option<&'a str>,
    create_ip: &'a str,
    config_tags: Option<&'a str>,
    #[serde(skip_serializing_if = "str::is_empty")]
    schema: &'a str,
}

impl<'a> DetailInfo<'a> {
    pub(super) fn of(entry: &'a Entry) -> Self {
        let Entry { content, details, author, .. } = entry;
        Self {
            basic: BasicInfo::of(entry),
            content,
            desc: &details.description,
            encrypted_data_key: &details.encrypted_data_key,
            create_user: non_empty(&author.user),
            create_ip: &author.address,
            config_tags: non_empty(&details.tags),
            schema: &details.schema,
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct GrayInfo<'a> {
    #[serde(flatten)]
    detail: DetailInfo<'a>,
    gray_name: String,
    /// The gray rule as JSON, nested in a string.
    gray_rule: String,
}

impl<'a> GrayInfo<'a> {
    pub(super) fn of(gray: &'a Gray) -> Self {
        Self {
            detail: DetailInfo::of(&gray.entry),
            gray_name: gray.rule.name().to_string(),
            gray_rule: serde_json::to_string(&RuleInfo::of(&gray.rule))
                .expect("texts and a number"),
        }
    }
}

pub(super) fn non_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

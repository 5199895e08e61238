//! Version of a config that a client sees: a gray version that matches the client, or else the
//! formal version.

use crate::{
    operation::Context,
    wire::{error::ApiError, form::Form, response},
};
use config::{Audience, ConfigKey, Entry, GRAY_TAG_CHARS_MAX, Gray, GrayName, GrayRule};
use edge::Views;
use form_urlencoded::byte_serialize;
use serde::Serialize;
use std::{borrow::Cow, sync::Arc};

/// Config as one client sees it.
pub(crate) enum Version {
    Formal(Arc<Entry>),
    Gray(Arc<Gray>),
}

impl Version {
    /// Returns the gray version whose rule matches the client, if any. `audience` contains the
    /// properties of the client.
    pub(crate) fn gray(views: &dyn Views, key: &ConfigKey, audience: &Audience) -> Option<Self> {
        views.grays(key).and_then(|grays| grays.of(audience).cloned()).map(Self::Gray)
    }

    /// Returns the gray version for a request with an explicit tag. Such a request never gets the
    /// formal version. The version of a rollout is also excluded, because it is the future formal
    /// version.
    pub(crate) fn tagged(views: &dyn Views, key: &ConfigKey, audience: &Audience) -> Option<Self> {
        Self::gray(views, key, audience).filter(|version| match version {
            Self::Formal(_) => false,
            Self::Gray(gray) => !matches!(gray.rule, GrayRule::Rollout { .. }),
        })
    }

    /// Returns the version that a client sees: the gray version that matches `audience`, or else
    /// the formal version.
    pub(crate) fn visible(views: &dyn Views, key: &ConfigKey, audience: &Audience) -> Option<Self> {
        Self::gray(views, key, audience).or_else(|| views.config(key).map(Self::Formal))
    }

    pub(crate) fn entry(&self) -> &Entry {
        match self {
            Self::Formal(entry) => entry,
            Self::Gray(gray) => &gray.entry,
        }
    }

    pub(crate) fn is_beta(&self) -> bool {
        match self {
            Self::Formal(_) => false,
            Self::Gray(gray) => matches!(gray.rule, GrayRule::Beta(_)),
        }
    }

    /// Tag of a gray version, encoded for a header.
    pub(crate) fn tag(&self) -> Option<String> {
        match self {
            Self::Formal(_) => None,
            Self::Gray(gray) => match &gray.rule {
                GrayRule::Beta(_) | GrayRule::Rollout { .. } | GrayRule::Labels(_) => None,
                GrayRule::Tag(tag) => Some(byte_serialize(tag.as_bytes()).collect()),
            },
        }
    }

    /// Adds headers that identify a gray version.
    pub(crate) fn add_headers(&self, response: &mut http::Response<bytes::Bytes>) {
        if self.is_beta() {
            response::add_header(response, "isbeta", "true");
        }
        if let Some(tag) = self.tag() {
            response::add_header(response, "tag", &tag);
        }
    }
}

/// Returns the client's properties for matching gray rules. A tag in the request replaces the
/// client's own tag.
pub(crate) fn audience(context: &Context<'_>, requested_tag: Option<&Arc<str>>) -> Audience {
    let own = context.audience();
    Audience { tag: requested_tag.cloned().or(own.tag), ..own }
}

/// Parses a tag. Blank means none.
pub(crate) fn tag(text: Option<&str>) -> Result<Option<Arc<str>>, ApiError> {
    let Some(tag) = text.map(str::trim).filter(|tag| !tag.is_empty()) else { return Ok(None) };
    if !tag.chars().all(|c| c.is_alphanumeric() || "_-.:".contains(c)) {
        return Err(ApiError::caused(format!("invalid tag : {tag}")));
    }
    if tag.chars().count() > GRAY_TAG_CHARS_MAX {
        return Err(ApiError::caused(format!("too long tag, over {GRAY_TAG_CHARS_MAX}")));
    }
    Ok(Some(tag.into()))
}

/// Reads the parameter `grayName`.
pub(crate) fn gray_name(form: &Form) -> Result<GrayName, ApiError> {
    form.required("grayName").map(GrayName::of)
}

/// Nacos's name for the type of rules that match labels.
pub(crate) const LABELS_TYPE: &str = "tagv2";

/// JSON format of a gray rule.
#[derive(Serialize)]
pub(crate) struct RuleInfo<'a> {
    pub(crate) r#type: &'static str,
    pub(crate) version: &'a str,
    pub(crate) expr: Cow<'a, str>,
    pub(crate) priority: i32,
}

impl<'a> RuleInfo<'a> {
    pub(crate) fn of(rule: &'a GrayRule) -> Self {
        let (r#type, version) = match rule {
            GrayRule::Beta(_) => ("beta", "1.0.0"),
            GrayRule::Tag(_) => ("tag", "1.0.0"),
            GrayRule::Rollout { .. } => ("rollout", "1.0.0"),
            GrayRule::Labels(rule) => (LABELS_TYPE, &*rule.version),
        };
        Self { r#type, version, expr: rule.text(), priority: rule.priority().unwrap_or_default() }
    }
}

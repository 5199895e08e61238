//! Validation of requests, independent of the state.

use crate::{
    Author, ConfigKey, Content, Details, GrayName, GrayRule, Refusal, ReviewRefusal, RolloutGuard,
    RolloutPlan, labels, rollout,
};
use std::{sync::Arc, time::Duration};

/// Maximum size of a content in bytes: 10 MiB, as in Nacos. The settings can lower this limit but
/// not raise it, because the size of a log entry is limited too.
pub const CONTENT_BYTES_MAX: usize = 10 << 20;
/// Content types of Nacos. Any other type is stored as `text`.
pub const CONTENT_TYPES: [&str; 8] =
    ["properties", "xml", "json", "text", "html", "yaml", "toml", "unset"];

/// Content type for the extension of a file name.
#[must_use]
pub fn type_by_ending(name: &str) -> Option<&'static str> {
    type_of_extension(name.rsplit_once('.')?.1)
}

/// Content type as people spell it: in any case, or as a file extension such as `yml`.
#[must_use]
pub fn type_by_spelling(written: &str) -> Option<&'static str> {
    let known = CONTENT_TYPES.into_iter().find(|known| known.eq_ignore_ascii_case(written));
    known.or_else(|| type_of_extension(written))
}

fn type_of_extension(ending: &str) -> Option<&'static str> {
    Some(match &*ending.to_ascii_lowercase() {
        "yaml" | "yml" => "yaml",
        "json" => "json",
        "properties" => "properties",
        "toml" => "toml",
        "xml" => "xml",
        "html" | "htm" => "html",
        "txt" | "text" => "text",
        _ => return None,
    })
}

/// Maximum length of the tag of a gray version, in characters.
pub const GRAY_TAG_CHARS_MAX: usize = 16;
/// Maximum length of the address list of a beta version, in characters.
pub const BETA_ADDRESSES_CHARS_MAX: usize = 32_768;

/// Maximum length of the note in which an author explains a change, in characters. Nacos has the
/// same limit.
pub const NOTE_CHARS_MAX: usize = 512;
/// Maximum length of a CAS condition, in characters. An md5 has 32, but a slightly wrong one is
/// reported as a conflict, as in Nacos.
const CAS_MD5_CHARS_MAX: usize = 128;
const TAGS_MAX: usize = 5;
const TAG_CHARS_MAX: usize = 64;
/// Maximum length of an encrypted data key, in characters: eight times the limit of Nacos.
const ENCRYPTED_DATA_KEY_CHARS_MAX: usize = 8192;

/// Checks a version of a config as a publish does, without the limits that depend on the server's
/// settings or state.
///
/// # Errors
/// The refusal that every server would return.
pub fn version(
    key: &ConfigKey,
    content: &Content,
    details: Details,
    rule: Option<&GrayRule>,
) -> Result<(), Refusal> {
    self::key(key)?;
    no_dot_names(key)?;
    let mut version = content.clone().stamp(details);
    self::content(&version.content, CONTENT_BYTES_MAX)?;
    self::details(&mut version.details)?;
    rule.map_or(Ok(()), gray_rule)
}

/// Checks the text of a [stamped](Content::stamp) content.
pub(crate) fn content(content: &str, bytes_max: usize) -> Result<(), Refusal> {
    if content.is_empty() {
        return Err(Refusal::ContentBlank);
    }
    if content.len() > bytes_max {
        return Err(Refusal::ContentTooLarge { bytes: content.len(), bytes_max });
    }
    Ok(())
}

pub(crate) fn key(key: &ConfigKey) -> Result<(), Refusal> {
    let ConfigKey { namespace, group, data_id } = key;
    no_longer_than("tenant", namespace, 128)?;
    no_longer_than("group", group, 128)?;
    no_longer_than("dataId", data_id, 256)
}

/// SDKs cache a config in the file `GROUP/DATA_ID`, where `.` and `..` would lead to another
/// directory. Only publishes are checked, so that a stored config with such a name can still be
/// read and removed.
pub(crate) fn no_dot_names(key: &ConfigKey) -> Result<(), Refusal> {
    for (what, name) in [("group", &key.group), ("dataId", &key.data_id)] {
        if matches!(&**name, "." | "..") {
            return Err(Refusal::DotName { what });
        }
    }
    Ok(())
}

pub(crate) fn author(author: &Author) -> Result<(), Refusal> {
    let Author { user, address } = author;
    no_longer_than("src_user", user, 128)?;
    no_longer_than("src_ip", address, 128)
}

/// Checks a CAS condition, which enters the log as the client has sent it.
pub(crate) fn condition(md5: Option<&str>) -> Result<(), Refusal> {
    no_longer_than("casMd5", md5.unwrap_or_default(), CAS_MD5_CHARS_MAX)
}

pub(crate) fn note(note: &str) -> Result<(), Refusal> {
    no_longer_than("note", note, NOTE_CHARS_MAX)
}

/// Checks the note of a change request, or the reason for a bypass.
pub(crate) fn explanation(what: &'static str, text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(ReviewRefusal::Blank(what).into());
    }
    no_longer_than(what, text, NOTE_CHARS_MAX)
}

pub(crate) fn comment(comment: &str) -> Result<(), Refusal> {
    no_longer_than("comment", comment, NOTE_CHARS_MAX)
}

pub(crate) fn gray_rule(rule: &GrayRule) -> Result<(), Refusal> {
    match rule {
        GrayRule::Beta(addresses) if addresses.trim().is_empty() => Err(Refusal::AddressesBlank),
        GrayRule::Beta(addresses) => no_longer_than("betaIps", addresses, BETA_ADDRESSES_CHARS_MAX),
        GrayRule::Tag(_) | GrayRule::Rollout { .. } => gray_name(&rule.name()),
        GrayRule::Labels(rule) => rule.check().map_err(Refusal::InvalidLabelRule),
    }
}

pub(crate) fn gray_name(name: &GrayName) -> Result<(), Refusal> {
    let tag = match name {
        GrayName::Beta => return Ok(()),
        GrayName::Rollout => return Err(Refusal::RolloutVersion),
        GrayName::Labels(name) => {
            return labels::check_name(name).map_err(Refusal::InvalidLabelRule);
        }
        GrayName::Tag(tag) => tag,
    };
    if !labels::is_word(tag) {
        return Err(Refusal::TagIllegal);
    }
    no_longer_than("tag", tag, GRAY_TAG_CHARS_MAX)
}

pub(crate) fn rollout_plan(plan: &RolloutPlan) -> Result<(), Refusal> {
    let RolloutPlan { steps, interval_ms, guard } = plan;
    if steps.len() > rollout::STEPS_MAX {
        return Err(Refusal::InvalidRollout("it has more than 20 steps"));
    }
    let grows = steps.first().is_some_and(|first| *first > 0) && steps.is_sorted_by(|a, b| a < b);
    if !grows || steps.last() != Some(&100) {
        return Err(Refusal::InvalidRollout("its steps must be growing percentages up to 100"));
    }
    let interval = Duration::from_millis(*interval_ms);
    if interval < rollout::INTERVAL_MIN || interval > rollout::INTERVAL_MAX {
        return Err(Refusal::InvalidRollout("a step must last from 1 s to 7 days"));
    }
    let Some(RolloutGuard { service, max_unhealthy }) = guard else { return Ok(()) };
    if *max_unhealthy as usize > rollout::GUARDED_INSTANCES_MAX {
        return Err(Refusal::InvalidRollout("its guard tolerates more than 10000 instances"));
    }
    no_longer_than("namespace", &service.namespace, 128)?;
    no_longer_than("group", &service.group, 128)?;
    no_longer_than("service", &service.name, 512)
}

pub(crate) fn encrypted_data_key(key: &str) -> Result<(), Refusal> {
    no_longer_than("encryptedDataKey", key, ENCRYPTED_DATA_KEY_CHARS_MAX)
}

/// Checks the lengths and normalizes the content type.
pub(crate) fn details(details: &mut Details) -> Result<(), Refusal> {
    let Details {
        content_type,
        encrypted_data_key,
        app_name,
        description,
        tags,
        usage,
        effect,
        schema,
        own_keys,
    } = details;
    own_keys.check()?;
    self::encrypted_data_key(encrypted_data_key)?;
    no_longer_than("appName", app_name, 128)?;
    no_longer_than("desc", description, 128)?;
    no_longer_than("use", usage, 32)?;
    no_longer_than("effect", effect, 32)?;
    no_longer_than("schema", schema, 32_768)?;
    if tags.split(',').count() > TAGS_MAX {
        return Err(Refusal::TooManyTags { limit: TAGS_MAX });
    }
    tags.split(',').try_for_each(|tag| no_longer_than("config_tags", tag, TAG_CHARS_MAX))?;
    if !CONTENT_TYPES.contains(&&**content_type) {
        *content_type = Arc::from("text");
    }
    Ok(())
}

fn no_longer_than(what: &'static str, text: &str, limit: usize) -> Result<(), Refusal> {
    // The byte length is tested first, because that is cheap and a text never has more characters
    // than bytes.
    if text.len() > limit && text.chars().count() > limit {
        return Err(Refusal::DetailTooLong { what, limit });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_extension_determines_content_type() {
        for (name, content_type) in [
            ("app.yml", Some("yaml")),
            ("a.b.JSON", Some("json")),
            ("b.properties", Some("properties")),
            ("page.htm", Some("html")),
            ("plain", None),
            ("a.conf", None),
            ("yaml", None),
        ] {
            assert_eq!(type_by_ending(name), content_type, "{name}");
            assert!(content_type.is_none_or(|known| CONTENT_TYPES.contains(&known)));
        }
    }

    #[test]
    fn type_is_known_in_any_case_and_as_an_extension() {
        let types = ["yml", "YAML", "Unset", "jsno", "a.json"].map(type_by_spelling);
        assert_eq!(types, [Some("yaml"), Some("yaml"), Some("unset"), None, None]);
    }

    #[test]
    fn details_above_length_limit_are_refused() {
        let with = |set: fn(&mut Details, Arc<str>), text: String| {
            let mut all = Details::default();
            set(&mut all, text.into());
            details(&mut all).err()
        };
        type Set = fn(&mut Details, Arc<str>);
        let table: [(&str, usize, Set); 7] = [
            ("encryptedDataKey", 8192, |d, t| d.encrypted_data_key = t),
            ("appName", 128, |d, t| d.app_name = t),
            ("desc", 128, |d, t| d.description = t),
            ("use", 32, |d, t| d.usage = t),
            ("effect", 32, |d, t| d.effect = t),
            ("schema", 32_768, |d, t| d.schema = t),
            ("config_tags", 64, |d, t| d.tags = t),
        ];
        for (what, limit, set) in table {
            assert_eq!(with(set, "ü".repeat(limit)), None, "{what}: characters count, not bytes");
            let refusal = Some(Refusal::DetailTooLong { what, limit });
            assert_eq!(with(set, "ü".repeat(limit + 1)), refusal);
        }
        assert_eq!(with(|d, t| d.tags = t, "a,b,c,d,e".into()), None);
        let refusal = Some(Refusal::TooManyTags { limit: 5 });
        assert_eq!(with(|d, t| d.tags = t, "a,b,c,d,e,f".into()), refusal);
    }

    #[test]
    fn unknown_content_type_becomes_text() {
        for (given, stored) in
            [("yaml", "yaml"), ("", "text"), ("exe", "text"), ("YAML", "text"), ("unset", "unset")]
        {
            let mut given = Details { content_type: given.into(), ..Details::default() };
            details(&mut given).expect("short");
            assert_eq!(given.content_type.as_ref(), stored);
        }
    }

    #[test]
    fn blank_or_too_large_content_is_refused() {
        let bytes_max = 100;
        let check =
            |text: &str| content(&Content::from(text).stamp(Details::default()).content, bytes_max);
        assert_eq!(check(""), Err(Refusal::ContentBlank));
        assert_eq!(check(" \n\t"), Err(Refusal::ContentBlank));
        assert_eq!(check(&"x".repeat(bytes_max)), Ok(()));
        let (bytes, too_long) = (bytes_max + 1, "x".repeat(bytes_max + 1));
        let refusal = Refusal::ContentTooLarge { bytes, bytes_max };
        assert_eq!(check(&too_long), Err(refusal));
    }
}

//! Nacos's rules for names. All edges enforce them, so that every client can read what another one
//! writes.

use std::borrow::Cow;

/// Rule for one kind of name.
pub struct NameRule {
    /// Maximum length in characters.
    pub chars_max: usize,
    accepts: fn(&str) -> bool,
}

impl NameRule {
    /// Id of a namespace.
    pub const NAMESPACE: Self = Self { chars_max: 64, accepts: |text| has_only(text, "_-") };
    /// Group of services or configs.
    pub const GROUP: Self = Self { chars_max: 128, accepts: is_word };
    /// Data id of a config.
    pub const DATA_ID: Self = Self { chars_max: 256, accepts: is_word };
    /// Cluster name of an instance.
    pub const CLUSTER: Self = Self { chars_max: 64, accepts: |text| has_only(text, "_-") };
    /// Address of an instance, without its port.
    pub const IP: Self = Self { chars_max: 128, accepts: is_printable };
    /// Service name without its group.
    pub const SERVICE: Self = Self {
        chars_max: 512,
        accepts: |text| is_printable(text) && !text.starts_with('@') && !text.contains("@@"),
    };

    /// Whether the name satisfies the rule.
    #[must_use]
    pub fn permits(&self, name: &str) -> bool {
        !self.is_too_long(name) && self.accepts_characters(name)
    }

    /// Checks a name that must not be empty.
    ///
    /// # Errors
    /// The violated part of the rule.
    pub fn check(&self, name: &str) -> Result<(), String> {
        if name.is_empty() {
            Err("it is empty".to_owned())
        } else if self.is_too_long(name) {
            Err(format!("it is longer than {} characters", self.chars_max))
        } else if !self.accepts_characters(name) {
            Err("it contains a character that is not allowed".to_owned())
        } else {
            Ok(())
        }
    }

    /// Whether the name is longer than permitted.
    #[must_use]
    pub fn is_too_long(&self, name: &str) -> bool {
        name.len() > self.chars_max && name.chars().count() > self.chars_max
    }

    /// Whether the name has only permitted characters. Returns `true` for an empty name.
    #[must_use]
    pub fn accepts_characters(&self, name: &str) -> bool {
        (self.accepts)(name)
    }
}

/// Whether the text has only ASCII letters, digits and the `extra` characters.
fn has_only(text: &str, extra: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || extra.as_bytes().contains(&byte))
}

/// Whether the text has only visible letters and digits of any script, and `-_:.`. Nacos accepts
/// only ASCII since 2.3, but older servers hold such names.
fn is_word(text: &str) -> bool {
    text.chars().all(|c| c.is_alphanumeric() && !is_invisible(c) || "-_:.".contains(c))
}

/// Whether the text has no whitespace, control characters or Chinese characters.
fn is_printable(text: &str) -> bool {
    let is_refused =
        |c: char| c.is_whitespace() || c.is_control() || ('\u{4e00}'..='\u{9fa5}').contains(&c);
    !text.chars().any(is_refused)
}

/// Whether a character is normally not shown, or changes the direction of the text around it. Names
/// that differ only by such characters look the same. These are the characters with the Unicode
/// property `Default_Ignorable_Code_Point`.
#[must_use]
pub fn is_invisible(c: char) -> bool {
    matches!(c,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
        | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}'
        | '\u{fff0}'..='\u{fff8}' | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}')
}

/// Quotes a name or a path, if necessary, for a command that a person will paste into a shell.
#[must_use]
pub fn shell_word(text: &str) -> Cow<'_, str> {
    shlex::Quoter::new().allow_nul(true).quote(text).expect("only NUL is an error")
}

/// Maximum length of the text of an error response, in bytes.
const ERROR_BYTES_MAX: usize = 2048;

/// Shortens the text of an error, which can quote input that has passed no check.
#[must_use]
pub fn shorten_error(text: Cow<'_, str>) -> Cow<'_, str> {
    if text.len() <= ERROR_BYTES_MAX {
        return text;
    }
    let end = (0..=ERROR_BYTES_MAX).rfind(|end| text.is_char_boundary(*end)).unwrap_or(0);
    format!("{}…", &text[..end]).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_ids_and_groups_have_letters_of_any_script() {
        for rule in [NameRule::DATA_ID, NameRule::GROUP] {
            for name in ["订单.yaml", "größe", "заказ-1", &"单".repeat(rule.chars_max)] {
                assert!(rule.permits(name), "{name}");
            }
            for name in ["订单／a", "订\u{3000}单", "a\u{3164}", "a\u{202e}", "a+b", "🙂"] {
                assert!(!rule.permits(name), "{name}");
            }
        }
    }
}

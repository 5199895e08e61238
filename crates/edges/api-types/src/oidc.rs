//! Single sign-on with OIDC. These types contain secrets, so they have no debug output.

use crate::Token;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A login that continues in the browser.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OidcLogin {
    /// Login page of the provider.
    pub url: String,
    /// Secret that the client keeps until the provider redirects back.
    pub secret: String,
}

/// Request to finish a login in the browser.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcCode {
    /// The secret from the start of this login.
    pub secret: String,
    /// The parameter `state` of the provider's redirect.
    pub state: String,
    /// The parameter `code` of the provider's redirect.
    pub code: String,
}

/// A login that the user approves on any device with a browser.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeviceLogin {
    /// Page on which the user approves the login.
    pub url: String,
    /// Code that the user enters or confirms there.
    pub user_code: String,
    /// Code with which the client polls.
    pub device_code: String,
    /// Seconds between two polls.
    pub interval_s: u32,
    /// Seconds until the codes expire.
    pub expires_in_s: u32,
}

/// Request for the result of a device login.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DevicePoll {
    /// The device code from the start of this login.
    pub device_code: String,
}

/// Result of a device login.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeviceResult {
    /// The login. Absent until the user has approved it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Token>,
    /// Whether the client must add five seconds to its interval.
    pub slow_down: bool,
}

//! `trine login --sso`: the device flow of OIDC. The server talks to the provider, so the CLI needs
//! no settings for it.

use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::{DeviceLogin, DevicePoll, DeviceResult, Token};
use http::Method;
use std::time::Duration;

/// Seconds by which the interval grows when the provider asks for that (RFC 8628, section 3.5).
const SLOW_DOWN_S: u64 = 5;

pub(super) async fn run(client: &Client) -> Result<Token, Failure> {
    let call = Call::new(Method::POST, &["v1", "login", "oidc", "device"]).anonymous();
    let login: DeviceLogin = client.call(call).await?;
    let advice = format!("open {} and confirm the code {}", login.url, login.user_code);
    output::message(&output::replace_control_characters(&advice));
    let lifetime = Duration::from_secs(login.expires_in_s.into());
    tokio::time::timeout(lifetime, poll(client, login)).await.map_err(|_| {
        Failure::new(
            Exit::Denied,
            "login-refused",
            "not logged in",
            "the code expired before the login was approved",
            "run `trine login --sso` again",
        )
    })?
}

async fn poll(client: &Client, login: DeviceLogin) -> Result<Token, Failure> {
    let request = DevicePoll { device_code: login.device_code };
    let mut interval_s = u64::from(login.interval_s.max(1));
    loop {
        tokio::time::sleep(Duration::from_secs(interval_s)).await;
        let call = Call::new(Method::POST, &["v1", "login", "oidc", "device", "token"]);
        let result: DeviceResult = client.call(call.json(&request).anonymous()).await?;
        if let Some(token) = result.login {
            return Ok(token);
        }
        if result.slow_down {
            interval_s += SLOW_DOWN_S;
        }
    }
}

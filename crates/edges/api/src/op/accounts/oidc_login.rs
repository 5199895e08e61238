//! POST /v1/login/oidc, /v1/login/oidc/code: the authorization code flow of OIDC, for the console.
//! POST /v1/login/oidc/device, /v1/login/oidc/device/token: the device flow, for
//! `trine login --sso`.

use super::login::{external_problem, new_token};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{ClientNetwork, ExternalUser};
use api_types::{DeviceLogin, DevicePoll, DeviceResult, OidcCode, OidcLogin, Token};
use edge::{DeviceState, IdentityError, Password, Right, VerifiedUser, ask::identity};
use std::sync::Arc;

/// Longest code, state or secret. They come from anonymous clients, and stay in memory until the
/// provider has answered.
const FIELD_BYTES_MAX: usize = 8192;

pub(crate) fn begin_code(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::Everyone, |cx| {
        let client = ClientNetwork::of(cx.address);
        Step::ask(identity::BeginCode { client }, |_, login| {
            let login = login.map_err(problem)?;
            json(&OidcLogin { url: login.url, secret: login.secret.0 })
        })
    }))
}

pub(crate) fn redeem_code(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let OidcCode { secret, state, code } =
        request.secret_json("{\"secret\": …, \"state\": …, \"code\": …}")?;
    check_lengths(&[&secret, &state, &code])?;
    Ok(Plan::new(Right::Everyone, |cx| {
        let client = ClientNetwork::of(cx.address);
        let redeem =
            identity::RedeemCode { client, secret: Password(secret), state, code: Password(code) };
        Step::ask(redeem, |cx, user| log_in(cx, user.map_err(problem)?, |token| json(&token)))
    }))
}

pub(crate) fn begin_device(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::Everyone, |cx| {
        let client = ClientNetwork::of(cx.address);
        Step::ask(identity::BeginDevice { client }, |_, login| {
            let login = login.map_err(problem)?;
            json(&DeviceLogin {
                url: login.url,
                user_code: login.user_code,
                device_code: login.device_code.0,
                interval_s: login.interval_s,
                expires_in_s: login.expires_in_s,
            })
        })
    }))
}

pub(crate) fn poll_device(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let DevicePoll { device_code } = request.secret_json("{\"device_code\": …}")?;
    check_lengths(&[&device_code])?;
    Ok(Plan::new(Right::Everyone, |cx| {
        let client = ClientNetwork::of(cx.address);
        let poll = identity::PollDevice { client, device_code: Password(device_code) };
        Step::ask(poll, |cx, state| match state.map_err(problem)? {
            DeviceState::Pending => json(&DeviceResult { login: None, slow_down: false }),
            DeviceState::SlowDown => json(&DeviceResult { login: None, slow_down: true }),
            DeviceState::Approved(user) => log_in(cx, user, |token| {
                json(&DeviceResult { login: Some(token), slow_down: false })
            }),
        })
    }))
}

fn check_lengths(fields: &[&str]) -> Result<(), Problem> {
    if fields.iter().all(|field| (1..=FIELD_BYTES_MAX).contains(&field.len())) {
        return Ok(());
    }
    Err(Problem::invalid(
        "not logged in",
        format!("each field must have 1 to {FIELD_BYTES_MAX} bytes"),
        "begin the login again",
    ))
}

fn log_in(cx: &mut Context<'_>, user: ExternalUser, respond: fn(Token) -> Next) -> Next {
    let claimed = Arc::clone(&user.name);
    Step::admit_external(cx, user, move |cx, admitted| {
        let VerifiedUser { name, access } =
            admitted.map_err(|error| external_problem(error, &claimed))?;
        respond(new_token(cx, &access, name)?)
    })
}

/// Problem of a login whose user is not known yet.
fn problem(error: IdentityError) -> Problem {
    external_problem(error, "")
}

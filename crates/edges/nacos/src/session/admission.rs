//! The steps before the first step of an operation: authentication, freshness, authorization.

use crate::{
    AdmittedRequest,
    operation::{Context, Guard, Next, Start, Step},
    session::credential::Credential,
    wire::{
        error::ApiError,
        login_errors::{no_credential, password_error, token_error},
    },
};
use access::{Action, Principal, Resource, VerifiedLogin};
use base::{Consistency, Freshness};
use edge::{
    Admission, Caller, Login, NodePhase, NotAdmitted, PasswordCheck, PasswordRefusal, Right,
    Source, VerifiedUser, ask,
};
use std::sync::Arc;

/// Runs `start` when the call has passed its [`Guard`].
pub(super) fn begin(context: &mut Context<'_>, start: Start) -> Next {
    let has_floor = context.call.named.is_some_and(|named| named.floor() > Consistency::Stale);
    match (&context.call.guard, context.facts.login) {
        (Guard::None | Guard::Ready, _) if has_floor => Err(not_in_log(Source::Node)),
        (Guard::None, _) => start(context),
        _ if context.views.state() == NodePhase::Starting => Err(ApiError::starting()),
        (Guard::Ready, _) => start(context),
        (Guard::Login(_), Login::Open) => continue_as(context, Ok(Principal::Open), start),
        (Guard::Login(_), Login::Required | Login::Warn) => authenticate(context, start),
    }
}

fn authenticate(context: &mut Context<'_>, start: Start) -> Next {
    let principal = match &context.call.credential {
        Credential::None => Err(no_credential()),
        Credential::OfNode(principal) => Ok(principal.clone()),
        Credential::Token(token) => {
            let access = context.views.access();
            let login = access.verify_login(token, context.now.unix_ms);
            login.map(|login| log_in(context, &access, login)).map_err(token_error)
        }
        Credential::Password { user, password } => {
            return check_password(context, &user.clone(), &password.clone(), start);
        }
    };
    continue_as(context, principal, start)
}

/// Checks a password that came with a request. An open gRPC connection may repeat its password
/// without a new attempt, so that the guesses of others cannot interrupt it. Any other password
/// ends this privilege.
fn check_password(context: &mut Context<'_>, user: &str, password: &str, start: Start) -> Next {
    let access = context.views.access();
    let check = PasswordCheck::new(context.views, context.address().into(), user, password);
    let attempt = check.as_ref().map(|check| check.attempt().clone());
    let previous = context.client.accepted_password.take();
    let repeated =
        previous.filter(|it| Some(it) == attempt.as_ref() && access.login_hash(&it.user).is_some());
    let finish = |context: &mut Context<'_>, user: Result<VerifiedUser, PasswordRefusal>| {
        if context.client.registered && user.as_ref().is_ok_and(|it| it.access.is_local(&it.name)) {
            context.client.accepted_password = attempt;
        }
        context.call.login = user.as_ref().ok().map(|user| Ok(Arc::clone(&user.name)));
        let principal = user.map(|user| {
            let authorization = user.access.authorization(user.name);
            log_in(context, &user.access, VerifiedLogin { authorization, session: None })
        });
        continue_as(context, principal.map_err(password_error), start)
    };
    match repeated {
        Some(attempt) => finish(context, Ok(VerifiedUser { name: attempt.user, access })),
        None => Step::check_password(context, check, finish),
    }
}

/// Returns the principal of an authenticated user, and keeps the authorization if the call depends
/// on it.
fn log_in(
    context: &mut Context<'_>,
    access: &Arc<access::View>,
    login: VerifiedLogin,
) -> Principal {
    let principal = login.authorization.principal();
    if context.client.registered {
        context.client.logins.record(access, &login);
    }
    if context.call.is_write() && guest_purpose(context).is_none() {
        context.call.authorization = Some(login.authorization.clone());
    }
    context.call.verified = Some(login);
    principal
}

fn continue_as(
    context: &mut Context<'_>,
    principal: Result<Principal, ApiError>,
    start: Start,
) -> Next {
    context.call.principal = principal.or_else(|error| guest(context, error))?;
    admit(context, None, start)
}

fn admit(context: &mut Context<'_>, waited: Option<Freshness>, start: Start) -> Next {
    let call = &mut *context.call;
    let Guard::Login(requirement) = &call.guard else { return start(context) };
    let caller = Caller { principal: &call.principal, token: call.token(), seen: call.seen };
    match requirement.admit(context.now, context.views, caller, waited) {
        Ok(Admission::Wait(consistency)) => {
            Step::ask(ask::Fresh { consistency }, |context, fresh| {
                admit(context, Some(fresh), start)
            })
        }
        Ok(Admission::Run(freshness)) => {
            // Some reads need the right to write. They report their level if the client has named
            // one.
            call.freshness = freshness.filter(|_| !call.is_write() || call.named.is_some());
            start(context)
        }
        Err(NotAdmitted::Token(error)) => continue_as(context, Err(token_error(error)), start),
        Err(NotAdmitted::Right(..)) => continue_as(context, Err(ApiError::no_right()), start),
        Err(NotAdmitted::NotInLog(source)) => Err(not_in_log(source)),
        Err(NotAdmitted::BelowFloor(below)) => {
            call.freshness = Some(below.freshness);
            Err(ApiError::below_floor(&below))
        }
    }
}

/// Checks a call again after it has waited for a worker.
pub(crate) fn readmit(context: &mut Context<'_>) -> Result<(), ApiError> {
    let call = &*context.call;
    let Guard::Login(requirement) = &call.guard else { return Ok(()) };
    match requirement.readmit(context.now, context.views, &call.principal, call.token()) {
        Ok(applied) => {
            if let Some(freshness) = &mut context.call.freshness {
                freshness.applied = freshness.applied.max(applied);
            }
        }
        Err(_) if guest_purpose(context).is_some() => context.call.principal = Principal::Guest,
        Err(NotAdmitted::Token(error)) => return Err(token_error(error)),
        Err(_) => return Err(ApiError::no_right()),
    }
    Ok(())
}

fn not_in_log(source: Source) -> ApiError {
    let data = if source == Source::Registry { "ephemeral instances are" } else { "this data is" };
    ApiError::plain(format!(
        "Param 'consistency' is illegal, it should be stale, because {data} not in the replicated log."
    ))
}

/// Lets a denied call continue as [`Principal::Guest`] if the login mode is `Login::Warn` and
/// guests may make the call.
fn guest(context: &mut Context<'_>, error: ApiError) -> Result<Principal, ApiError> {
    let (Some(why), Some(purpose)) = (error.denial, guest_purpose(context)) else {
        return Err(error);
    };
    let call = &context.call;
    let denied = call.denied_request(context.facts, context.transport, why);
    let agent = if call.agent.is_empty() { &context.client.agent } else { &call.agent };
    context.call.admitted = Some(AdmittedRequest { denied, agent: Arc::clone(agent), purpose });
    Ok(Principal::Guest)
}

/// The purpose of a call that is admitted even without a valid login. `None` for other calls.
fn guest_purpose(context: &Context<'_>) -> Option<&'static str> {
    let right = context.call.guard.right();
    let is_admitted =
        context.facts.login == Login::Warn && right.check(context.views, &Principal::Guest).is_ok();
    purpose(right).filter(|_| is_admitted)
}

/// Short description of a call, for the warning about a missing or invalid login. `None` if its
/// resources are not known yet.
fn purpose(right: &Right) -> Option<&'static str> {
    Some(match (right.resources().first()?, right.action()?) {
        (Resource::Service { .. }, Action::Read) => "read services",
        (Resource::Service { .. }, Action::Write) => "write services",
        (Resource::Config { .. }, Action::Read) => "read configs",
        (Resource::Config { .. }, Action::Write) => "write configs",
        (_, _) => "use locks",
    })
}

//! Requests to identity providers: see [`crate::IdentityRequest`].

use super::{Failure, unavailable};
use crate::{
    CodeLogin, DeviceLogin, DeviceState, HostReply, HostRequest, IdentityError,
    IdentityReply as Reply, IdentityRequest as Request, Password,
};
use access::ExternalUser;
use std::sync::Arc;

requests! {
    Bind { user: Arc<str>, password: Password } -> ExternalUser { Reply::User(user) => user }
    BeginCode {} -> CodeLogin { Reply::CodeLogin(login) => login }
    RedeemCode { secret: Password, state: String, code: Password } -> ExternalUser { Reply::User(user) => user }
    BeginDevice {} -> DeviceLogin { Reply::DeviceLogin(login) => login }
    PollDevice { device_code: Password } -> DeviceState { Reply::DeviceState(state) => state }
}

type Answer<T> = Result<T, IdentityError>;

fn wrap(request: Request) -> crate::Request {
    HostRequest::Identity(request).into()
}

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<Answer<T>, Failure> {
    let crate::Reply::Host(HostReply::Identity(reply)) = reply else {
        return Err(unavailable(reply));
    };
    Ok(reply.map(answer))
}

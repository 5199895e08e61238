//! Requests to identity providers: see [`crate::IdentityRequest`].

use super::{Failure, unavailable};
use crate::{
    CodeLogin, DeviceLogin, DeviceState, HostReply, HostRequest, IdentityError,
    IdentityReply as Reply, IdentityRequest as Request, Password,
};
use access::{ClientNetwork, ExternalUser};
use std::sync::Arc;

requests! {
    Bind { client: ClientNetwork, user: Arc<str>, password: Password }
        [(Request::Bind { user, password }, client)] -> ExternalUser { Reply::User(user) => user }
    BeginCode { client: ClientNetwork }
        [(Request::BeginCode, client)] -> CodeLogin { Reply::CodeLogin(login) => login }
    RedeemCode { client: ClientNetwork, secret: Password, state: String, code: Password }
        [(Request::RedeemCode { secret, state, code }, client)] -> ExternalUser { Reply::User(user) => user }
    BeginDevice { client: ClientNetwork }
        [(Request::BeginDevice, client)] -> DeviceLogin { Reply::DeviceLogin(login) => login }
    PollDevice { client: ClientNetwork, device_code: Password }
        [(Request::PollDevice { device_code }, client)] -> DeviceState { Reply::DeviceState(state) => state }
}

type Answer<T> = Result<T, IdentityError>;

fn wrap((request, client): (Request, ClientNetwork)) -> crate::Request {
    HostRequest::Identity(request, client).into()
}

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<Answer<T>, Failure> {
    let crate::Reply::Host(HostReply::Identity(reply)) = reply else {
        return Err(unavailable(reply));
    };
    Ok(reply.map(answer))
}

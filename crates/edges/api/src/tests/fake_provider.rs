//! An identity provider that authenticates everyone as `ann`.

use access::{ExternalUser, NO_PASSWORD, Origin, Provider, User, View};
use edge::{
    CodeLogin, DeviceLogin, DeviceState, HostReply, IdentityReply, IdentityRequest, Password, Reply,
};

fn ann() -> ExternalUser {
    let roles = ["reader".into()].into();
    ExternalUser { name: "ann".into(), provider: Provider::Oidc, subject: "1".into(), roles }
}

/// Adds `ann`, as an earlier login would have.
pub(super) fn add_user(access: &mut View) {
    let ExternalUser { name, provider, subject, roles } = ann();
    access.users.insert(name.clone(), User::new(NO_PASSWORD.into()));
    access.origins.insert(name.clone(), Origin::External { provider, subject });
    access.roles.insert(name, roles);
}

pub(super) fn answer(request: &IdentityRequest) -> Reply {
    let url = "https://sso.example.com".to_owned();
    let secret = Password("secret".to_owned());
    let reply = match request {
        IdentityRequest::Bind { .. } | IdentityRequest::RedeemCode { .. } => {
            IdentityReply::User(ann())
        }
        IdentityRequest::BeginCode => IdentityReply::CodeLogin(CodeLogin { url, secret }),
        IdentityRequest::BeginDevice => IdentityReply::DeviceLogin(DeviceLogin {
            url,
            user_code: "ABCD".to_owned(),
            device_code: secret,
            interval_s: 5,
            expires_in_s: 600,
        }),
        IdentityRequest::PollDevice { .. } => {
            IdentityReply::DeviceState(DeviceState::Approved(ann()))
        }
    };
    HostReply::Identity(Ok(reply)).into()
}

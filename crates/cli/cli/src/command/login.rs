//! `trine login`, `trine logout`.

mod device;

use super::shared::{password, revocation};
use crate::{
    client::{self, Call, Client},
    options::GlobalOptions,
    output::{self, Format},
    problem::Failure,
};
use api_types::{Credentials, RevocationResult, Token};
use http::Method;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct LoginArgs {
    /// Name of the user
    #[arg(default_value = "nacos")]
    user: String,
    /// File with the password; default: prompt, or standard input
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Log in with single sign-on, in a browser on any device
    #[arg(long, conflicts_with_all = ["user", "password_file"])]
    sso: bool,
    /// Use this login for another node of the same cluster, too; the default scheme is that of
    /// --server; can be repeated
    #[arg(long, value_name = "URL")]
    also: Vec<String>,
}

pub(crate) async fn login(global: &GlobalOptions, args: LoginArgs) -> Result<(), Failure> {
    let client = Client::anonymous(global)?;
    let also = args.also.iter().map(|address| client.further_server(address));
    let also = also.collect::<Result<Vec<_>, _>>()?;
    let token: Token = if args.sso {
        device::run(&client).await?
    } else {
        let prompt = format!("password of {} at {}", args.user, client.servers()[0]);
        let password = password::read(args.password_file.as_deref(), &prompt)?;
        let credentials = Credentials { username: args.user.into(), password };
        let call = Call::new(Method::POST, &["v1", "login"]).json(&credentials).anonymous();
        client.call(call).await?
    };
    if global.output == Format::Json {
        output::json(&token);
    }
    let result = format!("logged in as {} until {}", token.username, token.expires_at);
    let servers = [client.servers(), &also].concat();
    let path = client::store_login(&servers, &token, &client.tls_options())?;
    output::message(&format!("{result}; the token is in {}", path.display()));
    if servers != [client::Server::default()] {
        let urls: Vec<_> = servers.iter().map(ToString::to_string).collect();
        output::message(&format!(
            "commands use {} by default, until `trine logout`",
            urls.join(",")
        ));
    }
    Ok(())
}

/// Forgets the login even if it cannot be revoked, because its servers may be gone.
pub(crate) async fn logout(global: &GlobalOptions) -> Result<(), Failure> {
    let revoked = revoke(global).await;
    let mut changed = false;
    for server in &global.servers()? {
        changed |= client::remove_login(server)?;
    }
    let unconfirmed = revoked.map_err(|failure| {
        failure.with_what("the login is forgotten, but its token was not revoked").with_next(
            "a copy of the token stays valid until it expires. To end it now, change the password",
        )
    })?;
    revocation::print(
        &RevocationResult { changed, unconfirmed },
        "logged out",
        "there was no login for this server",
    );
    Ok(())
}

/// Returns the nodes that have not confirmed.
async fn revoke(global: &GlobalOptions) -> Result<Vec<String>, Failure> {
    let Some(client) = Client::of_stored_login(global)? else { return Ok(Vec::new()) };
    match client.call::<RevocationResult>(Call::new(Method::POST, &["v1", "logout"])).await {
        Ok(result) => Ok(result.unconfirmed),
        // The token has ended already.
        Err(failure) if failure.code() == "unauthenticated" => Ok(Vec::new()),
        Err(failure) => Err(failure),
    }
}

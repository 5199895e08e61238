//! `trine cluster rotate-token-key`.

use crate::{
    client::{Call, Client},
    command::shared::revocation,
    options, output,
    problem::Failure,
};
use api_types::TokenKeyRotation;
use http::Method;
use std::time::Duration;

/// Treatment of the existing login tokens.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Keep the old key valid for this time, at most 24h. Less than 5h ends some logins early
    #[arg(long, default_value = "6h", value_parser = options::duration, value_name = "DURATION")]
    grace: Duration,
    /// End all logins immediately, including your own. Some SDKs need a restart to log in again
    #[arg(long, conflicts_with = "grace")]
    now: bool,
}

pub(crate) async fn run(client: &Client, args: &Args) -> Result<(), Failure> {
    let (grace_ms, done) = if args.now {
        output::message(&format!(
            "warning: connected instances stay listed, but pushes and HTTP heartbeats need a new login. {}",
            revocation::SDK_WARNING
        ));
        (0, "rotated: all logins have ended. Next: `trine login`")
    } else {
        (args.grace.as_millis() as u64, "rotated: the old key is valid until the grace period ends")
    };
    let call = Call::new(Method::POST, &["v1", "cluster", "token-key"]);
    revocation::send(client, call.json(&TokenKeyRotation { grace_ms }), done, "nothing to change")
        .await?;
    Ok(())
}

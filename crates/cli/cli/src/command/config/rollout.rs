//! `trine config rollout start|status|stop`.

use super::{ConfigArgs, content::text_content, options::PublishOptions};
use crate::{
    client::Client,
    command::{review::ReviewOptions, service, shared::known_namespace},
    options::duration,
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{Rollout, RolloutGuard, RolloutStart, RolloutState, WriteResult};
use clap::Subcommand;
use http::Method;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// Pause between two requests for the progress.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The command gives up when this many progress requests in a row have failed. Requests can fail
/// for a while, for example during a leader election.
const FAILURES_MAX: u32 = 30;
/// Maximum number of instances that an error lists.
const NAMED_MAX: usize = 10;

/// Commands for rollouts.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Publish content to a growing share of the clients, and show the progress until the rollout
    /// ends. An interrupt stops only this command, not the rollout
    Start {
        #[command(flatten)]
        config: ConfigArgs,
        #[command(flatten)]
        start: Box<StartArgs>,
        #[command(flatten)]
        options: PublishOptions,
        #[command(flatten)]
        review: ReviewOptions,
    },
    /// Show the state of the running rollout, or the result of the last one
    Status {
        #[command(flatten)]
        config: ConfigArgs,
        /// Show the progress until the rollout ends. The exit code is 0 only if the content was
        /// published to all clients
        #[arg(long)]
        wait: bool,
    },
    /// Roll back the running rollout: all clients get the former content again
    Stop(ConfigArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct StartArgs {
    /// File with the content, or - for standard input, which is the default
    file: Option<PathBuf>,
    /// Content as text
    #[arg(long, conflicts_with = "file", value_name = "TEXT")]
    content: Option<String>,
    /// Key of an encrypted content, as `-o json` shows it; "" for plain text in place of an
    /// encrypted content
    #[arg(long, value_name = "KEY")]
    encrypted_data_key: Option<Arc<str>>,
    /// Share of the clients during each step, in percent
    #[arg(long, value_delimiter = ',', default_value = "10,50,100", value_name = "PERCENT")]
    steps: Vec<u8>,
    /// Duration of each step
    #[arg(long, default_value = "5m", value_parser = duration, value_name = "DURATION")]
    interval: Duration,
    /// Roll back the rollout if instances of this service become unhealthy; NAME or GROUP@@NAME
    #[arg(long, value_name = "SERVICE")]
    guard: Option<Arc<str>>,
    /// Number of instances of the --guard service that may become unhealthy without a rollback
    #[arg(long, default_value_t = 0, requires = "guard", value_name = "COUNT")]
    max_unhealthy: u32,
    /// Do not wait for the rollout to end
    #[arg(long)]
    no_wait: bool,
}

pub(super) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::Start { config, start, options, review } => {
            known_namespace::require(client, &config.scope.namespace.namespace).await?;
            let no_wait = start.no_wait;
            let call =
                options.add_to(config.call(Method::POST, &["rollout"])).json(&rollout(*start)?);
            let Some(written) = review.send::<WriteResult>(client, call).await? else {
                return Ok(());
            };
            if no_wait || !written.changed {
                service::print_write_result(format, &written, "started", "nothing was started");
                return Ok(());
            }
            follow(client, format, &config).await
        }
        Verb::Status { config, wait: true } => follow(client, format, &config).await,
        Verb::Status { config, wait: false } => {
            print(format, &read(client, &config).await?);
            Ok(())
        }
        Verb::Stop(config) => {
            let call = config.call(Method::DELETE, &["rollout"]);
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(
                format,
                &written,
                "rolled back",
                "there was nothing to roll back",
            );
            Ok(())
        }
    }
}

fn rollout(start: StartArgs) -> Result<RolloutStart, Failure> {
    let StartArgs {
        file,
        content: text,
        encrypted_data_key,
        steps,
        interval,
        guard,
        max_unhealthy,
        ..
    } = start;
    let content = text_content(text, file.as_deref())?;
    let guard = guard.map(|service| RolloutGuard { service, max_unhealthy });
    let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
    Ok(RolloutStart { content: content.into(), encrypted_data_key, steps, interval_ms, guard })
}

async fn read(client: &Client, config: &ConfigArgs) -> Result<Rollout, Failure> {
    client.call(config.call(Method::GET, &["rollout"])).await
}

/// Prints the progress until the rollout ends. Succeeds only if the content was published to all
/// clients.
async fn follow(client: &Client, format: Format, config: &ConfigArgs) -> Result<(), Failure> {
    let (mut printed, mut failures) = (None, 0);
    loop {
        match read(client, config).await {
            Ok(rollout) => {
                failures = 0;
                if printed.as_ref() != Some(&rollout) {
                    print(format, &rollout);
                }
                if !matches!(rollout.state, RolloutState::Pending | RolloutState::Running) {
                    return result(&rollout);
                }
                printed = Some(rollout);
            }
            Err(failure) => {
                failures += 1;
                let may_recover = matches!(failure.exit, Exit::Unavailable | Exit::TimedOut);
                if !may_recover || failures >= FAILURES_MAX {
                    return Err(failure);
                }
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn print(format: Format, rollout: &Rollout) {
    if format == Format::Json {
        return output::json_line(rollout);
    }
    let Rollout { state, percent, unhealthy, changed_at, changed_by, .. } = rollout;
    let mut line = match state {
        RolloutState::Pending => "waiting for the first step".to_owned(),
        RolloutState::Running => format!("{percent}% of the clients have the new content"),
        RolloutState::Published => "published to all clients".to_owned(),
        RolloutState::GuardFailed => "rolled back by its guard".to_owned(),
        RolloutState::Stopped => format!("rolled back by {}", user(changed_by)),
        RolloutState::Replaced => {
            format!("ended, because {} has changed the config", user(changed_by))
        }
    };
    if !unhealthy.is_empty() {
        line += &format!(", unhealthy instances: {}", unhealthy.len());
    }
    output::line(&format!("{changed_at}  {line}"));
}

fn user(name: &str) -> &str {
    if name.is_empty() { "an unknown user" } else { name }
}

fn result(rollout: &Rollout) -> Result<(), Failure> {
    let data_id = &rollout.data_id;
    let (exit, code, why, next) = match rollout.state {
        RolloutState::Pending | RolloutState::Running | RolloutState::Published => return Ok(()),
        RolloutState::GuardFailed => {
            let named = rollout.unhealthy.iter().take(NAMED_MAX).map(|address| &**address);
            let named = named.collect::<Vec<_>>().join(", ");
            let why = format!("too many instances became unhealthy: {named}");
            (Exit::Failed, "guard-failed", why, "check these instances and the new content")
        }
        RolloutState::Stopped => {
            let why = format!("{} has rolled it back", user(&rollout.changed_by));
            (Exit::Conflict, "stopped", why, "start it again, if this was not intended")
        }
        RolloutState::Replaced => {
            let why = format!("{} has changed the config", user(&rollout.changed_by));
            (Exit::Conflict, "replaced", why, "compare both contents: `trine config history`")
        }
    };
    let what = format!("the new content of {data_id} was not published to all clients");
    Err(Failure::new(exit, code, what, why, next))
}

//! `trine lock run KEY -- COMMAND`: runs a command while a lock is held.
//!
//! The client counts the lease from just before it sends each request, so the lease never ends
//! earlier on the server than on the client. The lock is renewed after a third of its ttl. After a
//! wait that long, the command starts only once a renewal has succeeded.
//!
//! If renewals fail until only a sixth of the ttl is left, the command gets SIGTERM, and then
//! SIGKILL at the end of the lease. If the server reports that the lock is lost, the command gets
//! SIGTERM at once, and SIGKILL after 5 seconds. Windows has no SIGTERM, so the command is killed
//! in its place.
//!
//! Only the command itself gets the signals, not its child processes. So writes can still happen
//! after the lease has ended. The fencing token protects against such writes.

use super::{LockArgs, millis};
use crate::{
    client::{Call, Client},
    output,
    platform::{self, Job, Stop, StopSignals},
    problem::{Exit, Failure},
};
use api_types::{Grant, Renewal, WriteResult};
use http::Method;
use std::{
    ffi::OsString,
    io::{self, IsTerminal},
    process::{Child, Command, ExitCode, ExitStatus},
    sync::Arc,
    time::Duration,
};
use tokio::time::{Instant, sleep_until, timeout_at};

/// Maximum time that one request waits for the lock. A longer wait takes several requests.
const WAIT_MAX: Duration = Duration::from_secs(240);
/// Delay before the next attempt to reach a server.
const RETRY: Duration = Duration::from_secs(1);
/// Time for the command to exit after the server has reported that the lock is lost.
const GRACE: Duration = Duration::from_secs(5);

/// Lock that is currently held.
#[derive(Debug)]
struct Lease {
    key: String,
    token: u64,
    ttl: Duration,
    /// End of the lease. After the server has reported the lock as lost, the time at which the
    /// command gets SIGKILL.
    until: Instant,
    renew_at: Instant,
    /// Whether the server has reported the lock as lost, so there is nothing to release.
    is_lost: bool,
}

/// Reason why the command ended.
enum Outcome {
    Exited,
    /// The command was stopped because the lock was lost. The text explains the loss.
    Stopped(String),
}

/// Acquires a lock, with several requests if necessary. Also returns the time of the last request.
pub(crate) async fn acquire(
    client: &Client,
    args: &LockArgs,
    owner: &Arc<str>,
) -> Result<(Grant, Instant), Failure> {
    let until = Instant::now() + args.wait.unwrap_or_default();
    loop {
        let requested_at = Instant::now();
        let wait = until.saturating_duration_since(requested_at).min(WAIT_MAX);
        let failure = match client.with_more_time(wait).call(args.call(owner, wait)).await {
            Ok(grant) => return Ok((grant, requested_at)),
            Err(failure) => failure,
        };
        let is_held = failure.code() == "held";
        let is_retryable = is_held || matches!(failure.exit, Exit::Unavailable | Exit::TimedOut);
        if !is_retryable || Instant::now() + RETRY >= until {
            return Err(failure);
        }
        if !is_held {
            sleep_until(Instant::now() + RETRY).await;
        }
    }
}

pub(crate) async fn run(
    client: &Client,
    args: &LockArgs,
    command: &[OsString],
) -> Result<ExitCode, Failure> {
    let owner = args.owner()?;
    let (grant, requested_at) = acquire(client, args, &owner).await?;
    run_and_release(client, Lease::new(&grant, requested_at), command).await
}

/// Releases the lock on every path, because other clients would otherwise wait for it to expire.
async fn run_and_release(
    client: &Client,
    mut lease: Lease,
    command: &[OsString],
) -> Result<ExitCode, Failure> {
    let result = run_with_lease(client, &mut lease, command).await;
    lease.release(client).await;
    result
}

async fn run_with_lease(
    client: &Client,
    lease: &mut Lease,
    command: &[OsString],
) -> Result<ExitCode, Failure> {
    lease.renew_if_late(client).await.map_err(|why| not_started_error(lease, &why))?;
    // Listens first, because a later error or signal would leave the command unsupervised.
    let signals = StopSignals::listen().map_err(|error| process_error(&error))?;
    let child = spawn(command, lease)?;
    let (status, outcome) = supervise(client, lease, child, signals).await?;
    match outcome {
        Outcome::Exited => Ok(exit_code(status)),
        Outcome::Stopped(why) => Err(lost_error(lease, &why)),
    }
}

fn spawn(command: &[OsString], lease: &Lease) -> Result<Child, Failure> {
    let (program, args) = command.split_first().expect("clap requires a command");
    Command::new(program)
        .args(args)
        .env("TRINE_FENCING_TOKEN", lease.token.to_string())
        .env("TRINE_LOCK_KEY", &lease.key)
        .spawn()
        .map_err(|error| {
            Failure::usage(
                "the command could not be started",
                format!("{}: {error}", program.display()),
                "check its name and permissions",
            )
        })
}

/// Renews the lock while the command runs, and forwards signals to the command.
async fn supervise(
    client: &Client,
    lease: &mut Lease,
    child: Child,
    mut signals: StopSignals,
) -> Result<(ExitStatus, Outcome), Failure> {
    let mut job = Job::new(child);
    let outcome = loop {
        tokio::select! {
            biased;
            () = job.exited() => break Outcome::Exited,
            // Does not forward SIGINT on a terminal, because the terminal already sends it to the
            // command.
            stop = signals.recv() => if stop != Stop::Interrupt || !io::stdin().is_terminal() {
                job.send(stop);
            },
            renewal = lease.renew_when_due(client, lease.stop_at()) => match renewal {
                RenewalOutcome::Renewed => {}
                RenewalOutcome::Unreachable => {}
                RenewalOutcome::Lost(why) => {
                    output::message(&format!("the lock {} is lost: {why}; the command is stopped", lease.key));
                    job.send(Stop::Terminate);
                    if timeout_at(lease.until, job.exited()).await.is_err() {
                        job.send(Stop::Kill);
                        job.exited().await;
                    }
                    break Outcome::Stopped(why);
                }
            },
        }
    };
    // The command has exited, so this does not block.
    let status = job.wait().map_err(|error| process_error(&error))?;
    Ok((status, outcome))
}

/// Exit code as a shell reports it.
fn exit_code(status: ExitStatus) -> ExitCode {
    let code = platform::exit_code(status);
    ExitCode::from(code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
}

enum RenewalOutcome {
    Renewed,
    /// The server was unreachable, but there is time for another attempt.
    Unreachable,
    Lost(String),
}

impl Lease {
    fn new(grant: &Grant, requested_at: Instant) -> Self {
        let ttl = Duration::from_millis(grant.ttl_ms);
        Self {
            key: grant.key.to_string(),
            token: grant.token,
            ttl,
            until: requested_at + ttl,
            renew_at: requested_at + ttl / 3,
            is_lost: false,
        }
    }

    /// Time at which the command gets SIGTERM, unless a renewal has succeeded.
    fn stop_at(&self) -> Instant {
        self.until - self.ttl / 6
    }

    /// Renews a lock that has just been granted, until most of its lease is certain to remain.
    ///
    /// The lease counts from the request, so a long wait may have used it up. But the server has
    /// begun it only now, and no command runs yet. So the attempts may take a whole ttl.
    async fn renew_if_late(&mut self, client: &Client) -> Result<(), String> {
        let deadline = Instant::now() + self.ttl;
        while self.until < Instant::now() + self.ttl * 2 / 3 {
            if let RenewalOutcome::Lost(why) = self.renew_when_due(client, deadline).await {
                return Err(why);
            }
        }
        Ok(())
    }

    /// Waits until the next renewal is due, and renews. The lock counts as lost if no attempt can
    /// succeed before `deadline`. Safe to cancel and to call again.
    async fn renew_when_due(&mut self, client: &Client, deadline: Instant) -> RenewalOutcome {
        sleep_until(self.renew_at).await;
        let requested_at = Instant::now();
        let renewal = Renewal { token: self.token, ttl_ms: Some(millis(self.ttl)) };
        let call = Call::new(Method::POST, &["v1", "locks", &self.key]).json(&renewal);
        let failure = match timeout_at(deadline, client.call::<Grant>(call)).await {
            Ok(Ok(_)) => {
                self.until = requested_at + self.ttl;
                self.renew_at = requested_at + self.ttl / 3;
                return RenewalOutcome::Renewed;
            }
            Ok(Err(failure)) => failure,
            Err(_) => return RenewalOutcome::Lost("the server did not answer in time".into()),
        };
        if failure.code() == "not-held" {
            self.is_lost = true;
            self.until = Instant::now() + GRACE;
            return RenewalOutcome::Lost(failure.why().to_owned());
        }
        self.renew_at = Instant::now() + self.ttl / 10;
        if self.renew_at >= deadline {
            RenewalOutcome::Lost(failure.why().to_owned())
        } else {
            RenewalOutcome::Unreachable
        }
    }

    /// Releases the lock, so that other clients need not wait for it to expire. A failure is only
    /// reported, because the lock expires anyway.
    async fn release(&self, client: &Client) {
        if self.is_lost {
            return;
        }
        let call =
            Call::new(Method::DELETE, &["v1", "locks", &self.key]).with("token", Some(self.token));
        if let Err(failure) = client.call::<WriteResult>(call).await {
            output::message(&format!("the lock {} was not released: {}", self.key, failure.why()));
        }
    }
}

fn not_started_error(lease: &Lease, why: &str) -> Failure {
    Failure::new(
        Exit::Conflict,
        "lock-lost",
        format!("the lock {} was lost before the command started", lease.key),
        why,
        "run the command again; use a longer --ttl if the server was slow",
    )
}

fn lost_error(lease: &Lease, why: &str) -> Failure {
    Failure::new(
        Exit::Conflict,
        "lock-lost",
        format!("the lock {} was lost while the command ran", lease.key),
        why,
        "check what the command has done, then run it again; use a longer --ttl if the server was slow",
    )
}

fn process_error(error: &io::Error) -> Failure {
    Failure::new(
        Exit::Failed,
        "process",
        "the command cannot be supervised",
        error.to_string(),
        "check the limits of this shell (`ulimit -a`)",
    )
}

#[cfg(test)]
mod tests;

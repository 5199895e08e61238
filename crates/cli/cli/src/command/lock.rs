//! `trine lock acquire|release|list|get|run`.

pub(crate) mod run;

use super::service;
use crate::{
    client::{Call, Client},
    options::{ConsistencyOption, duration},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{Acquisition, Grant, List, Lock, WriteResult};
use clap::Subcommand;
use http::Method;
use std::{process::ExitCode, sync::Arc, time::Duration};

/// Commands for locks.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Acquire a lock and print its fencing token; the lock expires unless it is renewed
    Acquire(LockArgs),
    /// Release a lock
    Release {
        /// Name of the lock
        key: String,
        /// Fencing token of the grant
        #[arg(required_unless_present = "force")]
        token: Option<u64>,
        /// Release the lock of any holder; the holder is not notified
        #[arg(long, conflicts_with = "token")]
        force: bool,
    },
    /// Show the locks that are held
    List {
        /// Show only locks whose name contains this text
        #[arg(long, value_name = "TEXT")]
        contains: Option<String>,
        /// Number of locks to skip
        #[arg(long, default_value_t = 0, value_name = "COUNT")]
        offset: usize,
        /// Maximum number of locks, up to 1000
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Show who holds a lock
    Get {
        /// Name of the lock
        key: String,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Run a command while holding a lock. The lock is renewed while the command runs, and released
    /// when it exits. The command gets the fencing token in TRINE_FENCING_TOKEN, and is stopped if
    /// the lock is lost
    Run {
        #[command(flatten)]
        args: LockArgs,
        /// Command to run, after --
        #[arg(last = true, required = true, value_name = "COMMAND")]
        command: Vec<std::ffi::OsString>,
    },
}

/// Arguments for acquiring a lock.
#[derive(clap::Args, Debug)]
pub(crate) struct LockArgs {
    /// Name of the lock
    pub(crate) key: String,
    /// Name of the holder; a holder that already has the lock gets it again; default: a unique name
    #[arg(long, value_name = "NAME")]
    owner: Option<String>,
    /// Time until the lock expires unless it is renewed
    #[arg(long, default_value = "30s", value_parser = duration, value_name = "DURATION")]
    pub(crate) ttl: Duration,
    /// Maximum time to wait while another holder has the lock; default: do not wait
    #[arg(long, value_parser = duration, value_name = "DURATION")]
    pub(crate) wait: Option<Duration>,
}

impl LockArgs {
    /// The given name, or a unique one.
    #[expect(clippy::disallowed_methods, reason = "a client needs randomness and the host's name")]
    pub(crate) fn owner(&self) -> Result<Arc<str>, Failure> {
        if let Some(owner) = &self.owner {
            return Ok(owner.as_str().into());
        }
        let mut bytes = [0; 8];
        getrandom::fill(&mut bytes).map_err(|error| {
            Failure::usage(
                "no name can be generated for the holder",
                error.to_string(),
                "use --owner NAME",
            )
        })?;
        let host = std::env::var("HOSTNAME").unwrap_or_else(|_| "trine".to_owned());
        let (process, random) = (std::process::id(), u64::from_be_bytes(bytes));
        Ok(format!("{host:.100}-{process}-{random:016x}").into())
    }

    /// Creates one request, which waits for the lock for at most `wait`.
    pub(crate) fn call(&self, owner: &Arc<str>, wait: Duration) -> Call {
        Call::new(Method::PUT, &["v1", "locks", &self.key]).json(&Acquisition {
            owner: Arc::clone(owner),
            ttl_ms: Some(millis(self.ttl)),
            wait_ms: Some(millis(wait)),
        })
    }
}

pub(crate) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<ExitCode, Failure> {
    match verb {
        Verb::Acquire(args) => {
            let owner = args.owner()?;
            let (grant, _) = run::acquire(client, &args, &owner).await?;
            print_grant(format, &grant, &owner);
        }
        Verb::Release { key, token, force } => {
            let call = Call::new(Method::DELETE, &["v1", "locks", &key])
                .with("token", token)
                .with("force", force.then_some(true));
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "released", "the lock was not held");
        }
        Verb::List { contains, offset, limit, consistency } => {
            let call = Call::get(&["v1", "locks"])
                .with("contains", contains)
                .with("offset", Some(offset))
                .with("limit", Some(limit))
                .with("consistency", consistency.level());
            let list: List<Lock> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
        }
        Verb::Get { key, consistency } => {
            let call = Call::get(&["v1", "locks", &key]).with("consistency", consistency.level());
            let lock: Lock = client.call(call).await?;
            output::write(format, &lock, || rows(std::slice::from_ref(&lock)));
        }
        Verb::Run { args, command } => return run::run(client, &args, &command).await,
    }
    Ok(Exit::Done.into())
}

fn print_grant(format: Format, grant: &Grant, owner: &str) {
    match format {
        Format::Json => output::json(grant),
        Format::Table => {
            output::line(&grant.token.to_string());
            let Grant { key, ttl_ms, .. } = grant;
            output::message(&format!(
                "{key} is held by {owner} for {ttl_ms} ms unless it is renewed"
            ));
        }
    }
}

fn rows(locks: &[Lock]) -> Rows {
    let mut rows = Rows::new(&["KEY", "OWNER", "TOKEN", "TTL MS", "GRANTED", "RENEWED", "WAITERS"])
        .with_optional(&["RENEWED", "GRANTED"]);
    for lock in locks {
        rows.push([
            lock.key.to_string(),
            lock.owner.to_string(),
            lock.token.to_string(),
            lock.ttl_ms.to_string(),
            lock.granted_at.clone(),
            lock.renewed_at.clone(),
            lock.waiters.to_string(),
        ]);
    }
    rows
}

//! `trine lab serve`: the console's files and the routes of the lab, without a node.

use super::{INVALID_SETTINGS, NOT_STARTED, STOPPED, banner, fail, run};
use crate::{lab::Routes, platform::Signals};
use server::LabListener;
use std::{net::SocketAddr, process::ExitCode, sync::Arc};

/// Arguments of `trine lab serve`.
#[derive(Debug, clap::Args)]
pub struct LabServe {
    /// Serve the page on this loopback address
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8846")]
    listen: SocketAddr,
}

/// Serves the lab until a stop signal.
pub fn lab(args: &LabServe) -> ExitCode {
    if !args.listen.ip().is_loopback() {
        let why = "the lab needs no login, so it listens on loopback only\n  next      \
                   use an address such as 127.0.0.1:8846";
        return fail(INVALID_SETTINGS, "--listen is invalid", why);
    }
    run(serve(args.listen))
}

async fn serve(address: SocketAddr) -> ExitCode {
    let mut signals = match Signals::listen() {
        Ok(signals) => signals,
        Err(error) => {
            return fail(NOT_STARTED, "signal handlers cannot be installed", &error.to_string());
        }
    };
    let listener = match LabListener::bind(address).await {
        Ok(listener) => listener,
        Err(error) => {
            let next = "choose another address with --listen";
            let why = format!("cannot listen on {address}: {error}\n  next      {next}");
            return fail(NOT_STARTED, "the lab did not start", &why);
        }
    };
    banner::lab(listener.address);
    tokio::select! {
        biased;
        () = signals.stop(|| {}) => ExitCode::from(STOPPED),
        never = listener.serve(Arc::new(Routes::new(None)), None) => match never {},
    }
}

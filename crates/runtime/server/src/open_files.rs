//! The process's limit of open files. Each client connection needs one file.

use crate::settings::limits::{DESCRIPTORS_RESERVED, Limits};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Soft limits to try, in this order. macOS reports no hard limit, but may reject more than its `OPEN_MAX` of 10 240.
const SOFT_LIMITS: [u64; 3] = [1 << 20, 65_536, 10_240];
/// Room for fewer clients causes a warning. An application with a Nacos SDK and a Redis pool opens about ten connections.
const CLIENTS_EXPECTED: u64 = 2_000;

/// Raises the soft limit of open files towards the hard limit. Call it before the settings are resolved, because the
/// default connection limit follows from it.
pub fn raise_open_files_limit() {
    let Rlimit { current: Some(current), maximum } = getrlimit(Resource::Nofile) else { return };
    for wanted in SOFT_LIMITS {
        let wanted = wanted.min(maximum.unwrap_or(u64::MAX));
        if wanted <= current {
            return;
        }
        if setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum }).is_ok() {
            return;
        }
    }
}

/// Describes the problem if the limit of open files is low, or too low for the configured connection limit.
pub(crate) fn shortage(limits: &Limits) -> Option<String> {
    let files = getrlimit(Resource::Nofile).current?;
    let needed = CLIENTS_EXPECTED.max(limits.connections_max as u64) + DESCRIPTORS_RESERVED;
    (files < needed).then(|| {
        let clients = Limits::default().connections_max;
        format!(
            "{files} open files leave room for {clients} clients: raise the hard limit to at least {needed}, with \
             `LimitNOFILE` in systemd, `--ulimit nofile` in Docker, or `ulimit -n`"
        )
    })
}

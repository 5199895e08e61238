//! The process's limit of open files. Each client connection needs one file.

use settings::limits::{DESCRIPTORS_RESERVED, Limits};

/// Room for fewer clients causes a warning. An application with a Nacos SDK and a Redis pool opens
/// about ten connections.
const CLIENTS_EXPECTED: u64 = 2_000;

/// Describes the problem if the limit of open files is low, or too low for the configured
/// connection limit.
pub(crate) fn shortage(limits: &Limits) -> Option<String> {
    let files = settings::open_files_limit()?;
    let needed = CLIENTS_EXPECTED.max(limits.connections_max as u64) + DESCRIPTORS_RESERVED;
    (files < needed).then(|| {
        let clients = Limits::default().connections_max;
        format!(
            "{files} open files leave room for {clients} clients: raise the hard limit to at least {needed}, with \
             `LimitNOFILE` in systemd, `--ulimit nofile` in Docker, or `ulimit -n`"
        )
    })
}

//! The facts about this machine on which defaults depend.

/// The soft limit of open files, if there is one.
#[cfg(unix)]
pub fn open_files_limit() -> Option<u64> {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current
}

/// Windows has no such limit for sockets.
#[cfg(windows)]
pub fn open_files_limit() -> Option<u64> {
    None
}

#[cfg(unix)]
pub(crate) fn host_name() -> Option<String> {
    rustix::system::uname().nodename().to_str().ok().map(str::to_owned)
}

#[cfg(windows)]
pub(crate) fn host_name() -> Option<String> {
    std::env::var("COMPUTERNAME").ok()
}

//! The memory limit that Linux control groups (cgroups) set for this process, as in a container or
//! a systemd unit. At that limit, the kernel kills the whole node.

use crate::{CacheCluster, Settings};
use std::{fs, path::Path};

const MIB: u64 = 1 << 20;
/// Memory that the cache needs for each byte of `max_memory`, which counts neither buffers nor
/// fragmentation.
const MEMORY_PER_CACHE_BYTE: u64 = 2;

/// Describes the problem if a full cache would not fit into the memory limit.
pub(crate) fn shortage(settings: &Settings) -> Option<String> {
    if settings.cache.cluster == CacheCluster::Off || settings.cache.listen.is_none() {
        return None;
    }
    let limit = limit_bytes(|path| fs::read_to_string(path).ok())?;
    describe_shortage(settings.cache_memory.bytes_max as u64 / MIB, limit / MIB)
}

fn describe_shortage(cache_mib: u64, limit_mib: u64) -> Option<String> {
    let needed = MEMORY_PER_CACHE_BYTE * cache_mib;
    let advice = limit_mib / MEMORY_PER_CACHE_BYTE;
    (limit_mib < needed).then(|| {
        format!(
            "cache.max_memory of {cache_mib} MiB needs {needed} MiB of memory, but the container or cgroup allows only \
             {limit_mib} MiB, so the node may be killed when the cache fills up: raise that limit, or lower \
             cache.max_memory to at most {advice}MiB"
        )
    })
}

/// The lowest limit of this process's group and its ancestors. `read` returns the text of a file.
///
/// A container often has its own group mounted as the root, while the path of the group is that of
/// the host. The files along the path are then missing, and the root has the limit.
fn limit_bytes(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let groups = read(Path::new("/proc/self/cgroup"))?;
    let limits = groups.lines().filter_map(|line| {
        let (_hierarchy, rest) = line.split_once(':')?;
        let (controllers, group) = rest.split_once(":/")?;
        let (root, file) = limit_file(controllers)?;
        let files = Path::new(group).ancestors().map(|it| Path::new(root).join(it).join(file));
        // Without a limit, version 2 has the word `max`, and version 1 a huge number.
        files.filter_map(|file| read(&file)?.trim().parse::<u64>().ok()).min()
    });
    limits.min()
}

/// The usual mount point of the hierarchy with these controllers, and the name of its limit files.
/// Only version 1 of cgroups names controllers.
fn limit_file(controllers: &str) -> Option<(&'static str, &'static str)> {
    if controllers.is_empty() {
        return Some(("/sys/fs/cgroup", "memory.max"));
    }
    let has_memory = controllers.split(',').any(|name| name == "memory");
    has_memory.then_some(("/sys/fs/cgroup/memory", "memory.limit_in_bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The paths of `files` are relative to `/sys/fs/cgroup`.
    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        limit_bytes(|path| match path.strip_prefix("/sys/fs/cgroup") {
            Ok(path) => files.iter().find(|it| path == Path::new(it.0)).map(|it| it.1.to_owned()),
            Err(_) => Some(groups.to_owned()),
        })
    }

    #[test]
    fn limit_of_version_1_is_found_on_a_host_and_in_a_container() {
        let groups = "8:pids:/other\n4:memory:/docker/a1\n0::/\n";
        let host = [
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/docker/a1/memory.limit_in_bytes", "256\n"),
            ("memory/other/memory.limit_in_bytes", "1\n"),
        ];
        assert_eq!(limit(groups, &host), Some(256));
        assert_eq!(limit(groups, &[("memory/memory.limit_in_bytes", "256\n")]), Some(256));
    }

    #[test]
    fn limit_of_version_2_is_the_lowest_of_all_ancestors() {
        let files = [
            ("a/memory.max", "256\n"),
            ("a/b/memory.max", "512\n"),
            ("a/b/c:d/memory.max", "max\n"),
        ];
        assert_eq!(limit("0::/a/b/c:d\n", &files), Some(256));
        assert_eq!(limit("0::/\n", &[("memory.max", "256\n")]), Some(256));
        assert_eq!(limit("0::/\n", &[("memory.max", "max\n")]), None);
        assert_eq!(limit("junk", &files), None);
    }

    #[test]
    fn advised_cache_size_ends_the_warning() {
        let warning = describe_shortage(512, 257).expect("too little memory");
        assert!(warning.ends_with("at most 128MiB"), "{warning}");
        assert_eq!(describe_shortage(128, 257), None);
        assert_eq!(describe_shortage(512, 1024), None);
    }
}

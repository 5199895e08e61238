//! The memory that Linux allows this process, from the files of `/proc` and of control groups
//! (cgroups). Other systems have neither.

use std::{fs, path::Path};

/// The limit of the container or systemd unit, in bytes. At that limit, the kernel kills the
/// process.
#[must_use]
pub fn memory_limit() -> Option<u64> {
    limit_bytes(|path| fs::read_to_string(path).ok())
}

/// Bytes that this process can get without swapping, and within its [limit](memory_limit).
#[must_use]
pub fn available_memory() -> Option<u64> {
    let free = fs::read_to_string("/proc/meminfo").ok().and_then(|text| available_bytes(&text));
    free.into_iter().chain(memory_limit()).min()
}

fn available_bytes(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.strip_prefix("MemAvailable:"))?;
    line.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1024)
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
    fn available_memory_is_read_in_kibibytes() {
        assert_eq!(available_bytes("MemFree:  1 kB\nMemAvailable:    3 kB\n"), Some(3072));
        assert_eq!(available_bytes("MemFree:  1 kB\n"), None);
    }
}

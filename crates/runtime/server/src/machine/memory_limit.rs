//! The memory limit that Linux control groups (cgroups) set for this process, as in a container or
//! a systemd unit. At that limit, the kernel kills the whole node.

use crate::{CacheCluster, Settings};

const MIB: u64 = 1 << 20;
/// Memory that the cache needs for each byte of `max_memory`, which counts neither buffers nor
/// fragmentation.
const MEMORY_PER_CACHE_BYTE: u64 = 2;

/// Describes the problem if a full cache would not fit into the memory limit.
pub(crate) fn shortage(settings: &Settings) -> Option<String> {
    if settings.cache.cluster == CacheCluster::Off || settings.cache.listen.is_none() {
        return None;
    }
    let limit = files::memory_limit()?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advised_cache_size_ends_the_warning() {
        let warning = describe_shortage(512, 257).expect("too little memory");
        assert!(warning.ends_with("at most 128MiB"), "{warning}");
        assert_eq!(describe_shortage(128, 257), None);
        assert_eq!(describe_shortage(512, 1024), None);
    }
}

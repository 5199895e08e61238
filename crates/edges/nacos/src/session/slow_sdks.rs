//! SDK versions that need long to register their instances again after they have lost their node.

/// Starts of the `clientVersion` that these SDKs send in their connection setup.
/// `docs/reference/guarantees.md` names them, too.
const SLOW_SDKS: [&str; 1] = [
    // `nacos-sdk-python` 3 registers again only on a timer of 30 s, which a reconnect does not
    // shorten.
    "Nacos-Python-Client:v3.",
];

/// Whether the orphans of the SDK with this name and version must stay listed for
/// [`naming::SLOW_ORPHAN_LISTED_TIME`].
#[must_use]
pub fn is_slow_to_register_again(agent: &str) -> bool {
    SLOW_SDKS.iter().any(|start| agent.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_python_3_is_slow() {
        assert!(is_slow_to_register_again("Nacos-Python-Client:v3.2.0"));
        for agent in ["Nacos-Python-Client:v2.0.9", "Nacos-Java-Client:v3.2.0", ""] {
            assert!(!is_slow_to_register_again(agent), "{agent}");
        }
    }
}

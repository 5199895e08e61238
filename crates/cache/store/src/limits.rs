//! Limits of scripts. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Time of a script, a function or a transaction.
pub const SCRIPT_TIME: Limit = Limit::new("script_time");
/// Memory, stack and output of a script or a function.
pub const SCRIPT_MEMORY: Limit = Limit::new("script_memory");

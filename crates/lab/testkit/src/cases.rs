//! The size of a long test: a few cases in `cargo test`, and all in `cargo xtask sweeps`.

/// Whether the environment variable `ALL_CASES` is set, as it is in the optimized tiers.
#[must_use]
pub fn runs_all_cases() -> bool {
    std::env::var_os("ALL_CASES").is_some()
}

/// Returns `all` if [`runs_all_cases`], and otherwise `few`.
#[must_use]
pub fn cases<T>(few: T, all: T) -> T {
    if runs_all_cases() { all } else { few }
}

/// Returns all items if [`runs_all_cases`], and otherwise every seventh, beginning with the first.
/// The step is a prime, so that it does not always hit the same phase of a short cycle.
pub fn thinned<I: IntoIterator>(items: I) -> impl Iterator<Item = I::Item> {
    items.into_iter().step_by(cases(7, 1))
}

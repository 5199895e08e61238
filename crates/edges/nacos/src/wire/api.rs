//! Generations of the HTTP API. They share their operations, but differ in parameter names and
//! response formats.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Api {
    /// v1, v2, and paths without a version.
    BeforeV3,
    /// The admin, auth and client APIs of v3.
    V3,
    V3Console,
}

impl Api {
    pub(crate) fn of(path: &str) -> Self {
        match path.strip_prefix("/nacos/v3/") {
            Some(below) if below.starts_with("console/") => Self::V3Console,
            Some(_) => Self::V3,
            None => Self::BeforeV3,
        }
    }

    pub(crate) fn is_v3(self) -> bool {
        self != Self::BeforeV3
    }

    /// Returns the argument `v3` for the APIs of v3, and `before_v3` for the older APIs.
    pub(crate) fn name(self, before_v3: &'static str, v3: &'static str) -> &'static str {
        if self.is_v3() { v3 } else { before_v3 }
    }
}

//! Settings of the registry's self-preservation.

use crate::{Flags, SettingsError, time};
use std::time::Duration;

/// A shorter hold would end before instances expire anyway.
const HOLD_TIME_MIN: Duration = Duration::from_secs(30);
const SILENCE_LIMIT_MAX: Duration = Duration::from_secs(7 * 24 * 3600);

/// Returns the hold time and the silence limit, see [`naming::Settings`].
pub(super) fn times(flags: &Flags) -> Result<(Duration, Duration), SettingsError> {
    let name = "preserve-hold-time";
    let hold_time = time(name, &flags.preserve_hold_time())?;
    if !hold_time.is_zero() && hold_time < HOLD_TIME_MIN {
        let problem = "use at least 30s, or 0s to turn self-preservation off".to_owned();
        return Err(SettingsError::Value { name, problem });
    }
    let name = "preserve-silence-limit";
    let silence_limit = time(name, &flags.preserve_silence_limit())?;
    if !(hold_time..=SILENCE_LIMIT_MAX).contains(&silence_limit) {
        let problem = "use a time between --preserve-hold-time and 168h".to_owned();
        return Err(SettingsError::Value { name, problem });
    }
    Ok((hold_time, silence_limit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_those_of_the_simulated_registry() {
        let naming::Settings { hold_time, silence_limit, .. } = naming::Settings::default();
        assert_eq!(times(&Flags::default()).ok(), Some((hold_time, silence_limit)));
    }

    #[test]
    fn hold_time_is_zero_or_fits_the_silence_limit() {
        let is_valid = |hold: &str| {
            times(&Flags { preserve_hold_time: Some(hold.into()), ..Flags::default() }).is_ok()
        };
        assert_eq!(
            ["0s", "10s", "30s", "1h", "2h"].map(is_valid),
            [true, false, true, true, false]
        );
    }
}

//! Validity period of a certificate.

use rustls::pki_types::CertificateDer;
use std::time::Duration;
use x509_parser::{parse_x509_certificate, time::ASN1Time};

/// Warnings start this long before a certificate expires. The period is shorter for a
/// short-lived certificate; see `Validity::needs_renewal`.
const NOTICE: Duration = Duration::from_secs(14 * 86_400);

/// Validity period of a certificate, in time since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Validity {
    start: Duration,
    pub(crate) end: Duration,
}

impl Validity {
    /// # Errors
    /// If the certificate or its dates cannot be parsed.
    pub(crate) fn of(certificate: &CertificateDer<'_>) -> Result<Self, &'static str> {
        let (_, certificate) = parse_x509_certificate(certificate)
            .map_err(|_| "the certificate is not valid X.509, so its dates cannot be read")?;
        let period = certificate.validity();
        Ok(Self { start: since_epoch(period.not_before), end: since_epoch(period.not_after) })
    }

    /// Whether the certificate expires so soon that it should have been renewed. The threshold is
    /// two weeks, or a fifth of the validity period if that is shorter.
    pub(crate) fn needs_renewal(&self, now: Duration) -> bool {
        now >= self.renewal()
    }

    pub(crate) fn renewal(&self) -> Duration {
        self.end - NOTICE.min(self.end.saturating_sub(self.start) / 5)
    }
}

/// Zero for a time before 1970.
fn since_epoch(time: ASN1Time) -> Duration {
    Duration::from_secs(time.timestamp().try_into().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};
    use std::ops::Range;

    fn certificate(years: Range<i32>) -> CertificateDer<'static> {
        let key = KeyPair::generate().expect("randomness");
        let mut params = CertificateParams::new(vec!["a".to_owned()]).expect("a name");
        params.not_before = date_time_ymd(years.start, 1, 1);
        params.not_after = date_time_ymd(years.end, 1, 1);
        params.self_signed(&key).expect("a certificate").into()
    }

    fn validity(years: Range<i32>) -> Validity {
        Validity::of(&certificate(years)).expect("a certificate")
    }

    #[test]
    fn certificate_with_unreadable_end_is_refused() {
        let mut der = certificate(2030..2031).to_vec();
        let end = der.windows(13).position(|it| it == b"310101000000Z").expect("the end date");
        der[end..end + 4].copy_from_slice(b"3113");
        assert!(Validity::of(&der.into()).is_err());
    }

    #[test]
    fn certificate_that_ended_before_1970_needs_renewal() {
        assert!(validity(1960..1961).needs_renewal(Duration::ZERO));
    }

    #[test]
    fn validity_of_certificate_is_read() {
        let day = Duration::from_secs(86_400);
        let of_2030 = validity(2030..2031);
        assert_eq!(of_2030, Validity { start: day * 21_915, end: day * 22_280 });
        assert_eq!(validity(1971..4000).start, day * 365);
        for (days_left, expected) in [(100, false), (15, false), (14, true), (0, true)] {
            assert_eq!(
                of_2030.needs_renewal(of_2030.end - day * days_left),
                expected,
                "{days_left}"
            );
        }
        let of_one_day = Validity { start: day, end: day * 2 };
        assert!(!of_one_day.needs_renewal(day * 3 / 2) && of_one_day.needs_renewal(day * 19 / 10));
    }
}

//! Validity period of a certificate.
//!
//! rustls has no accessor for the period, but it checks the period first and reports the violated
//! bound in its error. So verifying a certificate at the Unix epoch reveals its start, and
//! verifying it in the year 9999 reveals its end.

use rustls::{
    CertificateError, Error, RootCertStore,
    client::verify_server_cert_signed_by_trust_anchor,
    pki_types::{CertificateDer, UnixTime},
    server::ParsedCertificate,
};
use std::time::Duration;

const YEAR_9999: Duration = Duration::from_secs(253_402_300_799);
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
    /// If the certificate cannot be parsed.
    pub(crate) fn of(certificate: &CertificateDer<'_>) -> Result<Self, Error> {
        let certificate = ParsedCertificate::try_from(certificate)?;
        let verify_at = |time| {
            let (roots, time) = (RootCertStore::empty(), UnixTime::since_unix_epoch(time));
            verify_server_cert_signed_by_trust_anchor(&certificate, &roots, &[], time, &[])
        };
        let since_epoch = |time: UnixTime| Duration::from_secs(time.as_secs());
        let start = match verify_at(Duration::ZERO) {
            Err(Error::InvalidCertificate(CertificateError::NotValidYetContext {
                not_before,
                ..
            })) => since_epoch(not_before),
            _ => Duration::ZERO,
        };
        let end = match verify_at(YEAR_9999) {
            Err(Error::InvalidCertificate(CertificateError::ExpiredContext {
                not_after, ..
            })) => since_epoch(not_after),
            // A certificate that never expires has this date as its end (RFC 5280, 4.1.2.5).
            _ => YEAR_9999,
        };
        Ok(Self { start, end })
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

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    fn validity(years: std::ops::Range<i32>) -> Validity {
        let key = KeyPair::generate().expect("randomness");
        let mut params = CertificateParams::new(vec!["a".to_owned()]).expect("a name");
        params.not_before = date_time_ymd(years.start, 1, 1);
        params.not_after = date_time_ymd(years.end, 1, 1);
        let certificate = params.self_signed(&key).expect("a certificate");
        Validity::of(certificate.der()).expect("a certificate")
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

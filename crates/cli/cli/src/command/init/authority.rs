//! The certificate authority (CA) of a cluster. It signs the certificates that nodes present to
//! clients.

use super::{
    NOT_WRITTEN,
    directory::{CA_CERTIFICATE, CA_KEY, CERTIFICATE, Directory, KEY},
    plan::{Node, TlsPlan},
};
use crate::{
    command::{backup::now, cluster::recover::random},
    output,
    problem::{Exit, Failure},
};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::{
    RootCertStore,
    client::verify_server_cert_signed_by_trust_anchor,
    crypto::ring,
    pki_types::{CertificateDer, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};
use std::{collections::BTreeSet, path::Path, time::Duration};

pub(super) const CA_DAYS: u64 = 3650;
/// Default validity of a node certificate. Apple's systems reject a longer one.
const CERTIFICATE_DAYS: u64 = 825;
const DAY_S: u64 = 86_400;
/// Certificates begin this much earlier, for machines whose clocks are behind.
const CLOCK_SKEW_S: u64 = 3_600;
/// Every certificate covers these, for commands on the node itself and for forwarded ports.
const LOCAL_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

/// Chooses the name and lifetime of a new CA. The name is unique, so a client can trust several
/// clusters.
pub(super) fn new_plan() -> Result<TlsPlan, Failure> {
    Ok(TlsPlan {
        ca_name: format!("Trine CA {:08x}", u32::from_le_bytes(random()?)),
        ca_expires_unix_s: now().unix_ms / 1000 + CA_DAYS * DAY_S,
        names: BTreeSet::new(),
        days: CERTIFICATE_DAYS,
    })
}

pub(super) struct Authority<'a> {
    plan: &'a TlsPlan,
    issuer: Issuer<'static, KeyPair>,
    certificate: CertificateDer<'static>,
}

impl<'a> Authority<'a> {
    /// Creates a CA, and adds its files to the directory.
    pub(super) fn create(plan: &'a TlsPlan, directory: &mut Directory) -> Result<Self, Failure> {
        let key = KeyPair::generate().map_err(not_signed)?;
        let parameters = ca_parameters(plan);
        let certificate = parameters.self_signed(&key).map_err(not_signed)?;
        directory.add(CA_CERTIFICATE, certificate.pem());
        directory.add(CA_KEY, key.serialize_pem());
        Ok(Self { plan, issuer: Issuer::new(parameters, key), certificate: certificate.into() })
    }

    pub(super) fn read(plan: &'a TlsPlan, directory: &Directory) -> Result<Self, Failure> {
        let key = KeyPair::try_from(&directory.read_private_key(CA_KEY)?)
            .map_err(|error| directory.unusable(CA_KEY, &error))?;
        let certificate =
            CertificateDer::from_pem_slice(directory.read(CA_CERTIFICATE)?.as_bytes())
                .map_err(|error| directory.unusable(CA_CERTIFICATE, &error))?;
        Ok(Self { plan, issuer: Issuer::new(ca_parameters(plan), key), certificate })
    }

    /// Adds a new key and certificate for the node to `folder`.
    pub(super) fn issue(
        &self,
        node: &Node,
        folder: &Path,
        directory: &mut Directory,
    ) -> Result<(), Failure> {
        let mut names = self.plan.names.clone();
        names.insert(node.host.clone());
        names.extend(LOCAL_NAMES.map(str::to_owned));
        let mut parameters = CertificateParams::new(Vec::from_iter(names)).map_err(not_signed)?;
        parameters.distinguished_name.push(DnType::CommonName, node.name.as_str());
        parameters.is_ca = IsCa::ExplicitNoCa;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        parameters.use_authority_key_identifier_extension = true;
        // Nodes warn only of their own certificates, so these must not outlive the CA.
        let wanted_end_s = start_s().saturating_add(self.plan.days.saturating_mul(DAY_S));
        if wanted_end_s > self.plan.ca_expires_unix_s {
            output::message(&format!(
                "note: the certificate of {} expires early, with the CA",
                node.name
            ));
        }
        set_validity(&mut parameters, wanted_end_s.min(self.plan.ca_expires_unix_s));
        let key = KeyPair::generate().map_err(not_signed)?;
        let certificate = parameters.signed_by(&key, &self.issuer).map_err(not_signed)?;
        self.verify(certificate.der()).map_err(|error| {
            let why = format!("it has expired, or does not belong to {CA_KEY} ({error})");
            directory.unusable(CA_CERTIFICATE, &why)
        })?;
        directory.add(folder.join(CERTIFICATE), certificate.pem());
        directory.add(folder.join(KEY), key.serialize_pem());
        Ok(())
    }

    /// Checks a certificate as clients will. A node would load it even if none of them trusted it.
    fn verify(&self, certificate: &CertificateDer<'_>) -> Result<(), rustls::Error> {
        let mut roots = RootCertStore::empty();
        roots.add(self.certificate.clone())?;
        let parsed = ParsedCertificate::try_from(certificate)?;
        let algorithms = ring::default_provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &[], UnixTime::now(), algorithms)
    }
}

fn ca_parameters(plan: &TlsPlan) -> CertificateParams {
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name.push(DnType::CommonName, plan.ca_name.as_str());
    parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    set_validity(&mut parameters, plan.ca_expires_unix_s);
    parameters
}

/// Unix time at which a new certificate begins.
fn start_s() -> u64 {
    (now().unix_ms / 1000).saturating_sub(CLOCK_SKEW_S)
}

/// Makes a certificate valid from now until just before the Unix time `end_s`.
fn set_validity(parameters: &mut CertificateParams, end_s: u64) {
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    let start_s = start_s();
    // The end comes from a file, and must not overflow the date.
    let end_s = end_s.min(start_s + CLOCK_SKEW_S + CA_DAYS * DAY_S);
    parameters.not_before = epoch + Duration::from_secs(start_s);
    parameters.not_after = epoch + Duration::from_secs(end_s.saturating_sub(1));
}

fn not_signed(error: rcgen::Error) -> Failure {
    let why = format!("a certificate cannot be created: {error}");
    Failure::new(Exit::Failed, "tls", NOT_WRITTEN, why, "check the names of the nodes")
}

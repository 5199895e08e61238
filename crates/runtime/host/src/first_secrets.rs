//! Secrets for the first start of a cluster.

use crate::{
    Settings, ViewStore, WorkQueue,
    mutex::{Mutex, lock},
    wiring::Shared,
    work::Task,
};
use base::Rng;
use edge::Views;
use std::sync::Arc;

/// Password that this node has proposed for the first administrator.
struct GeneratedPassword {
    text: String,
    /// Hash of `text`, once a worker has computed it.
    hash: Option<Arc<str>>,
}

/// Creates the secrets, and keeps a generated password until the operator has seen it.
pub struct FirstSecrets {
    configured_password: Option<String>,
    bcrypt_cost: u32,
    generated_password: Mutex<Option<GeneratedPassword>>,

    views: Arc<ViewStore>,
    work: Arc<WorkQueue>,
}

impl FirstSecrets {
    pub(crate) fn new(settings: &Settings, shared: &Shared, work: &Arc<WorkQueue>) -> Self {
        Self {
            configured_password: settings.admin_password.clone(),
            bcrypt_cost: settings.bcrypt_cost,
            generated_password: Mutex::default(),
            views: Arc::clone(&shared.views),
            work: Arc::clone(work),
        }
    }

    /// Creates the secrets for the first start of a cluster: the key that signs login tokens, and
    /// the password of the first administrator. The password is generated unless it is configured.
    pub(crate) fn create(&self, rng: &mut Rng) {
        let token_key = crate::token_keys::random(rng);
        let mut salt = [0; 16];
        rng.fill(&mut salt);
        let password = self.configured_password.clone().unwrap_or_else(|| {
            let generated = password(rng);
            let password = GeneratedPassword { text: generated.clone(), hash: None };
            *lock(&self.generated_password) = Some(password);
            generated
        });
        let cost = self.bcrypt_cost;
        let task = Task::Secrets { token_key, password, cost, salt };
        self.work.push_for_node(task);
    }

    /// Notes the hash that a worker has computed. It shows later whether this node's password is
    /// the valid one.
    pub(crate) fn hashed(&self, secrets: &node::InitialSecrets) {
        if let Some(generated) = &mut *lock(&self.generated_password) {
            generated.hash.clone_from(&secrets.password_hash);
        }
    }

    /// Returns the generated password of the first administrator. Only the first call can return
    /// it, so call this method when the node is ready.
    ///
    /// A password is generated only at the first start of a cluster, and only if no password is
    /// configured. If the leader changes during this start, several nodes generate a password. The
    /// password that reaches the Raft log first is valid, and only its node returns it.
    #[must_use]
    pub fn take_generated_password(&self) -> Option<String> {
        let GeneratedPassword { text, hash } = lock(&self.generated_password).take()?;
        let access = self.views.access();
        let administrator = access.users.get(access::ADMINISTRATOR)?;
        (hash.as_ref() == Some(&administrator.password_hash)).then_some(text)
    }
}

/// Generates a password of 20 random characters, which gives 100 bits of entropy. The alphabet
/// omits characters that look alike.
#[must_use]
pub fn password(rng: &mut Rng) -> String {
    const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
    let mut text = String::new();
    for position in 0..20 {
        if position > 0 && position % 5 == 0 {
            text.push('-');
        }
        text.push(char::from(ALPHABET[rng.below(32) as usize]));
    }
    text
}

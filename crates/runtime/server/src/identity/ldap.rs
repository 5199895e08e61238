//! Checks a password with an LDAP directory: finds the user's entry and groups, and then binds as that entry.

use super::Failure;
use crate::settings::identity::LdapSettings;
use access::{ExternalUser, GroupRole, Provider};
use edge::IdentityError;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry, ldap_escape};
use std::sync::Arc;
use tls::{TlsClient, TlsError};

/// Results of a bind that concern the account: `constraintViolation` (locked), `inappropriateAuthentication` (no password),
/// `invalidCredentials` and `unwillingToPerform` (disabled).
const ACCOUNT_REFUSED: [u32; 4] = [19, 48, 49, 53];
/// Requests only the names of entries (RFC 4511, section 4.5.1.8).
const NO_ATTRIBUTES: &str = "1.1";
const WRONG_PASSWORD: Failure = Failure::Login(IdentityError::WrongPassword);

pub(super) struct Directory {
    settings: LdapSettings,
    tls: TlsClient,
}

impl Directory {
    pub(super) fn new(settings: LdapSettings) -> Result<Self, TlsError> {
        let tls = TlsClient::new(settings.authority.as_deref(), None)?;
        Ok(Self { settings, tls })
    }

    pub(super) async fn authenticate(
        &self,
        name: Arc<str>,
        password: &str,
    ) -> Result<ExternalUser, Failure> {
        // A bind without a password is anonymous, and many directories report success (RFC 4513, section 5.1.2). Some end
        // the password at a zero byte.
        if password.is_empty() || password.contains('\0') {
            return Err(WRONG_PASSWORD);
        }
        // `ldaps://` ignores the option for StartTLS, and `ldap://` fails if the directory refuses it.
        let options = LdapConnSettings::new().set_config(self.tls.config()).set_starttls(true);
        let opened =
            Box::pin(LdapConnAsync::from_url_with_settings(options, &self.settings.url)).await;
        let (connection, mut ldap) = opened.map_err(failed("connect"))?;
        // The connection runs in this task, so that a timeout closes it.
        let (_, groups) = tokio::join!(Box::pin(connection.drive()), async {
            let groups = Box::pin(self.verified_groups(&mut ldap, &name, password)).await;
            // The connection ends with its last handle.
            drop(ldap);
            groups
        });
        let roles = GroupRole::roles(&self.settings.roles, Provider::Ldap, &groups?);
        // The DN is no stable id, because it changes when a person moves to another department.
        Ok(ExternalUser { subject: Arc::clone(&name), name, provider: Provider::Ldap, roles })
    }

    /// Returns the DNs of the user's groups, if the password is right.
    async fn verified_groups(
        &self,
        ldap: &mut Ldap,
        name: &str,
        password: &str,
    ) -> Result<Vec<String>, Failure> {
        if let Some((dn, secret)) = &self.settings.account {
            let bound = ldap.simple_bind(dn, &secret.0).await;
            bound.and_then(ldap3::LdapResult::success).map_err(failed("bind as ldap.bind_dn"))?;
        }
        let entries = self.search(ldap, &filter(&self.settings.user_filter, name, "")).await?;
        let dn = match entries.as_slice() {
            [] => return Err(WRONG_PASSWORD),
            [dn] => dn,
            _ => return Err(Failure::Provider(format!("several entries match the user {name}"))),
        };
        // This search comes before the bind, because users often may not read groups.
        let groups = self.search(ldap, &filter(&self.settings.group_filter, name, dn)).await?;
        let bound = ldap.simple_bind(dn, password).await.map_err(failed("bind as the user"))?;
        if ACCOUNT_REFUSED.contains(&bound.rc) {
            return Err(WRONG_PASSWORD);
        }
        bound.success().map_err(failed("bind as the user"))?;
        Ok(groups)
    }

    /// DNs of the matching entries. Referrals to other servers are not followed.
    async fn search(&self, ldap: &mut Ldap, filter: &str) -> Result<Vec<String>, Failure> {
        let attributes = vec![NO_ATTRIBUTES.to_owned()];
        let found = ldap.search(&self.settings.base_dn, Scope::Subtree, filter, attributes).await;
        let (entries, _) =
            found.and_then(ldap3::SearchResult::success).map_err(failed("search"))?;
        Ok(entries.into_iter().map(|entry| SearchEntry::construct(entry).dn).collect())
    }
}

/// Fills in the placeholders of a filter, with escaped values (RFC 4515). A placeholder inside a value stays as it is.
fn filter(template: &str, user: &str, dn: &str) -> String {
    let parts = template.split("{dn}").map(|part| part.replace("{user}", &ldap_escape(user)));
    parts.collect::<Vec<_>>().join(&*ldap_escape(dn))
}

fn failed(action: &'static str) -> impl Fn(LdapError) -> Failure {
    move |error| Failure::Provider(format!("cannot {action}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ldap_filter_escapes_injected_syntax() {
        assert_eq!(filter("(uid={user})", "*)(a=\\\0", ""), r"(uid=\2a\29\28a=\5c\00)");
        assert_eq!(filter("(member={dn})", "ann", "cn=(*)"), r"(member=cn=\28\2a\29)");
        assert_eq!(filter("{user} {dn}", "{dn}", "{user}"), "{dn} {user}");
    }
}

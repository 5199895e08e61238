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
/// Attributes with the permanent id of an entry: in Active Directory, in 389 Directory Server, and by RFC 4530.
const ID_ATTRIBUTES: [&str; 3] = ["objectGUID", "nsUniqueId", "entryUUID"];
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
        let (connection, ldap) = self.connect().await?;
        drive(connection, Box::pin(self.verify(ldap, name, password))).await
    }

    /// Checks that the directory is reachable, and accepts the account for searches.
    pub(super) async fn probe(&self) -> Result<(), Failure> {
        let (connection, mut ldap) = self.connect().await?;
        drive(connection, Box::pin(async move { self.bind_for_search(&mut ldap).await })).await
    }

    async fn connect(&self) -> Result<(LdapConnAsync, Ldap), Failure> {
        // `ldaps://` ignores the option for StartTLS, and `ldap://` fails if the directory refuses it.
        let options = LdapConnSettings::new().set_config(self.tls.config()).set_starttls(true);
        let opened = Box::pin(LdapConnAsync::from_url_with_settings(options, &self.settings.url));
        opened.await.map_err(failed("connect"))
    }

    async fn bind_for_search(&self, ldap: &mut Ldap) -> Result<(), Failure> {
        if let Some((dn, secret)) = &self.settings.account {
            let bound = ldap.simple_bind(dn, &secret.0).await;
            bound.and_then(ldap3::LdapResult::success).map_err(failed("bind as ldap.bind_dn"))?;
        }
        Ok(())
    }

    async fn verify(
        &self,
        mut ldap: Ldap,
        name: Arc<str>,
        password: &str,
    ) -> Result<ExternalUser, Failure> {
        let LdapSettings { user_filter, group_filter, roles, .. } = &self.settings;
        self.bind_for_search(&mut ldap).await?;
        let entries = self.search(&mut ldap, &filter(user_filter, &name, "")).await?;
        let entry = match entries.as_slice() {
            [] => return Err(WRONG_PASSWORD),
            [entry] => entry,
            _ => return Err(Failure::Provider(format!("several entries match the user {name}"))),
        };
        // This search comes before the bind, because users often may not read groups.
        let groups = self.search(&mut ldap, &filter(group_filter, &name, &entry.dn)).await?;
        let bound =
            ldap.simple_bind(&entry.dn, password).await.map_err(failed("bind as the user"))?;
        if ACCOUNT_REFUSED.contains(&bound.rc) {
            return Err(WRONG_PASSWORD);
        }
        bound.success().map_err(failed("bind as the user"))?;
        let groups: Vec<String> = groups.into_iter().map(|group| group.dn).collect();
        let roles = GroupRole::roles(roles, Provider::Ldap, &groups);
        Ok(ExternalUser { name, provider: Provider::Ldap, subject: subject(entry).into(), roles })
    }

    /// The matching entries, with their ids. Referrals to other servers are not followed.
    async fn search(&self, ldap: &mut Ldap, filter: &str) -> Result<Vec<SearchEntry>, Failure> {
        let attributes = Vec::from(ID_ATTRIBUTES.map(str::to_owned));
        let found = ldap.search(&self.settings.base_dn, Scope::Subtree, filter, attributes).await;
        let (entries, _) =
            found.and_then(ldap3::SearchResult::success).map_err(failed("search"))?;
        Ok(entries.into_iter().map(SearchEntry::construct).collect())
    }
}

/// Runs the connection in this task, so that a timeout closes it. `requests` must own the handle, which ends the connection.
async fn drive<T>(connection: LdapConnAsync, requests: impl Future<Output = T>) -> T {
    let (_, result) = tokio::join!(Box::pin(connection.drive()), requests);
    result
}

/// Identifies the person behind a name: an entry can have several names, and a name can pass to another entry. The DN is the
/// last resort, because it changes when a person moves to another department.
fn subject(entry: &SearchEntry) -> String {
    let id = ID_ATTRIBUTES.iter().find_map(|attribute| {
        // The library files a binary value under the texts if it happens to be valid UTF-8.
        let text = first_value(&entry.attrs, attribute).map(String::as_bytes);
        text.or_else(|| first_value(&entry.bin_attrs, attribute).map(Vec::as_slice))
    });
    id.map_or_else(|| entry.dn.clone(), |id| id.escape_ascii().to_string())
}

fn first_value<'a, T: 'a>(
    attributes: impl IntoIterator<Item = (&'a String, &'a Vec<T>)>,
    name: &str,
) -> Option<&'a T> {
    let (_, values) = attributes.into_iter().find(|(other, _)| other.eq_ignore_ascii_case(name))?;
    values.first()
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
    fn ldap_subject_is_permanent_id_or_else_dn() {
        let mut entry =
            SearchEntry { dn: "uid=ann".to_owned(), attrs: [].into(), bin_attrs: [].into() };
        assert_eq!(subject(&entry), "uid=ann");
        entry.attrs.insert("entryuuid".to_owned(), vec!["1-2".to_owned()]);
        assert_eq!(subject(&entry), "1-2");
        entry.bin_attrs.insert("objectGUID".to_owned(), vec![vec![0xff, 0]]);
        assert_eq!(subject(&entry), r"\xff\x00");
    }

    #[test]
    fn ldap_filter_escapes_injected_syntax() {
        assert_eq!(filter("(uid={user})", "*)(a=\\\0", ""), r"(uid=\2a\29\28a=\5c\00)");
        assert_eq!(filter("(member={dn})", "ann", "cn=(*)"), r"(member=cn=\28\2a\29)");
        assert_eq!(filter("{user} {dn}", "{dn}", "{user}"), "{dn} {user}");
    }
}

//! A connection to one server of the directory.

use super::{Failure, entry};
use edge::IdentityError;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry};
use settings::identity::LdapSettings;
use std::sync::Arc;
use tls::TlsClient;
use tokio::task::JoinSet;
use url::Url;

/// Results of a bind that concern the account: `constraintViolation` (locked),
/// `inappropriateAuthentication` (no password), `invalidCredentials` and `unwillingToPerform`
/// (disabled).
const ACCOUNT_REFUSED: [u32; 4] = [19, 48, 49, 53];
/// Requests only the DNs of the entries (RFC 4511, section 4.5.1.8).
const NO_ATTRIBUTES: &str = "1.1";

pub(super) struct Server {
    pub(super) url: Url,
    pub(super) settings: Arc<LdapSettings>,
    pub(super) tls: Arc<TlsClient>,
}

pub(super) struct Connection {
    server: Arc<Server>,
    ldap: Ldap,
    /// Owns the socket. Dropping it closes the connection, for example after a timeout.
    _driver: JoinSet<Result<(), LdapError>>,
}

pub(super) struct Person {
    pub(super) dn: String,
    pub(super) subject: String,
    pub(super) groups: Vec<String>,
    /// The filter that has found the groups.
    pub(super) group_filter: String,
}

impl Server {
    /// Connects, and binds as the account for searches.
    pub(super) async fn connect(self: Arc<Self>) -> Result<Connection, Failure> {
        // `ldaps://` ignores the option for StartTLS, and `ldap://` fails if the directory refuses
        // it.
        let options = LdapConnSettings::new().set_config(self.tls.config()).set_starttls(true);
        let opened = Box::pin(LdapConnAsync::from_url_with_settings(options, &self.url));
        let (socket, mut ldap) = opened.await.map_err(self.failed("connect"))?;
        let mut driver = JoinSet::new();
        driver.spawn(socket.drive());
        if let Some((dn, secret)) = &self.settings.account {
            let bound = ldap.simple_bind(dn, &secret.0).await;
            bound
                .and_then(ldap3::LdapResult::success)
                .map_err(self.failed("bind as ldap.bind_dn"))?;
        }
        Ok(Connection { server: self, ldap, _driver: driver })
    }

    fn failed(&self, action: &'static str) -> impl Fn(LdapError) -> Failure {
        move |error| Failure::Provider(format!("{}: cannot {action}: {error}", self.url))
    }
}

impl Connection {
    /// Finds a person's entry and groups. This comes before [`Self::bind`], because users often may
    /// not read groups.
    pub(super) async fn find(&mut self, name: &str) -> Result<Person, Failure> {
        let settings = Arc::clone(&self.server.settings);
        let LdapSettings { user_filter, group_filter, base_dn, .. } = &*settings;
        let entries = self
            .search(&entry::filter(user_filter, name, ""), entry::user_attributes(user_filter))
            .await?;
        let found = match entries.as_slice() {
            // The name is left out, because it may be a password that was typed into the wrong
            // field.
            [] => return Err(rejected(format!("no entry below {base_dn} matches {user_filter}"))),
            [found] => found,
            _ => return Err(Failure::Provider(format!("several entries match the user {name}"))),
        };
        let dn = found.dn.clone();
        let Some(spelling) = entry::spelling(found, user_filter, name) else {
            return Err(rejected(format!("{dn} has no readable name that is spelled {name}")));
        };
        let group_filter = entry::filter(group_filter, spelling, &dn);
        let groups = self.search(&group_filter, vec![NO_ATTRIBUTES]).await?;
        let groups = groups.into_iter().map(|group| group.dn).collect();
        Ok(Person { dn, subject: entry::subject(found), groups, group_filter })
    }

    /// Checks a person's password.
    pub(super) async fn bind(mut self, dn: &str, password: &str) -> Result<(), Failure> {
        let failed = self.server.failed("bind as the user");
        let bound = self.ldap.simple_bind(dn, password).await.map_err(&failed)?;
        if ACCOUNT_REFUSED.contains(&bound.rc) {
            return Err(rejected(format!("bind as {dn}: {bound}")));
        }
        bound.success().map(drop).map_err(failed)
    }

    /// The matching entries. Referrals to other servers are not followed.
    async fn search(
        &mut self,
        filter: &str,
        attributes: Vec<&str>,
    ) -> Result<Vec<SearchEntry>, Failure> {
        let attributes: Vec<String> = attributes.into_iter().map(str::to_owned).collect();
        let found = self
            .ldap
            .search(&self.server.settings.base_dn, Scope::Subtree, filter, attributes)
            .await;
        let (entries, _) =
            found.and_then(ldap3::SearchResult::success).map_err(self.server.failed("search"))?;
        Ok(entries.into_iter().map(SearchEntry::construct).collect())
    }
}

fn rejected(cause: String) -> Failure {
    Failure::Explained(IdentityError::WrongPassword, cause)
}

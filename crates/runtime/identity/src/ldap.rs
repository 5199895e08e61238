//! Checks a password with an LDAP directory: finds the user's entry and groups, and then binds as
//! that entry.
//!
//! The search fails over between the directory's servers. The password goes only to the one that
//! has answered, so that a wrong one counts once toward the directory's own lockout.

mod connection;
mod entry;

use crate::{Failure, TIMEOUT, warnings};
use access::{ExternalUser, GroupRole, Provider};
use connection::{Connection, Person, Server};
use edge::IdentityError;
use settings::identity::LdapSettings;
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tls::{TlsClient, TlsError};
use tokio::task::JoinSet;

/// Time within which a search reaches all servers if none answers. Each gets an equal head start on
/// the next.
const FAILOVER_TIME: Duration = Duration::from_secs(2);

pub(super) struct Directory {
    settings: Arc<LdapSettings>,
    servers: Vec<Arc<Server>>,
    /// Index of the server that has answered last.
    preferred: AtomicUsize,
}

impl Directory {
    pub(super) fn new(settings: LdapSettings) -> Result<Self, TlsError> {
        let tls = Arc::new(TlsClient::new(settings.authority.as_deref(), None)?);
        let settings = Arc::new(settings);
        let server = |url| Arc::new(Server { url, settings: settings.clone(), tls: tls.clone() });
        let servers = settings.urls.iter().cloned().map(server).collect();
        Ok(Self { settings, servers, preferred: AtomicUsize::new(0) })
    }

    pub(super) async fn authenticate(
        &self,
        name: Arc<str>,
        password: &str,
    ) -> Result<ExternalUser, Failure> {
        // A bind without a password is anonymous, and many directories report success (RFC 4513,
        // section 5.1.2). Some end the password at a zero byte.
        if password.is_empty() || password.contains('\0') {
            return Err(Failure::Login(IdentityError::WrongPassword));
        }
        let (connection, Person { dn, subject, groups, group_filter }) = self.find(&name).await?;
        Box::pin(connection.bind(&dn, password)).await?;
        let roles = GroupRole::roles(&self.settings.roles, Provider::Ldap, &groups);
        let user = ExternalUser { name, provider: Provider::Ldap, subject: subject.into(), roles };
        if user.roles.is_empty() {
            warnings::no_mapped_group(
                &user,
                &groups,
                &format!("{group_filter} below {}", self.settings.base_dn),
            );
        }
        Ok(user)
    }

    /// Checks that at least one server is reachable, and accepts the account for searches. Logs the
    /// others.
    pub(super) async fn probe(&self) -> Result<(), Failure> {
        let mut errors = Vec::new();
        for server in &self.servers {
            match tokio::time::timeout(TIMEOUT, Box::pin(Arc::clone(server).connect())).await {
                Ok(Err(Failure::Provider(error))) => errors.push(error),
                Ok(_) => {}
                Err(_) => errors.push(format!("{}: no answer within {TIMEOUT:?}", server.url)),
            }
        }
        if errors.len() == self.servers.len() {
            return Err(Failure::Provider(errors.join("; ")));
        }
        for error in errors {
            tracing::warn!(error, "LDAP server unavailable: logins use the others");
        }
        Ok(())
    }

    /// Asks the preferred server, and one more after each failure or head start. A slow server may
    /// still answer first.
    async fn find(&self, name: &Arc<str>) -> Result<(Connection, Person), Failure> {
        let count = self.servers.len();
        let head_start = FAILOVER_TIME / u32::try_from(count).unwrap_or(u32::MAX);
        let preferred = self.preferred.load(Ordering::Relaxed);
        let mut order = (preferred..count).chain(0..preferred);
        let mut searches = JoinSet::new();
        let mut errors = Vec::new();
        loop {
            if let Some(index) = order.next() {
                let search = Box::pin(find_at(Arc::clone(&self.servers[index]), Arc::clone(name)));
                searches.spawn(async move { (index, search.await) });
            }
            let Ok(ended) = tokio::time::timeout(head_start, searches.join_next()).await else {
                continue;
            };
            match ended {
                None => return Err(Failure::Provider(errors.join("; "))),
                // The LDAP library panics on a malformed entry.
                Some(Err(panic)) => errors.push(panic.to_string()),
                Some(Ok((_, Err(Failure::Provider(error))))) => errors.push(error),
                Some(Ok((index, answer))) => {
                    self.preferred.store(index, Ordering::Relaxed);
                    return answer;
                }
            }
        }
    }
}

async fn find_at(server: Arc<Server>, name: Arc<str>) -> Result<(Connection, Person), Failure> {
    let mut connection = server.connect().await?;
    let person = connection.find(&name).await?;
    Ok((connection, person))
}

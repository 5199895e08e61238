//! Settings of the identity providers.

use crate::{Flags, SettingsError, parse_all, table::ROWS};
use access::GroupRole;
use edge::Password;
use std::path::{Path, PathBuf};
use url::Url;

/// Providers that authenticate users in addition to the local ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "`table.rs` explains each setting")]
pub struct IdentitySettings {
    pub ldap: Option<LdapSettings>,
    pub oidc: Option<OidcSettings>,
}

/// An LDAP directory.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "`table.rs` explains each setting")]
pub struct LdapSettings {
    /// Servers of one directory. Never empty.
    pub urls: Vec<Url>,
    pub authority: Option<PathBuf>,
    /// DN and password for searches; `None` to search anonymously.
    pub account: Option<(String, Password)>,
    pub base_dn: String,
    pub user_filter: String,
    pub group_filter: String,
    pub roles: Vec<GroupRole>,
}

/// An OIDC provider. The URLs stay as they were written, because OIDC compares them as text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "`table.rs` explains each setting")]
pub struct OidcSettings {
    pub issuer: String,
    pub authority: Option<PathBuf>,
    pub client_id: String,
    /// `None` for a public client.
    pub client_secret: Option<Password>,
    pub redirect_url: String,
    pub scopes: String,
    pub name_claim: String,
    pub groups_claim: String,
    pub roles: Vec<GroupRole>,
}

impl IdentitySettings {
    /// Any setting of a provider enables it, so an incomplete section is an error.
    pub(super) fn resolve(flags: &Flags) -> Result<Self, SettingsError> {
        let has =
            |section: &str| ROWS.iter().any(|row| row.key().0 == section && (row.is_given)(flags));
        Ok(Self {
            ldap: has("ldap").then(|| ldap(flags)).transpose()?,
            oidc: has("oidc").then(|| oidc(flags)).transpose()?,
        })
    }
}

fn ldap(flags: &Flags) -> Result<LdapSettings, SettingsError> {
    let address = required("ldap-url", flags.ldap_url.as_deref())?;
    let account = match (flags.ldap_bind_dn.as_deref(), &flags.ldap_bind_password_file) {
        (None, None) => None,
        (Some(_), None) => {
            return Err(invalid("ldap-bind-password-file", "add the password of --ldap-bind-dn"));
        }
        (dn, Some(path)) => {
            Some((required("ldap-bind-dn", dn)?, read_secret("ldap-bind-password-file", path)?))
        }
    };
    Ok(LdapSettings {
        urls: ldap_urls(&address)?,
        authority: flags.ldap_ca.clone(),
        account,
        base_dn: required("ldap-base-dn", flags.ldap_base_dn.as_deref())?,
        user_filter: filter("ldap-user-filter", flags.ldap_user_filter(), &["{user}"])?,
        group_filter: filter("ldap-group-filter", flags.ldap_group_filter(), &["{dn}", "{user}"])?,
        roles: roles("ldap-roles", flags.ldap_roles.as_deref())?,
    })
}

fn ldap_urls(text: &str) -> Result<Vec<Url>, SettingsError> {
    let urls: Vec<&str> = text.split_whitespace().collect();
    if urls.is_empty() || text.matches("://").count() > urls.len() {
        return Err(invalid("ldap-url", "write one or more URLs, separated by spaces"));
    }
    urls.iter().map(|url| parse_url("ldap-url", url, &["ldaps", "ldap"])).collect()
}

fn oidc(flags: &Flags) -> Result<OidcSettings, SettingsError> {
    let issuer = required("oidc-issuer", flags.oidc_issuer.as_deref())?;
    parse_url("oidc-issuer", &issuer, &["https"])?;
    let redirect_url = required("oidc-redirect-url", flags.oidc_redirect_url.as_deref())?;
    parse_url("oidc-redirect-url", &redirect_url, &["https", "http"])?;
    let scopes = flags.oidc_scopes();
    if !scopes.split(' ').any(|scope| scope == "openid") {
        return Err(invalid("oidc-scopes", "add `openid`, and separate the scopes with spaces"));
    }
    let secret_file = flags.oidc_client_secret_file.as_deref();
    Ok(OidcSettings {
        issuer,
        authority: flags.oidc_ca.clone(),
        client_id: required("oidc-client-id", flags.oidc_client_id.as_deref())?,
        client_secret: secret_file
            .map(|path| read_secret("oidc-client-secret-file", path))
            .transpose()?,
        redirect_url,
        scopes,
        name_claim: flags.oidc_name_claim(),
        groups_claim: flags.oidc_groups_claim(),
        roles: roles("oidc-roles", flags.oidc_roles.as_deref())?,
    })
}

fn required(name: &'static str, value: Option<&str>) -> Result<String, SettingsError> {
    let value = value.filter(|text| !text.is_empty()).map(str::to_owned);
    value.ok_or_else(|| invalid(name, "set it, or remove the other settings of this provider"))
}

fn parse_url(name: &'static str, text: &str, schemes: &[&str]) -> Result<Url, SettingsError> {
    let is_valid = |url: &Url| {
        schemes.contains(&url.scheme())
            && url.has_host()
            && url.query().is_none()
            && url.fragment().is_none()
    };
    let problem = format!("`{text}` must begin with {}://HOST, and have no `?` or `#`", schemes[0]);
    Url::parse(text).ok().filter(is_valid).ok_or_else(|| invalid(name, problem))
}

/// A filter without a placeholder would give every user the same entry, or the same groups.
fn filter(
    name: &'static str,
    text: String,
    placeholders: &[&str],
) -> Result<String, SettingsError> {
    if placeholders.iter().any(|it| text.contains(*it)) && ldap3::parse_filter(&text).is_ok() {
        return Ok(text);
    }
    Err(invalid(
        name,
        format!("`{text}` must be an LDAP filter with {}", placeholders.join(" or ")),
    ))
}

fn roles(name: &'static str, rules: Option<&[String]>) -> Result<Vec<GroupRole>, SettingsError> {
    match rules {
        None | Some([]) => Err(invalid(name, "nobody could log in: add at least one ROLE=GROUP")),
        Some(rules) => parse_all(name, rules),
    }
}

fn read_secret(name: &'static str, path: &Path) -> Result<Password, SettingsError> {
    let text = files::read_to_string(path)
        .map_err(|error| invalid(name, format!("{}: {error}", path.display())))?;
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err(invalid(name, format!("{} is empty", path.display()))),
        secret => Ok(Password(secret.to_owned())),
    }
}

fn invalid(name: &'static str, problem: impl Into<String>) -> SettingsError {
    SettingsError::Value { name, problem: problem.into() }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The fewest flags that enable LDAP.
    pub(crate) fn ldap_flags() -> Flags {
        Flags {
            ldap_url: Some("ldaps://directory".to_owned()),
            ldap_base_dn: Some("dc=a".to_owned()),
            ldap_roles: Some(vec!["devs=cn=dev,dc=a".to_owned()]),
            ..Flags::default()
        }
    }

    #[test]
    fn unsafe_or_incomplete_provider_is_refused() {
        assert!(IdentitySettings::resolve(&ldap_flags()).is_ok_and(|it| it.ldap.is_some()));
        let text = |text: &str| Some(text.to_owned());
        for (flags, name) in [
            (Flags { ldap_url: None, ..ldap_flags() }, "--ldap-url"),
            (Flags { ldap_url: text("ldapi://socket"), ..ldap_flags() }, "--ldap-url"),
            (Flags { ldap_url: text("ldap://a,ldap://b"), ..ldap_flags() }, "--ldap-url"),
            (Flags { ldap_roles: None, ..ldap_flags() }, "--ldap-roles"),
            (Flags { ldap_bind_dn: text("cn=a"), ..ldap_flags() }, "--ldap-bind-password-file"),
            (Flags { ldap_user_filter: text("(a={user}"), ..ldap_flags() }, "--ldap-user-filter"),
            (Flags { ldap_group_filter: text("(cn=*)"), ..ldap_flags() }, "--ldap-group-filter"),
            (Flags { oidc_issuer: text("http://sso"), ..ldap_flags() }, "--oidc-issuer"),
        ] {
            let error = IdentitySettings::resolve(&flags).expect_err(name).to_string();
            assert!(error.starts_with(name), "{error}");
        }
    }
}

//! Search filters, and the facts about a person that an entry contains.

use access::ExternalUser;
use ldap3::{SearchEntry, ldap_escape};

/// Attributes with the permanent id of an entry: in Active Directory, in 389 Directory Server, and
/// by RFC 4530.
const ID_ATTRIBUTES: [&str; 3] = ["objectGUID", "nsUniqueId", "entryUUID"];

/// A comparison in the user filter, such as `(mail={user}@example.com)`.
struct NameComparison<'a> {
    attribute: &'a str,
    prefix: &'a str,
    suffix: &'a str,
}

fn name_comparisons(user_filter: &str) -> impl Iterator<Item = NameComparison<'_>> {
    user_filter.split(['(', ')']).filter_map(|comparison| {
        let (left, right) = comparison.split_once('=')?;
        let (prefix, suffix) = right.split_once("{user}")?;
        let attribute = left.split([':', '~']).next().filter(|it| !it.is_empty())?;
        Some(NameComparison { attribute, prefix, suffix })
    })
}

/// The attributes that [`subject`] and [`spelling`] read.
pub(super) fn user_attributes(user_filter: &str) -> Vec<&str> {
    name_comparisons(user_filter).map(|it| it.attribute).chain(ID_ATTRIBUTES).collect()
}

/// The directory's spelling of a canonical name. Some attributes of groups, such as `memberUid`,
/// are case-sensitive.
///
/// `None` if the entry has only a similar name. Directories ignore the width of characters,
/// ligatures and often accents, and each of these many spellings would have its own allowance of
/// wrong passwords. An ASCII name has no such variants, so it also passes if the attribute is
/// unreadable.
pub(super) fn spelling<'a>(
    entry: &'a SearchEntry,
    user_filter: &str,
    name: &'a str,
) -> Option<&'a str> {
    let stored =
        name_comparisons(user_filter).find_map(|NameComparison { attribute, prefix, suffix }| {
            values(&entry.attrs, attribute)
                .iter()
                .filter_map(|value| value.get(prefix.len()..value.len().checked_sub(suffix.len())?))
                .find(|value| ExternalUser::canonical_name(value).as_deref() == Some(name))
        });
    stored.or(name.is_ascii().then_some(name))
}

/// Identifies the person behind a name: an entry can have several names, and a name can pass to
/// another entry. The DN is the last resort, because it changes when a person moves to another
/// department.
pub(super) fn subject(entry: &SearchEntry) -> String {
    let id = ID_ATTRIBUTES.iter().find_map(|attribute| {
        // The library files a binary value under the texts if it happens to be valid UTF-8.
        let text = values(&entry.attrs, attribute).first().map(String::as_bytes);
        text.or_else(|| values(&entry.bin_attrs, attribute).first().map(Vec::as_slice))
    });
    id.map_or_else(|| entry.dn.clone(), |id| id.escape_ascii().to_string())
}

fn values<'a, T: 'a>(
    attributes: impl IntoIterator<Item = (&'a String, &'a Vec<T>)>,
    name: &str,
) -> &'a [T] {
    let found = attributes.into_iter().find(|(other, _)| other.eq_ignore_ascii_case(name));
    found.map_or(&[], |(_, values)| values)
}

/// Fills in the placeholders of a filter, with escaped values (RFC 4515). A placeholder inside a
/// value stays as it is.
pub(super) fn filter(template: &str, user: &str, dn: &str) -> String {
    let parts = template.split("{dn}").map(|part| part.replace("{user}", &ldap_escape(user)));
    parts.collect::<Vec<_>>().join(&*ldap_escape(dn))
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

    #[test]
    fn ldap_spelling_comes_from_the_matching_attribute() {
        let attrs = [("UID", "Zoë"), ("mail", "Z.Ray@a.b")]
            .map(|(name, value)| (name.to_owned(), vec![value.to_owned()]));
        let entry = SearchEntry { dn: String::new(), attrs: attrs.into(), bin_attrs: [].into() };
        let filter = "(&(a=b)(|(uid:caseIgnoreMatch:={user})(mail={user}@a.b)))";
        let found =
            ["zoë", "z.ray", "unreadable", "ｚoë"].map(|name| spelling(&entry, filter, name));
        assert_eq!(found, [Some("Zoë"), Some("Z.Ray"), Some("unreadable"), None]);
    }
}

//! Reads when the password of an entry was last changed.

use ldap3::SearchEntry;

use super::closed::{file_time, generalized_time};
use super::values;

/// The attributes with the time of the last change of a password in Active Directory, the LDAP
/// password policy, Kerberos and 389 Directory Server.
pub(super) const ATTRIBUTES: [&str; 4] = [
    "pwdLastSet",
    "pwdChangedTime",
    "krbLastPwdChange",
    "pwdUpdateTime",
];

/// When the password of an entry was last changed, in seconds since 1970.
pub(super) fn changed(entry: &SearchEntry) -> Option<u64> {
    let all = ATTRIBUTES.into_iter().flat_map(|it| values(entry, it));
    let times = all.filter_map(|it| generalized_time(it).or_else(|| file_time(it)));
    u64::try_from(times.max()?).ok()
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    #[test]
    fn both_formats_of_time_are_read() {
        for (attribute, value, expected) in [
            ("pwdLastSet", "132223104000000000", Some(1_577_836_800)),
            ("pwdLastSet", "0", None),
            ("pwdLastSet", "-1", None),
            ("pwdchangedtime", "20200101000000Z", Some(1_577_836_800)),
            ("modifyTimestamp", "20200101000000Z", None),
        ] {
            let entry = SearchEntry {
                dn: String::new(),
                attrs: HashMap::from([(attribute.to_owned(), vec![value.to_owned()])]),
                bin_attrs: HashMap::new(),
            };
            assert_eq!(changed(&entry), expected, "{attribute}: {value}");
        }
    }
}

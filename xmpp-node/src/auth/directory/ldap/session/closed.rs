//! Recognizes the entries that the directory has disabled, or whose validity has ended.
//!
//! A lockout after wrong passwords does not count, because anybody can cause one. Neither does an
//! expired password.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use ldap3::SearchEntry;
use xmpp_base::system;

use super::values;

/// When the value of an attribute closes an entry.
#[derive(Clone, Copy)]
enum Rule {
    /// The value is this text, in any case.
    Is(&'static str),
    /// The value is a number with this bit.
    HasBit(i64),
    /// The value is a generalized time (RFC 4517, 3.3.13) that has passed. Kerberos writes the
    /// start of 1970 for never.
    Ended,
    /// The value is a generalized time in the future.
    NotStarted,
    /// The value is a Windows file time that has passed: units of 100 ns since 1601, or 0 for
    /// never.
    FileTimeEnded,
    /// The value is a day since 1970 that has begun. 0 and -1 mean never.
    DayReached,
}

const RULES: [(&str, Rule); 16] = [
    // Active Directory and AD LDS
    ("userAccountControl", Rule::HasBit(2)),
    ("accountExpires", Rule::FileTimeEnded),
    ("msDS-UserAccountDisabled", Rule::Is("true")),
    // The password policy of OpenLDAP and ApacheDS. Any other time is that of a lockout after
    // wrong passwords.
    ("pwdAccountLockedTime", Rule::Is("000001010000Z")),
    ("pwdStartTime", Rule::NotStarted),
    ("pwdEndTime", Rule::Ended),
    // RFC 2307
    ("shadowExpire", Rule::DayReached),
    // 389 Directory Server and FreeIPA
    ("nsAccountLock", Rule::Is("true")),
    ("krbPrincipalExpiration", Rule::Ended),
    // OpenDJ and its descendants
    ("ds-pwp-account-disabled", Rule::Is("true")),
    ("ds-pwp-account-expiration-time", Rule::Ended),
    // eDirectory
    ("loginDisabled", Rule::Is("true")),
    ("loginExpirationTime", Rule::Ended),
    // IBM, Oracle and authentik
    ("ibm-pwdAccountLocked", Rule::Is("true")),
    ("orclIsEnabled", Rule::Is("disabled")),
    ("ak-active", Rule::Is("false")),
];

const SECONDS_FROM_1601_TO_1970: i64 = 11_644_473_600;

/// The attributes that a search must request. Servers ignore those that they do not know.
pub(super) fn attributes() -> impl Iterator<Item = &'static str> {
    RULES.into_iter().map(|(attribute, _)| attribute)
}

pub(super) fn is_closed(entry: &SearchEntry) -> bool {
    let now = system::jiff_now().as_second();
    RULES.into_iter().any(|(attribute, rule)| {
        let mut all = values(entry, attribute).iter();
        all.any(|value| rule.closes(value.trim(), now))
    })
}

impl Rule {
    /// `now` is in seconds since 1970. An invalid value closes nothing.
    fn closes(self, value: &str, now: i64) -> bool {
        let number = value.parse::<i64>().ok();
        let positive = number.filter(|it| *it > 0);
        match self {
            Self::Is(text) => value.eq_ignore_ascii_case(text),
            Self::HasBit(bit) => number.is_some_and(|it| it & bit != 0),
            Self::Ended => generalized_time(value).is_some_and(|it| it != 0 && it <= now),
            Self::NotStarted => generalized_time(value).is_some_and(|it| it > now),
            Self::FileTimeEnded => file_time(value).is_some_and(|it| it <= now),
            Self::DayReached => positive.is_some_and(|it| it <= now / 86_400),
        }
    }
}

/// A Windows file time in seconds since 1970.
pub(super) fn file_time(text: &str) -> Option<i64> {
    let units = text.parse::<i64>().ok().filter(|it| *it > 0)?;
    Some(units / 10_000_000 - SECONDS_FROM_1601_TO_1970)
}

/// Seconds since 1970. A fraction is ignored.
pub(super) fn generalized_time(text: &str) -> Option<i64> {
    let (time, zone) = text.split_at(text.find(['Z', '+', '-'])?);
    let time = time.split(['.', ',']).next()?;
    let pair = |digits: &str, at: usize| match digits.get(at..)? {
        "" => Some(0),
        rest => rest.get(..2)?.parse::<i8>().ok(),
    };
    // Minutes and seconds are optional.
    let time = format!("{time:0<14}");
    let civil = DateTime::new(
        time.get(..4)?.parse().ok()?,
        pair(&time, 4)?,
        pair(&time, 6)?,
        pair(&time, 8)?,
        pair(&time, 10)?,
        pair(&time, 12)?.min(59),
        0,
    );
    let minutes = i64::from(pair(zone, 1)?) * 60 + i64::from(pair(zone, 3).unwrap_or(0));
    let offset = 60
        * if zone.starts_with('-') {
            -minutes
        } else {
            minutes
        };
    let epoch = Offset::UTC.to_datetime(Timestamp::UNIX_EPOCH);
    Some(civil.ok()?.duration_since(epoch).as_secs() - offset)
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    #[test]
    fn each_server_closes_entries_in_its_own_way() {
        let past = "20200101000000Z";
        let future = "99991231235959Z";
        for (attribute, closed, open) in [
            (
                "userAccountControl",
                "66050",
                &["512", "528", "8389120"][..],
            ),
            (
                "accountExpires",
                "132223104000000000",
                &["0", "9223372036854775807"],
            ),
            ("pwdAccountLockedTime", "000001010000Z", &[past]),
            ("pwdStartTime", future, &[past]),
            ("pwdEndTime", past, &[future, "", "Z", "2020é101000000Z"]),
            ("shadowExpire", "1", &["-1", "0", "99999"]),
            ("nsaccountlock", "TRUE", &["False"]),
            ("krbPrincipalExpiration", past, &[future, "19700101000000Z"]),
            ("ak-active", "FALSE", &["TRUE"]),
        ] {
            for value in open.iter().chain([&closed]) {
                let entry = SearchEntry {
                    dn: String::new(),
                    attrs: HashMap::from([(attribute.to_owned(), vec![(*value).to_owned()])]),
                    bin_attrs: HashMap::new(),
                };
                assert_eq!(is_closed(&entry), *value == closed, "{attribute}: {value}");
            }
        }
    }

    #[test]
    fn validity_ends_at_the_exact_second() {
        let end = 1_577_836_800;
        for (rule, value) in [
            (Rule::FileTimeEnded, "132223104000000000"),
            (Rule::DayReached, "18262"),
            (Rule::Ended, "20200101000000.0Z"),
            (Rule::Ended, "2020010100Z"),
            (Rule::Ended, "202001010130+0130"),
            (Rule::Ended, "20191231190000-05"),
        ] {
            let found = [end - 1, end].map(|now| rule.closes(value, now));
            assert_eq!(found, [false, true], "{value}");
        }
    }
}

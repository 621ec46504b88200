//! Checks of the ACME settings.

use super::{count, field, first, upload::validate_url};
use crate::admin::Acme;
use crate::config::{ValidationError, validate_domain};

const MAX_EXCLUDED: usize = 100;

pub(in crate::admin) fn check(acme: &Acme) -> Option<ValidationError> {
    let is_url = acme.directory.starts_with("https://") && validate_url(&acme.directory).is_none();
    let may_be_empty = acme.directory.is_empty() && !acme.enabled;
    let is_email = |it: &String| {
        let is_plain = it
            .bytes()
            .all(|it| it.is_ascii_graphic() && !b",?".contains(&it));
        let parts = it.split_once('@').filter(|_| is_plain && it.len() <= 254);
        parts.is_some_and(|(local, domain)| {
            !local.is_empty() && validate_domain(&domain.to_ascii_lowercase()).is_none()
        })
    };
    let rule = |name, is_valid: bool, rule| field(name, (!is_valid).then_some(rule));
    first([
        rule(
            "directory",
            is_url || may_be_empty,
            "must be an HTTPS URL such as https://acme.example.test/directory, without a user or a query",
        ),
        rule(
            "terms_accepted",
            acme.terms_accepted || !acme.enabled,
            "must be true, because the CA requires you to accept its terms of service",
        ),
        rule(
            "email",
            acme.email.iter().all(is_email),
            "must be one email address",
        ),
        super::ca("ca", acme.ca.as_deref()),
        rule("port", acme.port > 0, "must be 1 to 65535"),
        count("exclude", acme.exclude.len(), 0..=MAX_EXCLUDED),
        field(
            "exclude",
            acme.exclude.iter().find_map(|it| validate_domain(it)),
        ),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_ordered_without_a_directory_and_consent() {
        let on = r#""enabled":true,"terms_accepted":true"#;
        for (json, expected) in [
            (String::new(), None),
            (on.to_owned(), Some("directory")),
            (
                format!(r#"{on},"directory":"https://ca.test:14000/dir""#),
                None,
            ),
            (
                format!(r#"{on},"directory":"http://ca.test/dir""#),
                Some("directory"),
            ),
            (
                r#""enabled":true,"directory":"https://ca.test""#.to_owned(),
                Some("terms_accepted"),
            ),
            (r#""email":"ann@Example.test""#.to_owned(), None),
            (r#""email":"a@a.test,b@a.test""#.to_owned(), Some("email")),
            (r#""port":0"#.to_owned(), Some("port")),
            (r#""exclude":["a b"]"#.to_owned(), Some("exclude")),
        ] {
            let acme = serde_json::from_str(&format!("{{{json}}}")).expect(&json);
            let fault = check(&acme).map(|it| it.to_string());
            let key = fault.as_deref().and_then(|it| it.split(':').next());
            assert_eq!(key, expected, "{json}");
        }
    }
}

//! Reads the wanted content of a certificate from words such as `CN:example.test` and
//! `subjectAltName:a.test,192.0.2.1`.
//!
//! Bounds: those of RFC 5280 (appendix A.1) for each word, and [`MAX_NAMES`] names.

use std::net::IpAddr;
use std::str::FromStr;

use rcgen::{CertificateParams, DistinguishedName, DnType, DnValue, SanType};
use xmpp_node_api::config::validate_domain;

use crate::Failure;

/// One word: a part of the subject, or names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Attribute {
    /// A part of the subject.
    Subject(Part, String),
    /// DNS names and addresses.
    Names(Vec<Name>),
}

/// A part of the subject, in the order that it is written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Country,
    State,
    Locality,
    Organisation,
    Unit,
    CommonName,
    Email,
}

/// What a certificate is valid for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Name {
    /// A name in lower case, which may begin with `*.`.
    Dns(String),
    Address(IpAddr),
}

impl FromStr for Attribute {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let (key, value) = word.split_once(':').ok_or_else(|| {
            format!("must be KEY:VALUE, as in CN:example.test; valid keys: {KEYS}")
        })?;
        if value.is_empty() || value.trim() != value || value.contains(char::is_control) {
            return Err(format!(
                "the value of {key} must not be empty, begin or end with a space, or contain control characters"
            ));
        }
        let part = match key.to_ascii_lowercase().as_str() {
            "c" => Part::Country,
            "st" => Part::State,
            "l" => Part::Locality,
            "o" => Part::Organisation,
            "ou" => Part::Unit,
            "cn" => Part::CommonName,
            "emailaddress" => Part::Email,
            "subjectaltname" | "subaltname" => {
                let names = value.split(',').map(|name| name.trim().parse());
                return names.collect::<Result<_, _>>().map(Self::Names);
            }
            _ => return Err(format!("{key} is not a valid key; valid keys: {KEYS}")),
        };
        part.check(value)?;
        Ok(Self::Subject(part, value.to_owned()))
    }
}

impl Part {
    const fn key(self) -> &'static str {
        match self {
            Self::Country => "C",
            Self::State => "ST",
            Self::Locality => "L",
            Self::Organisation => "O",
            Self::Unit => "OU",
            Self::CommonName => "CN",
            Self::Email => "emailAddress",
        }
    }

    fn check(self, value: &str) -> Result<(), String> {
        let max = match self {
            Self::Country => 2,
            Self::State | Self::Locality => 128,
            Self::Organisation | Self::Unit | Self::CommonName => 64,
            Self::Email => 255,
        };
        let key = self.key();
        let length = value.chars().count();
        match self {
            Self::Country if length != 2 || !value.bytes().all(|b| b.is_ascii_uppercase()) => {
                Err("C must be a country code of two capital letters, as in C:NO".to_owned())
            }
            Self::Email if !value.is_ascii() || !value.contains('@') => {
                Err("emailAddress must be an address in ASCII".to_owned())
            }
            Self::CommonName if length > max => Err(format!(
                "CN can have at most {max} characters: use a shorter CN, and put this name in subjectAltName"
            )),
            _ if length > max => Err(format!("{key} can have at most {max} characters")),
            Self::CommonName => value.parse::<Name>().map(drop),
            _ => Ok(()),
        }
    }

    fn typed(self, value: &str) -> Result<(DnType, DnValue), rcgen::Error> {
        let utf8 = || DnValue::Utf8String(value.to_owned());
        Ok(match self {
            Self::Country => (
                DnType::CountryName,
                DnValue::PrintableString(value.try_into()?),
            ),
            Self::State => (DnType::StateOrProvinceName, utf8()),
            Self::Locality => (DnType::LocalityName, utf8()),
            Self::Organisation => (DnType::OrganizationName, utf8()),
            Self::Unit => (DnType::OrganizationalUnitName, utf8()),
            Self::CommonName => (DnType::CommonName, utf8()),
            Self::Email => (
                DnType::CustomDnType(EMAIL_ADDRESS.to_vec()),
                DnValue::Ia5String(value.try_into()?),
            ),
        })
    }
}

impl FromStr for Name {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(address) = text.parse() {
            return Ok(Self::Address(address));
        }
        let name = text.to_ascii_lowercase();
        let plain = name.strip_prefix("*.").unwrap_or(&name);
        match validate_domain(plain) {
            None => Ok(Self::Dns(name)),
            Some(_) => Err(format!(
                "{text:?} is neither an IP address nor a DNS name in its ASCII form, such as xmpp1.example.test"
            )),
        }
    }
}

/// The wanted content of a certificate.
#[derive(Debug)]
pub(super) struct Template {
    subject: Vec<(Part, String)>,
    names: Vec<Name>,
}

impl Template {
    /// Combines all words. The CN is required and is also added to the names, since clients no
    /// longer check the subject.
    ///
    /// # Errors
    /// A part is missing or given twice, or there are too many names.
    pub(super) fn new(attributes: &[Attribute]) -> Result<Self, Failure> {
        let usage = |reason: String| Err(Failure::Usage(reason));
        let mut subject: Vec<(Part, String)> = Vec::new();
        let mut names: Vec<Name> = Vec::new();
        for attribute in attributes {
            match attribute {
                Attribute::Subject(part, _) if subject.iter().any(|(other, _)| other == part) => {
                    return usage(format!("{} is specified twice", part.key()));
                }
                Attribute::Subject(part, value) => subject.push((*part, value.clone())),
                Attribute::Names(more) => names.extend(more.iter().cloned()),
            }
        }
        subject.sort_by_key(|(part, _)| *part);
        let common = subject.iter().find(|(part, _)| *part == Part::CommonName);
        let Some((_, common)) = common else {
            return usage(
                "CN is missing: specify the certificate's domain, as in CN:example.test".to_owned(),
            );
        };
        names.insert(0, common.parse().map_err(Failure::Usage)?);
        let mut seen: Vec<Name> = Vec::new();
        for name in names {
            if !seen.contains(&name) {
                seen.push(name);
            }
            if seen.len() > MAX_NAMES {
                return usage(format!(
                    "a certificate cannot have more than {MAX_NAMES} names"
                ));
            }
        }
        Ok(Self {
            subject,
            names: seen,
        })
    }

    /// The parameters for rcgen.
    ///
    /// # Errors
    /// None for values that [`Attribute`] accepted.
    pub(super) fn params(&self) -> Result<CertificateParams, rcgen::Error> {
        let mut params = CertificateParams::new(Vec::new())?;
        params.distinguished_name = DistinguishedName::new();
        for (part, value) in &self.subject {
            let (kind, value) = part.typed(value)?;
            params.distinguished_name.push(kind, value);
        }
        for name in &self.names {
            params.subject_alt_names.push(match name {
                Name::Dns(name) => SanType::DnsName(name.as_str().try_into()?),
                Name::Address(address) => SanType::IpAddress(*address),
            });
        }
        Ok(params)
    }
}

const KEYS: &str = "CN, subjectAltName, OU, O, L, ST, C, emailAddress";

/// `emailAddress` of PKCS #9 (RFC 2985).
const EMAIL_ADDRESS: [u64; 7] = [1, 2, 840, 113_549, 1, 9, 1];

/// The limit of public certificate authorities.
const MAX_NAMES: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;

    fn template(words: &str) -> Result<Template, String> {
        let parsed = words.split(' ').map(str::parse);
        let parsed = parsed.collect::<Result<Vec<Attribute>, _>>()?;
        Template::new(&parsed).map_err(|failure| format!("{failure:?}"))
    }

    #[test]
    fn keys_are_taken_in_any_case_and_the_cn_is_the_first_name() {
        let dns = |name: &str| Name::Dns(name.to_owned());
        for key in ["subjectAltName", "subAltName", "SUBJECTALTNAME"] {
            let words =
                format!("OU:x cn:Example.test {key}:*.Example.test,example.test,2001:db8::1");
            let template = template(&words).expect("good");
            let address = Name::Address("2001:db8::1".parse().expect("an address"));
            let names = [dns("example.test"), dns("*.example.test"), address];
            assert_eq!(template.names, names);
            assert_eq!(template.subject[0].0, Part::Unit, "from the general on");
            template.params().expect("rcgen takes it");
        }
    }

    #[test]
    fn what_no_certificate_can_say_is_refused_with_what_would_be_right() {
        let long = format!("CN:{}.{}", "a".repeat(60), "b".repeat(60));
        for (words, reason) in [
            ("OU:x", "CN is missing"),
            ("CN:a.test CN:b.test", "CN is specified twice"),
            ("CN=a.test", "must be KEY:VALUE"),
            (
                "CM:a.test",
                "CM is not a valid key; valid keys: CN, subjectAltName",
            ),
            ("CN:", "must not be empty"),
            ("CN:a_b.test", "neither an IP address nor a DNS name"),
            ("CN:a.test subjectAltName:b.test,,c.test", "\"\" is neither"),
            ("CN:a.test subjectAltName:bücher.test", "ASCII form"),
            ("CN:a.test C:Norway", "two capital letters"),
            ("CN:a.test C:no", "two capital letters"),
            ("CN:a.test emailAddress:x", "must be an address"),
            ("CN:a.test O:a\u{1b}[31m", "control characters"),
            (&long, "at most 64 characters"),
        ] {
            let error = template(words).expect_err(reason);
            assert!(error.contains(reason), "{words}: {error}");
        }
        let many: Vec<String> = (0..=MAX_NAMES).map(|n| format!("n{n}.test")).collect();
        let words = format!("CN:a.test subjectAltName:{}", many.join(","));
        assert!(
            template(&words)
                .expect_err("too many")
                .contains("more than")
        );
    }
}

//! Checks the settings of upload.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::{MAX_SECRET_BYTES, ValidationError};
use crate::admin::{Upload, UploadBucket};
use crate::config::validate_domain;
use crate::url_text::{UrlText, host_and_port};

/// Maximum size of a file in the store. Files are replicated through the log to every node.
const MAX_STORE_FILE_BYTES: u64 = 100 << 20;
/// Maximum file size that S3 accepts in one request.
const MAX_BUCKET_FILE_BYTES: u64 = 5 << 30;
const MAX_URL_BYTES: usize = 512;
const MAX_PREFIX_BYTES: usize = 512;

pub(super) fn check(upload: &Upload) -> Option<ValidationError> {
    let file = upload.file_limit();
    let size = match upload.bucket {
        None => (!(1..=MAX_STORE_FILE_BYTES).contains(&file))
            .then_some("must be 1 byte to 100 MiB; larger files need an S3 bucket"),
        Some(_) => {
            (!(1..=MAX_BUCKET_FILE_BYTES).contains(&file)).then_some("must be 1 byte to 5 GiB")
        }
    };
    let below =
        format!("must be at least the maximum file size of {file} bytes (upload.file_bytes)");
    let quota = |bytes: u64| (bytes < file).then_some(below.as_str());
    let rules = [
        ("url", validate_url(&upload.url)),
        ("file_bytes", size),
        ("daily_bytes", quota(upload.daily_limit())),
        ("total_bytes", upload.total_limit().and_then(quota)),
        (
            "days",
            upload.own_days().and_then(super::chat::validate_days),
        ),
    ];
    let mut rules = rules
        .into_iter()
        .chain(upload.bucket.iter().flat_map(bucket_rules));
    rules.find_map(|(field, rule)| Some(ValidationError::new(format!("upload.{field}"), rule?)))
}

fn bucket_rules<'a>(bucket: &UploadBucket) -> [(&'a str, Option<&'a str>); 7] {
    let is_word = |text: &str, marks: &[u8]| {
        (1..=255).contains(&text.len())
            && text
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || marks.contains(&it))
    };
    let is_name = is_word(&bucket.name, b"-._:") && bucket.name.starts_with(char::is_alphanumeric);
    let is_region = bucket
        .region
        .as_deref()
        .is_none_or(|it| is_word(it, b"-._"));
    let is_prefix = bucket.prefix.as_deref().is_none_or(|prefix| {
        let is_folder = |it| is_word(it, b"-._=") && !matches!(it, "." | "..");
        prefix.len() <= MAX_PREFIX_BYTES && prefix.split('/').all(is_folder)
    });
    let is_ca = bucket
        .ca
        .as_ref()
        .is_none_or(|it| it.len() <= super::MAX_CA_BYTES && !it.contains("PRIVATE KEY"));
    let is_id = is_word(&bucket.access_key_id, b"-._:+=@$");
    let secret = bucket.secret_access_key.expose();
    let is_secret = secret.len() <= MAX_SECRET_BYTES && !secret.contains(char::is_control);
    [
        ("bucket.endpoint", validate_url(&bucket.endpoint)),
        (
            "bucket.name",
            (!is_name)
                .then_some("must be the name of a bucket, without s3:// and without a folder"),
        ),
        (
            "bucket.region",
            (!is_region).then_some("must be a name such as eu-central-1"),
        ),
        (
            "bucket.prefix",
            (!is_prefix)
                .then_some("must be a folder such as chat/files, without a slash at either end"),
        ),
        (
            "bucket.ca",
            (!is_ca).then_some("must be at most 256 KiB and must not contain a private key"),
        ),
        (
            "bucket.access_key_id",
            (!is_id).then_some("must be an access key ID without spaces or line breaks"),
        ),
        (
            "bucket.secret_access_key",
            (!is_secret).then_some("must have at most 1024 bytes, and no line break"),
        ),
    ]
}

/// A path is allowed, for a proxy that removes it.
pub(super) fn validate_url(url: &str) -> Option<&'static str> {
    let is_url = || {
        let written = UrlText::http(url)?;
        let (host, port) = host_and_port(written.before_path);
        let port = port.unwrap_or("443");
        let path = written.path.unwrap_or_default();

        let is_host = match host.strip_prefix('[') {
            Some(address) => address.strip_suffix(']')?.parse::<Ipv6Addr>().is_ok(),
            None => host.parse::<Ipv4Addr>().is_ok() || validate_domain(host).is_none(),
        };
        let is_port = !port.starts_with('+') && port.parse::<u16>().ok()? > 0;
        let is_path = path
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-._~/".contains(&it));
        (is_host && is_port && is_path && url.len() <= MAX_URL_BYTES).then_some(())
    };
    if is_url().is_none() {
        return Some(
            "must be a URL such as https://chat.example.test:5443, in lower case, and without a user or a query",
        );
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn invalid_key(fields: &str) -> Option<String> {
        check(&toml::from_str(fields).expect("settings")).map(|it| it.key)
    }

    #[test]
    fn a_url_has_a_host_and_may_have_a_port_and_a_path() {
        for good in [
            "https://a.test",
            "http://127.0.0.1:5280/",
            "https://[::1]",
            "https://[::1]:5443/chat",
        ] {
            assert_eq!(validate_url(good), None, "{good}");
        }
        for bad in [
            "",
            "a.test",
            "https://",
            "https://a.test:0",
            "https://u:p@a.test",
            "https://a.test/?q",
            "https://a.test/ b",
            "https://::1",
        ] {
            assert!(validate_url(bad).is_some(), "{bad}");
        }
    }

    #[test]
    fn a_fault_names_its_field() {
        let bucket = "[bucket]\nendpoint = 'https://s3.test'\naccess_key_id = 'id'\nsecret_access_key = ''\n";
        for (fields, key) in [
            (String::new(), None),
            ("file_bytes = 0".to_owned(), Some("file_bytes")),
            ("file_bytes = 200_000_000".to_owned(), Some("file_bytes")),
            (
                format!("file_bytes = 200_000_000\n{bucket}name = 'files'"),
                None,
            ),
            ("daily_bytes = 1000".to_owned(), Some("daily_bytes")),
            ("total_bytes = 1000".to_owned(), Some("total_bytes")),
            ("daily_bytes = 10_485_760".to_owned(), None),
            ("total_bytes = 20_000_000".to_owned(), None),
            ("days = 0".to_owned(), None),
            ("days = 36_501".to_owned(), Some("days")),
            (format!("{bucket}name = 'files'\nprefix = 'a/b=c'"), None),
            (
                format!("{bucket}name = 'files'\nprefix = 'a/'"),
                Some("bucket.prefix"),
            ),
            (
                format!("{bucket}name = 'files'\nprefix = 'a/../b'"),
                Some("bucket.prefix"),
            ),
            (
                format!("{bucket}name = 'files'\nca = 'BEGIN PRIVATE KEY'"),
                Some("bucket.ca"),
            ),
            (format!("{bucket}name = 's3://files'"), Some("bucket.name")),
            (
                format!("{bucket}name = 'files'\nregion = ''"),
                Some("bucket.region"),
            ),
        ] {
            let found = invalid_key(&format!("url = 'https://a.test'\n{fields}"));
            assert_eq!(found, key.map(|it| format!("upload.{it}")), "{fields}");
        }
    }
}

//! Presigned URLs (AWS Signature Version 4, in the query). Pure.
//!
//! `object_store` refuses to sign `Content-Length`. Without it, a client could upload any size into
//! its slot.

use std::time::Duration;

use aws_lc_rs::{digest, hmac};
use data_encoding::HEXLOWER;
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Url;

use super::{AccessKey, Settings};

/// A request to presign.
pub struct Unsigned<'a> {
    /// The method of HTTP.
    pub method: &'static str,
    /// The key of the object.
    pub object: &'a str,
    /// The parameters beside those of the signature.
    pub query: &'a [(&'a str, &'a str)],
    /// Headers that the request must have, with names in lower case.
    pub headers: &'a [(&'a str, &'a str)],
    /// How long the bucket accepts the URL.
    pub valid_for: Duration,
}

impl Unsigned<'_> {
    /// The URL with which anybody can make this request.
    pub fn sign(&self, bucket: &Settings, key: &AccessKey, now: Timestamp) -> Url {
        let mut url = bucket.object_url(self.object);
        let host = url.host_str().unwrap_or_default();
        let host = url
            .port()
            .map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let mut headers = [self.headers, &[("host", &host)]].concat();
        headers.sort_unstable();
        let names: Vec<_> = headers.iter().map(|(name, _)| *name).collect();
        let names = names.join(";");
        let headers = headers.iter().map(|(name, value)| {
            let words: Vec<_> = value.split_ascii_whitespace().collect();
            format!("{name}:{}\n", words.join(" "))
        });
        let headers = headers.collect::<Vec<_>>().concat();

        let day = now.strftime("%Y%m%d");
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let scope = format!("{day}/{}/s3/aws4_request", bucket.region);
        let own = [
            ("X-Amz-Algorithm", ALGORITHM),
            ("X-Amz-Credential", &format!("{}/{scope}", key.id)),
            ("X-Amz-Date", &time),
            ("X-Amz-Expires", &self.valid_for.as_secs().to_string()),
            ("X-Amz-SignedHeaders", &names),
        ];
        let mut query = [self.query, &own].concat();
        query.sort_unstable();
        let query = query
            .iter()
            .map(|(name, value)| format!("{name}={}", encoded(value)));
        let query = query.collect::<Vec<_>>().join("&");

        let request = [
            self.method,
            url.path(),
            &query,
            &headers,
            &names,
            "UNSIGNED-PAYLOAD",
        ]
        .join("\n");
        let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, request.as_bytes()).as_ref());
        let text = [ALGORITHM, &time, &scope, &hash].join("\n");
        // Each part of the scope derives the next key, and the last key signs the text.
        let first = format!("AWS4{}", key.secret.expose()).into_bytes();
        let signature = scope.split('/').chain([&*text]).fold(first, |key, part| {
            let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
            hmac::sign(&key, part.as_bytes()).as_ref().to_vec()
        });
        url.set_query(Some(&format!(
            "{query}&X-Amz-Signature={}",
            HEXLOWER.encode(&signature)
        )));
        url
    }
}

pub(super) fn encoded(text: &str) -> String {
    utf8_percent_encode(text, ENCODED).to_string()
}

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// All but the unreserved characters of RFC 3986.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Secret;

    use super::*;

    #[test]
    fn the_example_in_the_s3_api_reference_has_its_signature() -> anyhow::Result<()> {
        let bucket = Settings {
            endpoint: "https://examplebucket.s3.amazonaws.com".parse()?,
            bucket: "examplebucket".to_owned(),
            virtual_host: true,
            region: "us-east-1".to_owned(),
            authorities: Vec::new(),
        };
        let key = AccessKey {
            id: "AKIAIOSFODNN7EXAMPLE".to_owned(),
            secret: Secret::new("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".to_owned()),
        };
        let request = Unsigned {
            method: "GET",
            object: "test.txt",
            query: &[],
            headers: &[],
            valid_for: Duration::from_secs(86_400),
        };
        let url = request.sign(&bucket, &key, "2013-05-24T00:00:00Z".parse()?);
        let signature =
            "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404";
        assert!(url.as_str().ends_with(signature), "{url}");
        Ok(())
    }
}

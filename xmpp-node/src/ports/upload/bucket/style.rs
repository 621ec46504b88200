//! Whether the URLs of a bucket have its name in the host or in the path.
//!
//! An endpoint whose host begins with the bucket's name can mean either, so a node tries both when
//! the bucket is configured. The result is stored with the settings, but is not part of the API.

use reqwest::Url;
use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{Upload, UploadBucket};

/// Where the name of the bucket is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Style {
    Path,
    VirtualHost,
}

impl Style {
    pub(super) fn likely(bucket: &UploadBucket) -> Self {
        // `files.example.test` is rather a service than the bucket `files` of `example.test`.
        match labels_after_name(bucket) {
            Some(3..) => Self::VirtualHost,
            _ => Self::Path,
        }
    }

    /// The style to try if the likely one fails.
    pub(crate) fn alternative(bucket: &UploadBucket) -> Option<Self> {
        labels_after_name(bucket).map(|_| match Self::likely(bucket) {
            Self::Path => Self::VirtualHost,
            Self::VirtualHost => Self::Path,
        })
    }
}

/// `None` unless the host of the endpoint begins with the bucket's name.
fn labels_after_name(bucket: &UploadBucket) -> Option<usize> {
    let endpoint = Url::parse(&bucket.endpoint).ok()?;
    let rest = endpoint.domain()?.strip_prefix(&bucket.name)?;
    Some(rest.strip_prefix('.')?.split('.').count())
}

/// The text that is sealed. Only the form without a style can be read at every level.
pub(crate) fn encode(settings: &Upload, style: Option<Style>) -> serde_json::Result<Vec<u8>> {
    match style {
        Some(style) => serde_json::to_vec(&(settings, style)),
        None => serde_json::to_vec(settings),
    }
}

pub(super) fn decode(text: &[u8]) -> Option<(Upload, Option<Style>)> {
    let with_style = serde_json::from_slice(text).ok();
    with_style.or_else(|| Some((serde_json::from_slice(text).ok()?, None)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Bucket;
    use super::*;

    #[test]
    fn an_ambiguous_endpoint_has_an_alternative_that_is_stored() {
        for (host, expected, path) in [
            ("s3.example.test", None, "/files/a"),
            ("files.corp.example.test", Some(Style::Path), "/files/a"),
            ("files.example.test", Some(Style::VirtualHost), "/a"),
        ] {
            let fields = json!({
                "endpoint": format!("https://{host}"), "name": "files",
                "access_key_id": "id", "secret_access_key": "key",
            });
            let bucket: UploadBucket = serde_json::from_value(fields).expect("settings");
            assert_eq!(Style::alternative(&bucket), expected);

            let opened = Bucket::new(&bucket, expected).expect("a bucket");
            assert_eq!(opened.client.settings().object_url("a").path(), path);

            let settings = Upload {
                bucket: Some(bucket),
                ..Upload::default()
            };
            let text = encode(&settings, expected).expect("JSON");
            assert_eq!(decode(&text), Some((settings, expected)));
        }
    }
}

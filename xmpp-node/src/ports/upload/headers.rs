//! The headers of files: ranges and conditions (RFC 9110), CORS, and what keeps a browser from
//! running a file.
//!
//! A file may share its origin with a web app. So only media that cannot have scripts keep their
//! types. All other files are attachments of [`ANY_TYPE`], which no page can load as a script or a
//! style either.

use std::ops::Range;

use axum::body::Body;
use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use hyper::{Response, StatusCode};
use xmpp_core::modules::upload::Head;

pub(super) const METHODS: &str = "GET, HEAD, PUT, OPTIONS";
pub(super) const ANY_TYPE: &str = "application/octet-stream";
/// No shared cache may keep a file, which it would serve after the erasure.
pub(super) const CACHING: &str = "private, max-age=86400, immutable";
/// The content of a URL never changes.
const ETAG: &str = "\"1\"";
/// The page that a browser makes around a picture or a video needs these sources and its origin. No
/// script runs in it.
const POLICY: &str = "default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'; frame-ancestors 'none'; \
                      sandbox allow-same-origin";
const SAFE_MEDIA: [(&str, &[&str]); 3] = [
    (
        "image",
        &[
            "avif", "bmp", "gif", "heic", "heif", "jpeg", "jxl", "png", "webp",
        ],
    ),
    (
        "audio",
        &[
            "aac", "flac", "m4a", "mp4", "mpeg", "ogg", "opus", "wav", "webm", "x-m4a", "x-wav",
        ],
    ),
    (
        "video",
        &[
            "3gpp",
            "mp4",
            "mpeg",
            "ogg",
            "quicktime",
            "webm",
            "x-matroska",
        ],
    ),
];

/// What a request wants of a file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RequestedRange {
    Whole,
    Part(Range<u64>),
    /// The client has the file.
    Nothing,
    /// A range behind the end.
    Unsatisfiable,
}

impl RequestedRange {
    /// A server may ignore a range (RFC 9110, 14.2), which this does if there are several, or if it
    /// cannot be read.
    pub(super) fn of(headers: &HeaderMap, size: u64, is_get: bool) -> Self {
        let text = |name| {
            headers
                .get(name)
                .map(|it: &HeaderValue| it.to_str().unwrap_or_default())
        };
        if text(header::IF_NONE_MATCH).is_some_and(|it| it == "*" || it.contains(ETAG)) {
            return Self::Nothing;
        }
        let range = text(header::RANGE)
            .filter(|_| is_get && text(header::IF_RANGE).is_none_or(|it| it == ETAG));
        match range.and_then(|it| range_of(it, size)) {
            None => Self::Whole,
            Some(range) if range.is_empty() => Self::Unsatisfiable,
            Some(range) => Self::Part(range),
        }
    }

    pub(super) const fn status(&self) -> StatusCode {
        match self {
            Self::Whole => StatusCode::OK,
            Self::Part(_) => StatusCode::PARTIAL_CONTENT,
            Self::Nothing => StatusCode::NOT_MODIFIED,
            Self::Unsatisfiable => StatusCode::RANGE_NOT_SATISFIABLE,
        }
    }

    pub(super) fn bytes(&self, size: u64) -> Option<Range<u64>> {
        match self {
            Self::Whole => Some(0..size),
            Self::Part(range) => Some(range.clone()),
            Self::Nothing | Self::Unsatisfiable => None,
        }
    }
}

fn range_of(text: &str, size: u64) -> Option<Range<u64>> {
    let number = |it: &str| {
        let is_number = !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
        is_number.then(|| it.parse().unwrap_or(u64::MAX))
    };
    Some(match text.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", last) => size.saturating_sub(number(last)?)..size,
        (first, "") => number(first)?..size,
        (first, last) => {
            let first = number(first)?;
            let last = number(last)?;
            (first <= last).then_some(first..last.saturating_add(1).min(size))?
        }
    })
}

/// A media type in lower case, without its parameters.
pub(super) fn essence(content_type: &str) -> String {
    content_type
        .split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
}

/// The `Content-Type` and the `Content-Disposition` with which a file is served.
pub(super) fn presentation(head: &Head) -> (String, String) {
    let declared = essence(head.content_type.as_deref().unwrap_or_default());
    let (kind, subtype) = declared.split_once('/').unwrap_or_default();
    let is_safe = SAFE_MEDIA
        .iter()
        .any(|(safe, subtypes)| *safe == kind && subtypes.contains(&subtype));
    let (content_type, disposition) = match declared.as_str() {
        "text/plain" => ("text/plain; charset=utf-8", "inline"),
        safe if is_safe => (safe, "inline"),
        _ => (ANY_TYPE, "attachment"),
    };
    // Old programs read only the first name (RFC 6266, 4.3).
    let plain = head.name.replace(
        |it: char| !it.is_ascii_alphanumeric() && !" .-_()".contains(it),
        "_",
    );
    let disposition = format!(
        "{disposition}; filename=\"{plain}\"; filename*=UTF-8''{}",
        head.encoded_name()
    );
    (content_type.to_owned(), disposition)
}

/// Adds the headers of a file.
pub(super) fn describe(headers: &mut HeaderMap, head: &Head, wanted: &RequestedRange) {
    let mut set = |name: HeaderName, value: &str| {
        headers.extend(HeaderValue::from_str(value).map(|it| (name, it)))
    };
    set(header::ACCEPT_RANGES, "bytes");
    match wanted {
        RequestedRange::Unsatisfiable => {
            return set(header::CONTENT_RANGE, &format!("bytes */{}", head.size));
        }
        RequestedRange::Part(it) => set(
            header::CONTENT_RANGE,
            &format!("bytes {}-{}/{}", it.start, it.end - 1, head.size),
        ),
        RequestedRange::Whole | RequestedRange::Nothing => {}
    }
    set(header::ETAG, ETAG);
    set(header::CACHE_CONTROL, CACHING);
    if let Some(bytes) = wanted.bytes(head.size) {
        let (content_type, disposition) = presentation(head);
        set(
            header::CONTENT_LENGTH,
            &(bytes.end - bytes.start).to_string(),
        );
        set(header::CONTENT_TYPE, &content_type);
        set(header::CONTENT_DISPOSITION, &disposition);
    }
}

/// Adds the headers that every answer has.
pub(super) fn protect(headers: &mut HeaderMap) {
    let all = [
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (
            header::ACCESS_CONTROL_EXPOSE_HEADERS,
            "Accept-Ranges, Content-Disposition, Content-Range, ETag",
        ),
        (
            HeaderName::from_static("cross-origin-resource-policy"),
            "cross-origin",
        ),
        (HeaderName::from_static("x-robots-tag"), "noindex"),
        (header::CONNECTION, "close"),
    ];
    headers.extend(all.map(|(name, value)| (name, HeaderValue::from_static(value))));
}

/// The answer to the preflight request of a page of another origin (XEP-0363, 7).
pub(super) fn preflight() -> Response<Body> {
    let mut response = super::empty(StatusCode::OK);
    let all = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, METHODS),
        (
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "Authorization, Content-Type, If-None-Match, If-Range, Range",
        ),
        (header::ACCESS_CONTROL_MAX_AGE, "7200"),
    ];
    response
        .headers_mut()
        .extend(all.map(|(name, value)| (name, HeaderValue::from_static(value))));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rfc_9110_14_a_range_is_cut_to_the_file_or_ignored() {
        for (range, wanted) in [
            ("bytes=0-0", RequestedRange::Part(0..1)),
            ("bytes=90-", RequestedRange::Part(90..100)),
            ("bytes=-10", RequestedRange::Part(90..100)),
            ("bytes=-1000", RequestedRange::Part(0..100)),
            (
                "bytes=5-99999999999999999999999",
                RequestedRange::Part(5..100),
            ),
            ("bytes=100-", RequestedRange::Unsatisfiable),
            ("bytes=200-300", RequestedRange::Unsatisfiable),
            ("bytes=-0", RequestedRange::Unsatisfiable),
            ("bytes=9-5", RequestedRange::Whole),
            ("bytes=0-1,5-6", RequestedRange::Whole),
            ("bytes=-", RequestedRange::Whole),
            ("lines=1-2", RequestedRange::Whole),
        ] {
            let mut headers =
                HeaderMap::from_iter([(header::RANGE, HeaderValue::from_static(range))]);
            assert_eq!(RequestedRange::of(&headers, 100, true), wanted, "{range}");
            assert_eq!(
                RequestedRange::of(&headers, 100, false),
                RequestedRange::Whole
            );
            headers.insert(header::IF_RANGE, HeaderValue::from_static("\"other\""));
            assert_eq!(
                RequestedRange::of(&headers, 100, true),
                RequestedRange::Whole
            );
        }
    }

    #[test]
    fn only_media_without_scripts_keep_their_types() {
        let served = |declared: &str| {
            let (name, content_type) = ("\"ä\";.x".to_owned(), Some(declared.to_owned()));
            presentation(&Head {
                name,
                content_type,
                size: 1,
                in_bucket: false,
                attempt: 1,
            })
        };
        let names = "filename=\"____.x\"; filename*=UTF-8''%22%C3%A4%22%3B.x";
        assert_eq!(
            served("Image/PNG; a=b,text/html"),
            ("image/png".to_owned(), format!("inline; {names}"))
        );
        for declared in [
            "text/html",
            "image/svg+xml",
            "image/png,text/html",
            "text/javascript",
            "application/pdf",
            "video/x+xml",
            "",
        ] {
            assert_eq!(
                served(declared),
                (ANY_TYPE.to_owned(), format!("attachment; {names}")),
                "{declared}"
            );
        }
    }
}

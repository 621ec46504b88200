//! Why a request to an S3 service has failed. The library's errors have this only as text.

use std::io;

use hyper::StatusCode;
use hyper::header::{DATE, HeaderMap};
use jiff::SignedDuration;
use jiff::fmt::rfc2822;
use xmpp_base::system;

/// The most characters of a text of the service that are kept.
const MAX_SHOWN_CHARS: usize = 1000;

/// A failed operation.
#[derive(Debug)]
pub struct Error {
    /// The operation's last request.
    pub last: Box<LastRequest>,
    pub(super) source: Box<object_store::Error>,
}

/// The last request of an operation.
#[derive(Clone, Debug, Default)]
pub struct LastRequest {
    /// Where the request went; empty if none was sent.
    pub origin: String,
    /// Whether the request went to the store, and not to a service for credentials.
    pub is_store: bool,
    /// The request's response, if that was no success.
    pub answer: Option<Answer>,
}

/// What a service said when it refused a request.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// The error code. Without one, the response is not from an S3-compatible service.
    pub code: Option<String>,
    /// The error message.
    pub message: Option<String>,
    /// The region of the bucket.
    pub region: Option<String>,
    /// By how much the clock of this machine is ahead of the service's.
    pub ahead: SignedDuration,
}

impl Error {
    /// The original cause. The outer errors say only that a request failed.
    pub fn cause(&self) -> &(dyn std::error::Error + 'static) {
        innermost(&*self.source)
    }
}

impl Answer {
    /// Reads a response that is no success.
    pub fn read(status: StatusCode, headers: &HeaderMap, text: &str) -> Self {
        let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let date = header(DATE.as_str()).and_then(|date| rfc2822::parse(date).ok());
        let ahead = date.map(|date| system::jiff_now().duration_since(date.timestamp()));
        Self {
            status,
            code: element(text, "Code"),
            message: element(text, "Message"),
            region: header("x-amz-bucket-region")
                .map(str::to_owned)
                .or_else(|| element(text, "Region")),
            ahead: ahead.unwrap_or_default(),
        }
    }

    /// The status, code and message.
    pub fn quoted(&self) -> String {
        match (&self.code, &self.message) {
            (Some(code), Some(message)) => format!("{} {code}: {message}", self.status.as_u16()),
            (Some(code), None) => format!("{} {code}", self.status.as_u16()),
            (None, _) => self.status.to_string(),
        }
    }
}

/// The text of the first element of that name, in one line.
fn element(text: &str, name: &str) -> Option<String> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    let (raw, _) = rest.split_once("</")?;
    let value = quick_xml::escape::unescape(raw).unwrap_or_else(|_| raw.into());
    let shown = value.trim().chars().take(MAX_SHOWN_CHARS);
    Some(
        shown
            .map(|it| if it.is_control() { ' ' } else { it })
            .collect(),
    )
}

fn innermost<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> &'a (dyn std::error::Error + 'static) {
    // What an `io::Error` wraps is not its source, but itself.
    let inner = error
        .downcast_ref::<io::Error>()
        .and_then(io::Error::get_ref);
    match inner {
        Some(inner) => innermost(inner),
        None => error.source().map_or(error, innermost),
    }
}

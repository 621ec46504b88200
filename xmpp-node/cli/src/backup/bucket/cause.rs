//! Why a store did not do what it was asked, and what helps. Each cause has its own text: credentials, rights, bucket,
//! region, clock, certificate, address. The store's own status, code and message follow it.

use jiff::SignedDuration;
use xmpp_node::s3::{Answer, Error, LastRequest};

use crate::Failure;

/// Stores refuse requests whose time differs from their own by more than a quarter of an hour.
const CLOCKS_AGREE: SignedDuration = SignedDuration::from_mins(10);
const CHECK_URL: &str =
    "check the URL of the store (--endpoint), HTTPS_PROXY, and the network between here and there";
const CHECK_IDENTITY: &str =
    "check the workload identity: its token, its role, and that the role trusts it";
const SET_CLOCK: &str = "set the clock; a time service such as chrony keeps it right";

/// What a store was asked to do.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operation {
    List,
    Put,
    Get,
    Delete,
}

impl Operation {
    /// Its words, and the right that it needs.
    const fn described(self) -> (&'static str, &'static str) {
        match self {
            Self::List => ("list", "s3:ListBucket"),
            Self::Put => ("write to", "s3:PutObject"),
            Self::Get => ("read from", "s3:GetObject"),
            Self::Delete => ("remove from", "s3:DeleteObject"),
        }
    }
}

/// The failure for an operation.
pub(super) fn failure(bucket: &str, operation: Operation, error: &Error) -> Failure {
    let LastRequest {
        origin,
        is_store,
        answer,
    } = &*error.last;
    let innermost = error.cause();
    let (why, fix) = match (answer, innermost.downcast_ref()) {
        (Some(answer), _) if *is_store => {
            let (why, fix) = explained(answer, bucket, operation);
            (format!("{why} ({})", answer.quoted()), fix)
        }
        (Some(answer), _) => (format!("gives no credentials ({})", answer.quoted()), CHECK_IDENTITY.to_owned()),
        // The token of the identity could not be read.
        (None, _) if origin.is_empty() => return Failure::refused(format!("there are no credentials for the bucket: {innermost}"), CHECK_IDENTITY),
        (None, _) if innermost.is::<tokio::time::error::Elapsed>() => return silent(origin),
        (None, Some(rustls::Error::InvalidCertificate(_))) => (
            innermost.to_string(),
            "if the store has a certificate of your own CA, let AWS_CA_BUNDLE name the file of that CA".to_owned(),
        ),
        (None, Some(rustls::Error::InvalidMessage(_))) => (innermost.to_string(), "if the store does not use TLS, its URL begins with http://".to_owned()),
        (None, _) => (innermost.to_string(), if *is_store { CHECK_URL } else { CHECK_IDENTITY }.to_owned()),
    };
    Failure::refused(format!("{origin}: {why}"), fix)
}

/// The store was reached, and does not go on.
pub(super) fn silent(origin: &str) -> Failure {
    Failure::refused(format!("{origin} does not answer in time"), CHECK_URL)
}

/// The cause, and what helps.
fn explained(answer: &Answer, bucket: &str, operation: Operation) -> (String, String) {
    let (verb, right) = operation.described();
    let (why, fix): (String, &str) = match answer.code.as_deref() {
        Some(_) if answer.status == 403 && answer.ahead.abs() > CLOCKS_AGREE => (
            format!("the clock of this machine differs from the store's by {} minutes", answer.ahead.as_mins()),
            SET_CLOCK,
        ),
        Some("RequestTimeTooSkewed") => ("the clock of this machine differs too much from the store's".into(), SET_CLOCK),
        Some("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "InvalidSecurity") => (
            "the store does not accept the credentials".into(),
            "correct AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
        ),
        Some("ExpiredToken" | "InvalidToken" | "TokenRefreshRequired") => ("the credentials are no longer valid".into(), "get new ones, AWS_SESSION_TOKEN included"),
        Some("SecondLevelDomainForbidden" | "PathStyleDomainForbidden") => ("the store wants the bucket in its host name".into(), "use --virtual-host"),
        Some("AccessDenied" | "AllAccessDisabled") => (
            format!("the owner of these credentials may not {verb} bucket {bucket}"),
            &format!("if the store's message names no other cause, allow {right}"),
        ),
        Some("NoSuchBucket") => (format!("there is no bucket {bucket}"), "create it, or correct its name"),
        Some("NoSuchKey") => (format!("there is no such backup in bucket {bucket}"), "name the folder: then the newest backup is taken"),
        Some("PermanentRedirect" | "TemporaryRedirect" | "AuthorizationHeaderMalformed" | "AuthorizationQueryParametersError" | "IllegalLocationConstraintException") => (
            format!("bucket {bucket} is in another region"),
            &match &answer.region {
                Some(region) => format!("use --region {region}"),
                None => "name its region by --region or AWS_REGION".to_owned(),
            },
        ),
        _ if answer.status == 501 => (
            "the store does not implement a part of the request, most likely its checksum".into(),
            "set AWS_REQUEST_CHECKSUM_CALCULATION=when_required",
        ),
        _ if answer.status.is_server_error() || answer.status == 429 => (
            "the store, or a proxy in front of it, has a difficulty that several attempts did not outlast".into(),
            "try again in some minutes",
        ),
        Some(_) => (format!("the request to {verb} bucket {bucket} was refused"), "correct what the store's message names, and try again"),
        None => ("does not answer as an S3-compatible store does".into(), "--endpoint takes the URL of the store's S3 API, not that of its web pages"),
    };
    (why, fix.to_owned())
}

#[cfg(test)]
mod tests {
    use hyper::HeaderMap;

    use super::*;

    #[test]
    fn each_cause_has_its_own_words() {
        for (status, code, ahead, why, fix) in [
            (403, "SignatureDoesNotMatch", 0, "credentials", "AWS_SECRET"),
            (403, "SignatureDoesNotMatch", -90, "by -90 minutes", "clock"),
            (
                403,
                "AccessDenied",
                0,
                "may not write to bucket b",
                "s3:PutObject",
            ),
            (
                403,
                "SecondLevelDomainForbidden",
                0,
                "host name",
                "--virtual-host",
            ),
            (404, "NoSuchBucket", 0, "no bucket b", "create it"),
            (
                301,
                "PermanentRedirect",
                0,
                "another region",
                "--region eu-1",
            ),
            (501, "NotImplemented", 0, "checksum", "when_required"),
            (503, "SlowDown", 0, "a difficulty", "again"),
        ] {
            let text = format!(
                "<Error><Code>{code}</Code><Message>a &amp;\nb</Message><Region>eu-1</Region></Error>"
            );
            let mut answer = Answer::read(
                status.try_into().expect("a status"),
                &HeaderMap::new(),
                &text,
            );
            answer.ahead = SignedDuration::from_mins(ahead);
            let explained = explained(&answer, "b", Operation::Put);
            assert!(
                explained.0.contains(why) && explained.1.contains(fix),
                "{explained:?}"
            );
            assert_eq!(answer.quoted(), format!("{status} {code}: a & b"));
        }
    }
}

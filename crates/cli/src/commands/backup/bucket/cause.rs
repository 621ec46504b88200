//! Why a store did not do what it was asked, and what helps. Each cause has its own text:
//! credentials, rights, bucket, region, clock, certificate, address. The store's own status, code
//! and message follow it.

use jiff::SignedDuration;
use xmpp_node_api::wire_text::NOT_IN_TIME;
use xmpp_outgoing::s3::{Answer, Error, LastRequest};

use crate::{Failure, managed};

/// Stores refuse requests whose time differs from their own by more than a quarter of an hour.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_mins(10);
const CHECK_IDENTITY: &str =
    "check the token and role of the workload identity, and the trust policy of the role";
const SET_CLOCK: &str = "correct the clock, and synchronize it with a time service such as chrony";

/// What a store was asked to do.
#[derive(Clone, Copy, Debug)]
pub(super) enum Operation {
    List,
    Put,
    Get,
    Delete,
}

impl Operation {
    /// The operation in words, and the right that it needs.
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
        (Some(answer), _) => (
            format!("returned no credentials ({})", answer.quoted()),
            CHECK_IDENTITY.to_owned(),
        ),
        // The token of the identity could not be read.
        (None, _) if origin.is_empty() => {
            return Failure::refused(
                format!("there are no credentials for the bucket: {innermost}"),
                CHECK_IDENTITY,
            );
        }
        (None, _) if innermost.is::<tokio::time::error::Elapsed>() => return silent(origin),
        (None, Some(rustls::Error::InvalidCertificate(_))) => (
            innermost.to_string(),
            managed::either(
                "if the S3 endpoint uses a private CA, set AWS_CA_BUNDLE to the file of that CA",
                "if the S3 endpoint uses a private CA, set s3.ca in XmppCluster <cluster>",
            ),
        ),
        (None, Some(rustls::Error::InvalidMessage(_))) => (
            innermost.to_string(),
            "if the S3 endpoint does not use TLS, specify a URL that begins with http://"
                .to_owned(),
        ),
        (None, _) => (
            innermost.to_string(),
            if *is_store {
                check_url()
            } else {
                CHECK_IDENTITY.to_owned()
            },
        ),
    };
    Failure::refused(format!("{origin}: {why}"), fix)
}

/// The store was reached, and does not go on.
pub(super) fn silent(origin: &str) -> Failure {
    Failure::refused(format!("{origin} {NOT_IN_TIME}"), check_url())
}

fn check_url() -> String {
    managed::either(
        "check the S3 endpoint URL (--endpoint), HTTPS_PROXY, and the network connection",
        "check s3.endpoint and HTTPS_PROXY in s3.env of XmppCluster <cluster>, and \
         let its Jobs reach the endpoint in the NetworkPolicies of the namespace",
    )
}

/// The cause, and what helps.
fn explained(answer: &Answer, bucket: &str, operation: Operation) -> (String, String) {
    let (verb, right) = operation.described();
    let (why, fix): (String, &str) = match answer.code.as_deref() {
        Some(_) if answer.status == 403 && answer.ahead.abs() > MAX_CLOCK_SKEW => (
            format!(
                "the clocks of this machine and the S3 service differ by {} minutes",
                answer.ahead.as_mins()
            ),
            SET_CLOCK,
        ),
        Some("RequestTimeTooSkewed") => (
            "the clocks of this machine and the S3 service differ too much".into(),
            SET_CLOCK,
        ),
        Some("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "InvalidSecurity") => (
            "the S3 service does not accept the credentials".into(),
            &managed::either(
                "correct AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                "correct AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the Secret that \
                 s3.credentialsRef of XmppCluster <cluster> names",
            ),
        ),
        Some("ExpiredToken" | "InvalidToken" | "TokenRefreshRequired") => (
            "the credentials are no longer valid".into(),
            "renew the credentials, including AWS_SESSION_TOKEN",
        ),
        Some("SecondLevelDomainForbidden" | "PathStyleDomainForbidden") => (
            "the S3 service requires the bucket name in the host name".into(),
            &managed::either(
                "use --virtual-host",
                "set AWS_VIRTUAL_HOSTED_STYLE_REQUEST to true in s3.env of XmppCluster \
                 <cluster>",
            ),
        ),
        Some("AccessDenied" | "AllAccessDisabled") => (
            format!("these credentials have no permission to {verb} bucket {bucket}"),
            &format!("unless the S3 error shows another cause, grant the credentials {right}"),
        ),
        Some("NoSuchBucket") => (
            format!("there is no bucket {bucket}"),
            &managed::either(
                "create it, or correct its name",
                "create it, or correct s3.bucket in XmppCluster <cluster>",
            ),
        ),
        Some("NoSuchKey") => (
            format!("there is no such backup in bucket {bucket}"),
            &managed::either(
                "specify only the prefix to select the newest backup",
                "correct spec.restoreFrom.name, or remove it to select the newest backup",
            ),
        ),
        Some(
            "PermanentRedirect"
            | "TemporaryRedirect"
            | "AuthorizationHeaderMalformed"
            | "AuthorizationQueryParametersError"
            | "IllegalLocationConstraintException",
        ) => (
            format!("bucket {bucket} is in another region"),
            &match &answer.region {
                Some(region) => managed::either(
                    format!("use --region {region}"),
                    format!("set s3.region in XmppCluster <cluster> to {region}"),
                ),
                None => managed::either(
                    "set the bucket's region with --region or AWS_REGION",
                    "set s3.region in XmppCluster <cluster> to the bucket's region",
                ),
            },
        ),
        _ if answer.status == 501 => (
            "the S3 service does not support part of the request, most likely its checksum".into(),
            &managed::either(
                "set AWS_REQUEST_CHECKSUM_CALCULATION=when_required",
                "set AWS_REQUEST_CHECKSUM_CALCULATION to when_required in s3.env of \
                 XmppCluster <cluster>",
            ),
        ),
        _ if answer.status.is_server_error() || answer.status == 429 => (
            "the S3 service or its proxy still returned a server error after several attempts"
                .into(),
            "try again in a few minutes",
        ),
        Some(_) => (
            format!("the request to {verb} bucket {bucket} was refused"),
            "correct the problem in the S3 error message, and try again",
        ),
        None => (
            "is not an S3-compatible endpoint".into(),
            &managed::either(
                "set --endpoint to the URL of the S3 API, not of the web console",
                "set s3.endpoint in XmppCluster <cluster> to the URL of the S3 API, not of \
                 the web console",
            ),
        ),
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
                "no permission to write to bucket b",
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
            (503, "SlowDown", 0, "a server error", "again"),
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

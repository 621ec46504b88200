//! Where the credentials for a bucket come from.
//!
//! If it is given none, the library asks the metadata service of a cloud. Outside of that cloud,
//! anybody on the link may have that address. So the library is left without credentials only if
//! the administrator has said so.

use object_store::aws::AmazonS3Builder;

use super::{set, with_variables};
use crate::{Failure, managed};

/// The sources in the order of the SDKs of AWS: the variables that each needs, and further ones
/// that it takes.
const SOURCES: [(&[&str], &[&str]); 3] = [
    (
        &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
        &["AWS_SESSION_TOKEN"],
    ),
    (
        &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
        &["AWS_ROLE_SESSION_NAME", "AWS_ENDPOINT_URL_STS"],
    ),
    (
        &[
            "AWS_CONTAINER_CREDENTIALS_FULL_URI",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
        ],
        &[],
    ),
];

/// Gives the library the first source whose variables are set, or else the metadata service if
/// `from_instance` allows it.
pub(super) fn choose(
    builder: AmazonS3Builder,
    from_instance: bool,
) -> Result<AmazonS3Builder, Failure> {
    let is_set = |name: &&str| set(name).is_some();
    if let Some((needed, further)) = SOURCES.iter().find(|(needed, _)| needed.iter().all(is_set)) {
        // The library would panic at a header that it cannot write.
        let mut all = needed.iter().chain(*further);
        if let Some(name) =
            all.find(|name| set(name).is_some_and(|value| value.contains(char::is_control)))
        {
            return Err(Failure::refused(
                format!("{name} has a line break or another control character"),
                "remove the extra characters from the variable",
            ));
        }
        let builder = with_variables(with_variables(builder, needed), further);
        // A name that the library no longer knows must not lead to the metadata service.
        let is_taken = |name: &&str| {
            name.to_lowercase()
                .parse()
                .is_ok_and(|key| builder.get_config_value(&key).is_some())
        };
        if needed.iter().all(is_taken) {
            return Ok(builder);
        }
    } else if from_instance {
        return Ok(with_variables(
            builder,
            &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
        ));
    }
    Err(Failure::refused(
        "there are no credentials for the bucket",
        managed::either(
            "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN; \
             to use the IAM role of this machine, add --instance-credentials",
            "set s3.credentialsRef in XmppCluster <cluster>, or give the service account \
             of its Jobs a workload identity; to use the IAM role of the Kubernetes node, \
             set XMPP_BACKUP_INSTANCE_CREDENTIALS to true in s3.env",
        ),
    ))
}

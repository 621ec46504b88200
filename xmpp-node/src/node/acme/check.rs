//! Tests that a challenge for a name would reach this cluster, before the CA is asked and counts a
//! failure.
//!
//! The request follows redirects as Let's Encrypt does: at most ten, only to the ports 80 and 443,
//! without a proxy, and without verifying certificates.

use std::time::Duration;

use reqwest::redirect::{Attempt, Policy};
use xmpp_outgoing::{Route, Trust};

use crate::auth::http_client::body;
use crate::gate::Pass;

/// The path of challenges (RFC 8555, 8.3).
pub(super) const PATH: &str = "/.well-known/acme-challenge/";
/// The token of the test.
pub(super) const TOKEN: &str = "xmpp-cluster-check";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(6);
const TIMEOUT: Duration = Duration::from_secs(10);

/// What the members of a cluster answer to the test.
pub(super) fn answer(cluster: &str) -> String {
    format!("{TOKEN}.{cluster}")
}

/// Sends the test to `host`, and returns why it did not reach a member of `cluster`.
pub(super) async fn reaches(pass: Pass, host: &str, cluster: &str) -> Result<(), String> {
    let url = format!("http://{host}{PATH}{TOKEN}");
    let result = fetch(pass, &url, cluster).await;
    result.map_err(|cause| format!("{url} does not reach this cluster: {cause}"))
}

async fn fetch(pass: Pass, url: &str, cluster: &str) -> Result<(), String> {
    let redirect = |attempt: Attempt<'_>| {
        let is_usual = matches!(attempt.url().port_or_known_default(), Some(80 | 443));
        match (is_usual, attempt.previous().len()) {
            (true, ..=10) => attempt.follow(),
            (true, _) => attempt.error("there are more than 10 redirects"),
            (false, _) => attempt.error("CAs follow redirects only to the ports 80 and 443"),
        }
    };
    let client = pass
        .http(Route::Direct, Trust::Anything)
        .map_err(|error| error.to_string())?
        .redirect(Policy::custom(redirect))
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(TIMEOUT)
        .build();
    let causes = |error| Route::Direct.causes(error);
    let request = client.map_err(causes)?.get(url);
    let response = request.send().await.map_err(causes)?;
    let status = response.status();
    match body(response).await? == answer(cluster).as_bytes() {
        true => Ok(()),
        false => Err(format!("another web server answered with HTTP {status}")),
    }
}

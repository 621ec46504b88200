//! The log lines of a bridge, one for each event. Their texts are stable, so that programs can
//! search for them; details are fields.
//!
//! No line contains a secret. The back-off limits their number: a round logs one or two lines for
//! each server, and rounds are seconds apart after the first failures.

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use crate::discovery::DiscoveryError;
use crate::error::Failure;
use crate::status::Server;

/// The bridge is registered.
pub(crate) fn connected(
    server: &Server,
    secure: bool,
    managed: bool,
    resumed: bool,
    gap: Duration,
) {
    let gap_ms = u64::try_from(gap.as_millis()).unwrap_or(u64::MAX);
    tracing::info!(server = %server.target, address = %server.address, resumed, managed, gap_ms, "{}", connected_line(server, secure));
}

/// An attempt failed, or a registered stream ended.
pub(crate) fn disconnected(server: Option<&Server>, failure: &Failure) {
    if let Some(line) = dns_line(failure) {
        tracing::warn!("{line}");
    }
    let line = disconnected_line(failure);
    let fix = failure.fix();
    match server {
        Some(server) => {
            tracing::warn!(server = %server.target, address = %server.address, detail = %failure, fix, "{line}");
        }
        None => tracing::warn!(detail = %failure, fix, "{line}"),
    }
}

/// The bridge left its server to choose one again.
pub(crate) fn left(server: &Server) {
    tracing::info!(server = %server.target, address = %server.address, "left to find a server anew");
}

/// A file is used, but may not mean what its owner thinks.
pub(crate) fn dubious(file: &Path, warning: &dyn Display) {
    tracing::warn!(file = %file.display(), %warning, "a file is used, but other programs may read it differently");
}

fn connected_line(server: &Server, secure: bool) -> String {
    let secure = if secure { " (secure)" } else { "" };
    format!("connected to {}{secure}", server.target.host)
}

/// A line with the name that has no records in DNS.
fn dns_line(failure: &Failure) -> Option<String> {
    let name = match failure {
        Failure::Discovery(DiscoveryError::NoRecords { owner }) => owner,
        Failure::Discovery(DiscoveryError::NoAddress { host }) => host,
        _ => return None,
    };
    Some(format!("No DNS A or AAAA records for {name}"))
}

fn disconnected_line(failure: &Failure) -> String {
    let reason = failure.reason().to_lowercase();
    format!("XMPP component connection disconnected due to failure reason: \"{reason}\"")
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Arc;

    use xmpp_protocol::error::StreamCondition;

    use super::*;

    fn io(kind: io::ErrorKind) -> Arc<io::Error> {
        Arc::new(io::Error::from(kind))
    }

    #[test]
    fn every_failure_has_its_line_and_the_page_of_logs_has_it_too() {
        let page = include_str!("../../../docs/reference/logs.md");
        let stream = Failure::Stream;
        let no_records = DiscoveryError::NoRecords {
            owner: "_xmpp-component._tcp.example.test".to_owned(),
        };
        let no_address = DiscoveryError::NoAddress {
            host: "xmpp1.example.test".to_owned(),
        };
        let table = [
            (Failure::Discovery(no_records), "dns error"),
            (Failure::Discovery(no_address), "dns error"),
            (
                Failure::Connect(io(io::ErrorKind::ConnectionRefused)),
                "connection refused",
            ),
            (
                Failure::Connect(io(io::ErrorKind::TimedOut)),
                "connection timeout",
            ),
            (
                Failure::Connect(io(io::ErrorKind::HostUnreachable)),
                "network error",
            ),
            (Failure::NotLoopback, "tls required"),
            (
                Failure::TrustedCa(io(io::ErrorKind::NotFound)),
                "unusable ca file",
            ),
            (
                Failure::OwnCertificate(io(io::ErrorKind::NotFound)),
                "unusable certificate file",
            ),
            (
                Failure::SecretFile(io(io::ErrorKind::NotFound)),
                "unusable secret file",
            ),
            (Failure::Tls(io(io::ErrorKind::InvalidData)), "tls error"),
            (Failure::Authentication, "authentication failure"),
            (Failure::delay(13), "too many failures"),
            (Failure::TimedOut("authenticating"), "no answer"),
            (stream(StreamCondition::Conflict), "name in use"),
            (stream(StreamCondition::SystemShutdown), "server shutdown"),
            (Failure::Closed, "connection closed"),
            (
                Failure::Broken(io(io::ErrorKind::ConnectionReset)),
                "connection lost",
            ),
            (Failure::Silent, "silence"),
            (Failure::Unexpected("answer"), "protocol error"),
        ];
        for (failure, reason) in table {
            let line = format!(
                "XMPP component connection disconnected due to failure reason: \"{reason}\""
            );
            assert_eq!(disconnected_line(&failure), line);
            assert!(
                page.contains(&format!("`\"{reason}\"`")),
                "docs/reference/logs.md lacks {reason}"
            );
        }
        assert!(page.contains(
            "`XMPP component connection disconnected due to failure reason: \"REASON\"`"
        ));
    }

    #[test]
    fn names_that_dns_does_not_know_have_a_line_of_their_own() {
        let line = |error| dns_line(&Failure::Discovery(error));
        let owner = "_xmpp-component._tcp.example.test".to_owned();
        assert_eq!(
            line(DiscoveryError::NoRecords {
                owner: owner.clone()
            })
            .as_deref(),
            Some("No DNS A or AAAA records for _xmpp-component._tcp.example.test")
        );
        let host = "xmpp1.example.test".to_owned();
        assert_eq!(
            line(DiscoveryError::NoAddress { host }).as_deref(),
            Some("No DNS A or AAAA records for xmpp1.example.test")
        );
        assert_eq!(line(DiscoveryError::NoService { owner }), None);
    }

    #[test]
    fn a_connection_says_with_whom_and_whether_it_is_secure() {
        let server = Server {
            target: "xmpp1.example.test:5223"
                .parse()
                .expect("a host with a port"),
            address: "127.0.0.1:5223".parse().expect("an address"),
        };
        assert_eq!(
            connected_line(&server, true),
            "connected to xmpp1.example.test (secure)"
        );
        assert_eq!(
            connected_line(&server, false),
            "connected to xmpp1.example.test"
        );
    }
}

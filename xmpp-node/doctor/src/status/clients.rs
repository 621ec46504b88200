//! Findings about connections that a node has recently refused.
//!
//! Every public port meets scanners, and every site has tabs with old tokens. So a refusal is a warning only if nobody has
//! logged in at the node since it began, or if its cause is a limit or the password of one of Jitsi's programs. TLS at the wrong
//! port is never one: the doctor itself causes it when an SRV record names the wrong port, and would go on warning after
//! the record is mended.

use xmpp_node_api::status::{ClientRefusal, ClientRefusalCause, NodeStatus};

use crate::code::Code;
use crate::finding::{Finding, Severity};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.client_refusals.iter().map(finding)
}

fn finding(refusal: &ClientRefusal) -> Finding {
    use ClientRefusalCause as Cause;
    let ClientRefusal {
        cause,
        detail,
        from,
        since,
        at,
        count,
        logins,
    } = refusal;
    let fix = match cause {
        Cause::UnknownDomain => {
            "give the client or the bridge the domain of the cluster, not the name of a host or of a web site"
        }
        Cause::Token => {
            "compare [clients.token] with the settings of the issuer: key, algorithm, issuer and audience"
        }
        Cause::MissingTls => {
            "let the proxy or the client use TLS there; a proxy that ends TLS can use clients.http_listen, and clients with STARTTLS need clients.listen"
        }
        Cause::UnexpectedTls => {
            "send direct TLS to clients.direct_listen, and HTTPS to clients.websocket_listen"
        }
        Cause::Tls => {
            "give the peer the CA of the node's certificate, or the node a certificate that the peer trusts; TLS 1.2 is the oldest version"
        }
        Cause::ProxyProtocol => {
            "name the proxy in clients.trusted_proxies and the listener in clients.proxy_protocol (for bridges: component.trusted_proxies), or switch the PROXY protocol off in the proxy"
        }
        Cause::UntrustedProxy => {
            "if that address is a proxy of yours, add it to clients.trusted_proxies"
        }
        Cause::Origin => "if that page is yours, add its origin to clients.websocket_origins",
        Cause::Upgrade => {
            "let the proxy speak HTTP/1.1, keep the path /xmpp-websocket, and pass on the headers Upgrade, Connection and Sec-WebSocket-*"
        }
        Cause::Limit => {
            "raise that limit on all nodes; if the address is that of a proxy, add it to clients.trusted_proxies"
        }
        Cause::JitsiPassword => {
            "give the program and the cluster the same password: `xmpp jitsi setup` takes it from Jitsi's .env, and spec.jitsi from a Secret"
        }
        Cause::TooManyFailures => {
            "find the client at that address that has a wrong password; if the address is that of a proxy, add it to clients.trusted_proxies"
        }
        Cause::Other => "the log of the node says more",
    };
    let severity = match cause {
        Cause::Limit | Cause::JitsiPassword => Severity::Warning,
        Cause::MissingTls | Cause::UnexpectedTls | Cause::Tls => Severity::Notice,
        _ if *logins == 0 => Severity::Warning,
        _ => Severity::Notice,
    };
    let what = format!("connections are refused: {detail}");
    let finding = Finding::new(
        Code::ClientsRefused,
        severity,
        format!("cause {}", cause.as_str()),
        what,
    );
    let seen = format!(
        "{count} since {}, the last from {from} at {}; {logins} log-ins meanwhile",
        since.shown(),
        at.shown()
    );
    Finding {
        since: Some(*since),
        ..finding.seen(seen).mended_by(fix)
    }
}

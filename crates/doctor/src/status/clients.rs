//! Findings about connections that a node has recently refused.
//!
//! Every public port meets scanners, and every site has tabs with old tokens. So a refusal is a
//! warning only if nobody has logged in at the node since it began, or if its cause is a limit or
//! the password of one of Jitsi's programs. TLS at the wrong port is never one: the doctor itself
//! causes it when an SRV record names the wrong port, and would go on warning after the record is
//! fixed.

use xmpp_node_api::status::{ClientRefusal, ClientRefusalCause, NodeStatus};

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::config_key;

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
    let proxies = config_key("clients.trusted_proxies");
    let fix = match cause {
        Cause::UnknownDomain => Fix::new(
            "configure the client or bridge with the cluster's XMPP domain, not a host name or web \
             site name",
        ),
        Cause::Token => Fix::new("compare ")
            .and(Fix::either(
                "[clients.token]",
                "spec.clients.token, spec.jitsi.tokens or the tokens in spec.domains",
            ))
            .and(" with the settings of the issuer: key, algorithm, issuer and audience"),
        Cause::OidcToken => Fix::new(
            "the client must send a current, signed token (JWT) from the domain's OpenID Connect \
             issuer, not a password or an opaque token; if new tokens count as expired, check the \
             clocks of the nodes and the issuer; if a token is too long, let the issuer list fewer \
             groups",
        ),
        Cause::OidcClaims => Fix::new(
            "if this user should have access, change the reported claim at the issuer, or the \
             domain's OpenID Connect settings; a missing claim needs a scope, or a mapper that \
             adds it to the token which the client presents (for the web client, to the ID token \
             or UserInfo); Keycloak needs an audience mapper for access tokens, and a group \
             membership mapper without the full group path",
        ),
        Cause::OidcSignOn => Fix::new("compare the web client's registration at the issuer with ")
            .and(Fix::either(
                "--oidc-client-id, --oidc-client-secret-file and --oidc-scope of `xmpp domain set`",
                "clientId, clientSecretRef and scopes in the domain's directory.oidc",
            ))
            .then("without a secret, the issuer must allow the origin of the page")
            .then("every node must reach the issuer's token and UserInfo endpoints"),
        Cause::MissingTls => Fix::new("configure the proxy or client to use TLS on that port")
            .then(Fix::either(
                "a proxy that terminates TLS can use clients.http_listen, and STARTTLS clients \
                 must use clients.listen",
                "a proxy that terminates TLS needs spec.clients.webSocket.plainHttp, and STARTTLS \
                 clients must use the Service port xmpp-client",
            )),
        Cause::UnexpectedTls => Fix::either(
            "send direct TLS connections to clients.direct_listen, and HTTPS requests to \
             clients.websocket_listen",
            "send direct TLS connections to the Service port xmpps-client, and HTTPS requests to \
             the port in spec.clients.webSocket.port",
        ),
        Cause::Tls => Fix::new(
            "configure the peer to trust the node's CA, or install a certificate that the peer \
             trusts; the minimum version is TLS 1.2",
        ),
        Cause::ProxyProtocol => Fix::new("add the proxy to ")
            .and(proxies)
            .and(" (for bridges: ")
            .and(config_key("component.trusted_proxies"))
            .and(") and the client listener to ")
            .and(config_key("clients.proxy_protocol"))
            .and(", or disable the PROXY protocol in the proxy"),
        Cause::UntrustedProxy => Fix::new(
            "if the rejected connections come from one of your proxies, add its address to ",
        )
        .and(proxies),
        Cause::Origin => {
            Fix::new("if you trust the web page that opened the connections, add its origin to ")
                .and(Fix::either(
                    "clients.websocket_origins",
                    "spec.clients.webSocket.origins",
                ))
        }
        Cause::Upgrade => Fix::new(
            "configure the proxy to use HTTP/1.1, preserve the path /xmpp-websocket, and forward \
             the headers Upgrade, Connection and Sec-WebSocket-*",
        ),
        Cause::Limit => Fix::either(
            "raise the reported limit on all nodes",
            "raise the reported limit in spec.config of XmppCluster <cluster>",
        )
        .then("if the connections come from a proxy, add its address to ")
        .and(proxies),
        Cause::JitsiPassword => Fix::new(
            "set the same password in the Jitsi component and in the cluster: ",
        )
        .and(Fix::either(
            "`xmpp jitsi setup` reads the password from Jitsi's .env, and the operator reads it \
             from the Secret named in spec.jitsi",
            "the operator reads the password from the Secret of Jitsi's chart, or from the one in \
             spec.jitsi.secrets",
        )),
        Cause::ServerCertificate | Cause::ServerPolicy | Cause::ServerStream => {
            Fix::new("if that server should be accepted, run ")
                .and(Fix::either(
                    "`xmpp doctor --federation`",
                    "`kubectl xmpp federation test`",
                ))
                .and(" with its domain")
        }
        Cause::TooManyFailures => {
            Fix::new("find out which client at the reported address uses a wrong password")
                .then("if the address belongs to a proxy, add it to ")
                .and(proxies)
        }
        Cause::Other => Fix::new("check the node's log for details"),
    };
    let severity = match cause {
        Cause::Limit | Cause::JitsiPassword => Severity::Warning,
        Cause::MissingTls | Cause::UnexpectedTls | Cause::Tls => Severity::Notice,
        _ if *logins == 0 => Severity::Warning,
        _ => Severity::Notice,
    };
    let what = format!("connections are rejected: {detail}");
    let finding = Finding::new(
        Code::ClientsRefused,
        severity,
        format!("cause {}", cause.as_str()),
        what,
    );
    let seen = format!(
        "{count} rejections since {}, most recently from {from} at {}; {logins} successful logins \
         in the same period",
        since.shown(),
        at.shown()
    );
    Finding {
        since: Some(*since),
        ..finding.with_evidence_line(seen).with_fix(fix)
    }
}

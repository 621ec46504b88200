//! Checks certificates in files and at ports: keys, names, dates, chains, and differences between
//! nodes.

use xmpp_net::chain::{CertificatePath, Roots};
use xmpp_net::tls::MISPLACED;
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::shell::word;
use xmpp_node_api::time::Timestamp;

use super::clocks;
use crate::code::Code;
use crate::facts::{Certificate, Distrust, Facts, KeyFiles, Port, Reach, Service};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::lifetime::Lifetime;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let now = clocks::now(facts);
    let mut found = configuration(facts);
    found.extend(facts.files.iter().flat_map(|files| of_files(files, now)));
    found.extend(shown(facts).flat_map(|(port, chain, trust)| of_port(facts, port, chain, trust)));
    found
}

/// Where a new certificate belongs on Kubernetes.
const INTO_SECRET: &str = "into the Secret that spec.tls.secretRef of XmppCluster <cluster> \
    names; if the operator or cert-manager issues the certificate, check that it is running \
    instead";

/// The file or port where a certificate was found.
struct CertificateSource<'a> {
    object: String,
    seen: String,
    /// Where the new certificate belongs.
    renewed: Fix,
    chain_file: Option<&'a str>,
    name: &'a str,
}

fn configuration(facts: &Facts) -> Vec<Finding> {
    let Some((path, errors)) = &facts.configuration else {
        return Vec::new();
    };
    if errors.is_empty() {
        return Vec::new();
    }
    let finding = Finding::new(
        Code::Configuration,
        Severity::Fault,
        format!("file {path}"),
        "the configuration is invalid, so the node cannot start with it",
    );
    let lines = errors.iter().map(ValidationError::to_string);
    let check = Fix::either(
        format!(
            "correct these keys, then run `xmpp-node --config {path} --check`",
            path = word(path)
        ),
        "correct these keys in spec.config of XmppCluster <cluster>",
    );
    vec![finding.with_evidence(lines).with_fix(check)]
}

fn of_files(files: &KeyFiles, now: Timestamp) -> Vec<Finding> {
    let certificate = &files.certificate_file;
    let unreadable = |path: &str, reason: &str| {
        let object = format!("file {path}");
        let what = format!("the {} certificate cannot be used", files.section);
        let finding = Finding::new(Code::CertificateUnreadable, Severity::Fault, object, what);
        finding.with_evidence_line(reason).with_fix(Fix::either(
            format!(
                "put a PEM certificate into {certificate} and its key into {}",
                files.key_file
            ),
            format!("put a PEM certificate and its key {INTO_SECRET}"),
        ))
    };
    let mut found = Vec::new();
    match &files.key {
        Ok(true) => {}
        Ok(false) => found.push(
            Finding::new(
                Code::KeyMismatch,
                Severity::Fault,
                format!("file {}", files.key_file),
                format!("the private key does not match the certificate in {certificate}"),
            )
            .with_evidence_line(format!(
                "{}.certificate is {certificate}, {}.key is {}",
                files.section, files.section, files.key_file
            ))
            .with_fix(Fix::either(
                format!(
                    "put the matching private key into {}, or request a certificate for this key: \
                     openssl req -new -key {} -subj /CN={} -addext 'subjectAltName={}'",
                    files.key_file,
                    files.key_file,
                    files.name,
                    alternative(&files.name)
                ),
                format!("put a certificate and its matching private key {INTO_SECRET}"),
            )),
        ),
        Err(reason) if reason.ends_with(MISPLACED) => found.push(
            Finding::new(
                Code::ChainOrder,
                Severity::Fault,
                format!("file {certificate}"),
                "the node's certificate is not the first one in the file",
            )
            .with_evidence_line(reason)
            .with_fix(
                Fix::either(
                    format!("reorder {certificate}"),
                    "reorder tls.crt in the Secret that spec.tls.secretRef names",
                )
                .and(
                    ": put the node's certificate first, and follow each certificate with its \
                     issuer",
                ),
            ),
        ),
        Err(reason) => found.push(unreadable(&files.key_file, reason)),
    }
    let chain = match &files.chain {
        Ok(chain) => chain,
        Err(reason) => {
            found.push(unreadable(certificate, reason));
            return found;
        }
    };
    let source = CertificateSource {
        object: format!("file {certificate}"),
        seen: format!("{certificate}, set in {}.certificate", files.section),
        renewed: Fix::either(
            format!(
                "into {certificate}; the node loads it within ten seconds, or immediately after \
                 `xmpp reload`"
            ),
            INTO_SECRET,
        ),
        chain_file: files.chain_file.as_deref(),
        name: if files.pinned { "" } else { &files.name },
    };
    // A pinned certificate needs neither a name nor an issuer.
    let chain = if files.pinned { &chain[..1] } else { chain };
    found.extend(of_chain(&source, chain, files.trust.as_ref(), now));
    found.retain(|finding| !files.pinned || finding.code != Code::SelfSigned.text());
    found
}

/// Every chain with its port and the result of the check against the trusted CAs. Guessed ports are
/// left out, since they may belong to other software. So are certificates from ACME, whose CA is
/// not the one that bridges trust, and whose renewal the status reports.
pub(super) fn shown(
    facts: &Facts,
) -> impl Iterator<Item = (&Port, &[Certificate], Option<&Result<(), Distrust>>)> {
    let named = facts.ports.iter().filter(|port| !port.of.is_empty());
    named.filter_map(|port| match &port.reach {
        Reach::Served { chain, .. } if chain.first().is_some_and(|it| is_from_acme(facts, it)) => {
            None
        }
        Reach::Served { chain, trust } => Some((port, chain.as_slice(), trust.as_ref())),
        Reach::Closed(_) | Reach::Odd(_) => None,
    })
}

fn is_from_acme(facts: &Facts, leaf: &Certificate) -> bool {
    let all = facts.statuses().filter_map(|it| it.acme.as_ref());
    let mut names = all.flat_map(|it| &it.names);
    names.any(|it| it.expires == Some(leaf.not_after) && leaf.covers(&it.name))
}

fn of_port(
    facts: &Facts,
    port: &Port,
    chain: &[Certificate],
    trust: Option<&Result<(), Distrust>>,
) -> Vec<Finding> {
    let Some(leaf) = chain.first() else {
        return Vec::new();
    };
    let in_file = |files: &KeyFiles| matches!(&files.chain, Ok(known) if known == chain);
    let domain = facts.domain.as_deref().unwrap_or_default();
    let (name, chain) = match port.service {
        // Only the other nodes know whether they accept it, since they have the CA.
        Service::Peer => ("", &chain[..1]),
        Service::Component | Service::Client | Service::ClientDirect | Service::Browser => {
            (domain, chain)
        }
    };
    if facts.files.iter().any(in_file) {
        return Vec::new();
    }
    let of = match port.of.is_empty() {
        true => String::new(),
        false => format!(" of {}", port.of.join(", ")),
    };
    let source = CertificateSource {
        object: format!("certificate {}", leaf.shown()),
        seen: format!("seen at {}{of}, for {}", port.address, port.service.shown()),
        renewed: Fix::either(
            format!("into the files of the node{of}, then run `xmpp reload`"),
            INTO_SECRET,
        ),
        chain_file: None,
        name,
    };
    let mut found = of_chain(&source, chain, trust, clocks::now(facts));
    // The node itself reports this, with the name of the file.
    let reported = |serial: &str| {
        facts.statuses().any(|status| {
            [&status.certificate, &status.peer_certificate]
                .iter()
                .any(|known| known.serial == serial)
        })
    };
    found.retain(|finding| {
        finding.code != Code::CertificateExpiry.text() || !reported(&leaf.serial)
    });
    found
}

fn of_chain(
    source: &CertificateSource<'_>,
    chain: &[Certificate],
    trust: Option<&Result<(), Distrust>>,
    now: Timestamp,
) -> Vec<Finding> {
    let path = CertificatePath::best(chain, Roots::InChain, now);
    let Some((leaf, path)) = chain.first().zip(path) else {
        return Vec::new();
    };

    // Clients take the best path, so the dates and the position of a superseded CA do not matter.
    let relevant: Vec<_> = chain
        .iter()
        .filter(|it| !path.supersedes(it, now))
        .collect();
    let mut found: Vec<Finding> = relevant
        .iter()
        .flat_map(|certificate| dates(source, certificate, now))
        .collect();
    found.extend(name(source, leaf));
    if leaf.is_self_issued() {
        found.extend(self_signed(source, leaf, trust));
        return found;
    }

    let follows = |pair: &[&Certificate]| pair[0].issuer == pair[1].subject;
    if !relevant.windows(2).all(follows) {
        found.push(out_of_order(source, chain, &path.certificates));
    }
    found.extend(distrust(source, &path.certificates, trust));
    found
}

fn dates(
    source: &CertificateSource<'_>,
    certificate: &Certificate,
    now: Timestamp,
) -> Option<Finding> {
    let dates = format!(
        "{} is valid from {} to {}; the time on this machine is {}",
        certificate.shown(),
        certificate.not_before.shown(),
        certificate.not_after.shown(),
        now.shown()
    );
    if certificate.not_before > now {
        let finding = Finding::new(
            Code::CertificateNotYetValid,
            Severity::Fault,
            &*source.object,
            format!(
                "{} is not valid yet, or the clock is wrong",
                certificate.subject
            ),
        );
        return Some(
            finding
                .with_evidence_line(dates)
                .with_evidence_line(&*source.seen)
                .with_fix(
                    Fix::new("if a clock is wrong, synchronize it")
                        .and(Fix::either(" (`timedatectl set-ntp true`)", " with NTP"))
                        .then("otherwise put a currently valid certificate ")
                        .and(source.renewed.clone()),
                ),
        );
    }
    let begin = certificate.not_before;
    let end = certificate.not_after;
    let seconds = end.unix_ms().saturating_sub(begin.unix_ms()) / 1000;
    let lifetime = Lifetime::new(end, Some(seconds), now);
    let left = lifetime.left_ms;
    if !lifetime.ends_soon() {
        return None;
    }
    let (severity, what) = match left {
        0 => (
            Severity::Fault,
            format!("{} has expired", certificate.subject),
        ),
        _ => (
            Severity::Warning,
            format!("{} expires in {}", certificate.subject, lifetime.left()),
        ),
    };
    let finding = Finding::new(Code::CertificateExpiry, severity, &*source.object, what);
    let mut finding = finding
        .with_evidence_line(dates)
        .with_evidence_line(&*source.seen)
        .with_fix(Fix::new("put a renewed certificate ").and(source.renewed.clone()));
    finding.since = (left == 0).then_some(certificate.not_after);
    Some(finding)
}

fn name(source: &CertificateSource<'_>, leaf: &Certificate) -> Option<Finding> {
    let name = source.name;
    if name.is_empty() || leaf.covers(name) {
        return None;
    }
    let names = match leaf.names.is_empty() {
        true => "no names".to_owned(),
        false => leaf.names.join(", "),
    };
    let what = format!("the certificate is not valid for {name}");
    let finding = Finding::new(Code::WrongName, Severity::Fault, &*source.object, what);
    Some(
        finding
            .with_evidence_line(format!("{} is valid for {names}", leaf.shown()))
            .with_evidence_line(&*source.seen)
            .with_fix(
                Fix::new(format!(
                    "put a certificate with the name {} ",
                    alternative(name)
                ))
                .and(source.renewed.clone()),
            ),
    )
}

/// The name as openssl writes it.
fn alternative(name: &str) -> String {
    match name.contains(':') {
        true => format!("URI:{name}"),
        false => format!("DNS:{name}"),
    }
}

fn self_signed(
    source: &CertificateSource<'_>,
    leaf: &Certificate,
    trust: Option<&Result<(), Distrust>>,
) -> Option<Finding> {
    let (severity, what) = match trust {
        Some(Err(_)) => (
            Severity::Fault,
            "the certificate is self-signed, and the trusted CAs do not accept it",
        ),
        Some(Ok(())) | None => (
            Severity::Warning,
            "the certificate is self-signed, so every peer needs a copy of it, and a new copy \
             after each renewal",
        ),
    };
    let finding = Finding::new(Code::SelfSigned, severity, &*source.object, what);
    Some(
        finding
            .with_evidence_line(leaf.shown())
            .with_evidence_line(&*source.seen)
            .with_fix(
                Fix::new("get a certificate from a CA that your peers trust, and put it ")
                    .and(source.renewed.clone()),
            ),
    )
}

fn out_of_order(
    source: &CertificateSource<'_>,
    chain: &[Certificate],
    path: &[&Certificate],
) -> Finding {
    let line = |(at, it): (usize, &Certificate)| {
        format!("{}. {}, issued by {}", at + 1, it.subject, it.issuer)
    };
    let right: Vec<&str> = path.iter().map(|it| it.subject.as_str()).collect();
    let finding = Finding::new(
        Code::ChainOrder,
        Severity::Warning,
        &*source.object,
        "the certificate chain is out of order, so some programs reject it",
    );
    finding
        .with_evidence(chain.iter().enumerate().map(line))
        .with_evidence_line(&*source.seen)
        .with_fix(
            Fix::new(format!(
                "include only these certificates, in this order: {}",
                right.join(" | ")
            ))
            .then(source.renewed.clone()),
        )
}

fn distrust(
    source: &CertificateSource<'_>,
    path: &[&Certificate],
    trust: Option<&Result<(), Distrust>>,
) -> Option<Finding> {
    let last = path.last()?;
    let evidence = |finding: Finding| {
        let lines = path
            .iter()
            .map(|it| format!("{}, issued by {}", it.subject, it.issuer));
        finding
            .with_evidence(lines)
            .with_evidence_line(&*source.seen)
    };
    match trust {
        None | Some(Ok(())) => None,
        Some(Err(Distrust::UnknownIssuer)) if !last.is_self_issued() => {
            let issuer = &last.issuer;
            let finding = Finding::new(
                Code::ChainIncomplete,
                Severity::Fault,
                &*source.object,
                format!(
                    "the certificate chain is incomplete: the certificate of {issuer} is neither \
                     in the chain nor among the trusted CAs"
                ),
            );
            let file = source
                .chain_file
                .unwrap_or("the file set in `component.chain`");
            Some(
                evidence(finding).with_fix(
                    Fix::new(format!("append the certificate of {issuer} to "))
                        .and(Fix::either(
                            format!(
                                "{file}, so that each certificate is followed by its issuer, then \
                                 run `xmpp reload`"
                            ),
                            "tls.crt in the Secret that spec.tls.secretRef names, so that each \
                             certificate is followed by its issuer",
                        ))
                        .then(
                            "if the missing issuer is a root CA, add it to the trusted CAs instead",
                        ),
                ),
            )
        }
        Some(Err(Distrust::UnknownIssuer)) => {
            let finding = Finding::new(
                Code::Untrusted,
                Severity::Fault,
                &*source.object,
                format!("the chain ends at {}, which is not trusted", last.subject),
            );
            Some(evidence(finding).with_fix(format!(
                "add the certificate of {} to your peers' trusted CAs (`callbridge --ca`), or use \
                 a certificate from a CA that they already trust",
                last.subject
            )))
        }
        Some(Err(Distrust::Other(reason))) => {
            let finding = Finding::new(
                Code::Untrusted,
                Severity::Fault,
                &*source.object,
                "the certificate cannot be verified with the trusted CAs",
            );
            Some(
                evidence(finding.with_evidence_line(reason))
                    .with_fix(Fix::new("put a reissued certificate ").and(source.renewed.clone())),
            )
        }
    }
}

//! Which certificates the running members have loaded.

use xmpp_net::issue::Facts;
use xmpp_node_api::status::CertificateStatus;

use super::Data;
use super::served::DOMAIN;

/// The running members of a cluster that has started. Without any, a CA is replaced in one step.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fleet(pub(crate) Vec<Loaded>);

/// What one member has loaded. A member that does not answer reports no certificates.
#[derive(Clone, Debug, Default)]
pub(crate) struct Loaded {
    pub(crate) pod: String,
    /// This member or another one is older than the previous release.
    pub(crate) is_too_old: bool,
    pub(crate) certificate: Option<CertificateStatus>,
    pub(crate) peer_certificate: Option<CertificateStatus>,
    /// The member has accepted a certificate of the present internal CA.
    pub(crate) trusts_internal_ca: bool,
    /// The member neither answers nor is ready.
    pub(crate) is_down: bool,
}

impl Fleet {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A member that may not present the certificate in `<cluster>-certificate`.
    pub(super) fn without_certificate(&self, data: &Data) -> Option<&str> {
        let desired = Facts::read(DOMAIN.certificate(data));
        self.find(|it| !is_same(it.certificate.as_ref(), desired.as_ref()))
    }

    /// A member that may not present its certificate in `<cluster>-node-certificates`.
    pub(super) fn without_peer_certificate(&self, data: &Data) -> Option<&str> {
        self.find(|it| {
            let desired = data.get(&format!("{}.crt", it.pod)).and_then(Facts::read);
            !it.is_down && !is_same(it.peer_certificate.as_ref(), desired.as_ref())
        })
    }

    /// A member that would reject its peers if they had certificates of the present internal CA.
    /// One that is down does not count: the old CA may be compromised, and must not stay for it.
    pub(super) fn without_internal_ca(&self) -> Option<&str> {
        self.find(|it| !it.is_down && !it.trusts_internal_ca)
    }

    /// Whether a member is older than the previous release.
    pub(super) fn is_too_old(&self) -> bool {
        self.0.iter().any(|it| it.is_too_old)
    }

    fn find(&self, is_behind: impl Fn(&Loaded) -> bool) -> Option<&str> {
        self.0.iter().find(|it| is_behind(it)).map(|it| &*it.pod)
    }
}

/// Two CAs may use the same serial number, so the date is compared too.
fn is_same(loaded: Option<&CertificateStatus>, desired: Option<&Facts>) -> bool {
    loaded.zip(desired).is_some_and(|(loaded, desired)| {
        loaded.serial == desired.serial
            && i64::try_from(loaded.not_after.unix_ms()) == Ok(desired.not_after.as_millisecond())
    })
}

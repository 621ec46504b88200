//! What the CAs of a cluster issue, as webpki judges it, and when a certificate is renewed.

use jiff::SignedDuration;
use rustls::RootCertStore;
use rustls::pki_types::UnixTime;
use tempfile::TempDir;
use xmpp_net::tls::Shown;

use super::*;
use crate::security::tls::is_valid_for;

const DOMAIN: &str = "example.test";

fn installed() -> Result<(TempDir, Authorities)> {
    let dir = tempfile::tempdir()?;
    let key = NodeKey::generate()?;
    let authorities = Authorities::create(DOMAIN)?;
    let certificate = authorities.sign("xmpp1", &key.request()?)?;
    authorities.install(dir.path(), DOMAIN, &key, &certificate)?;
    Ok((dir, authorities))
}

fn is_issued_by(certificate: &str, ca: CertificateDer<'static>) -> Result<bool> {
    let mut roots = RootCertStore::empty();
    roots.add(ca)?;
    let shown = Shown {
        certificate: &first(certificate)?,
        intermediates: &[],
        now: UnixTime::now(),
    };
    Ok(shown.issued_by(&roots).is_ok())
}

#[test]
fn the_ca_for_clients_vouches_for_no_name_outside_the_domain() -> Result<()> {
    let authorities = Authorities::create(DOMAIN)?;
    for (name, is_trusted) in [
        ("example.test", true),
        ("chat.example.test", true),
        ("bank.test", false),
        ("badexample.test", false),
    ] {
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        let issued = authorities.domain.serve(name, &key, Timestamp::now())?;
        assert!(is_valid_for(&first(&issued)?, name));
        let found = is_issued_by(&issued, authorities.domain()?)?;
        assert_eq!(found, is_trusted, "{name}");
    }
    Ok(())
}

#[test]
fn a_request_gets_the_role_of_a_node_whatever_it_asks_for() -> Result<()> {
    let authorities = Authorities::create(DOMAIN)?;
    let mut asked = CertificateParams::default();
    asked.subject_alt_names = vec![SanType::URI("xmpp-cluster:admin".try_into()?)];
    let request = asked
        .serialize_request(&KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)?
        .pem()?;
    let issued = authorities.sign("xmpp2", &request)?;
    let identity = PeerIdentity::of_certificate(&first(&issued)?)?;
    assert_eq!(identity, PeerIdentity::node("xmpp2"));
    assert!(is_issued_by(&issued, authorities.internal()?)?);
    assert!(!is_issued_by(&issued, authorities.domain()?)?);
    assert!(authorities.sign("xmpp2", "no request").is_err());
    Ok(())
}

#[test]
fn a_certificate_is_renewed_after_two_thirds_of_its_life_with_the_same_key() -> Result<()> {
    for (days, is_renewed) in [
        (0, false),
        (240, false),
        (245, true),
        (900, true),
        (-5, true),
    ] {
        let (dir, _) = installed()?;
        let file = |name| read(dir.path(), name);
        let key = file(DOMAIN_NODE.key)?;
        let before = file(DOMAIN_NODE.certificate)?;
        let then = Timestamp::now() + SignedDuration::from_hours(24 * days);
        assert_eq!(renew(dir.path(), DOMAIN, then)?, is_renewed, "{days}");
        let facts = |text| Facts::read(text).context("a certificate");
        let before = facts(before)?;
        let after = facts(file(DOMAIN_NODE.certificate)?)?;
        assert_eq!(before.serial != after.serial, is_renewed, "{days}");
        assert!(after.not_before <= then && !after.is_due(then), "{days}");
        assert_eq!(key, file(DOMAIN_NODE.key)?);
    }
    Ok(())
}

#[test]
fn a_certificate_of_another_ca_is_never_replaced() -> Result<()> {
    let (dir, _) = installed()?;
    let (_, other) = installed()?;
    let foreign = other.domain.serve(
        DOMAIN,
        &KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?,
        Timestamp::now(),
    )?;
    write(dir.path(), DOMAIN_NODE.certificate, &foreign)?;
    let then = Timestamp::now() + SignedDuration::from_hours(24 * 300);
    assert!(!renew(dir.path(), DOMAIN, then)?);
    Ok(())
}

#[test]
fn a_restored_ca_issues_the_certificate_and_the_replaced_one_is_kept() -> Result<()> {
    let (lost, trusted) = installed()?;
    let (dir, fresh) = installed()?;
    let ca = backup::export(lost.path())?;
    let file = |name| read(dir.path(), name);
    let internal = file(INTERNAL_CA.certificate)?;
    for has_crashed in [false, true] {
        if has_crashed {
            write(dir.path(), DOMAIN_CA.certificate, &fresh.domain.certificate)?;
        }
        backup::adopt(dir.path(), DOMAIN, &ca, Timestamp::now())?;
        assert!(is_issued_by(
            &file(DOMAIN_NODE.certificate)?,
            trusted.domain()?
        )?);
        assert_eq!(backup::export(dir.path())?, ca);
    }
    assert_eq!(file(INTERNAL_CA.certificate)?, internal);
    let files = std::fs::read_dir(dir.path())?.map(|it| std::fs::read_to_string(it?.path()));
    let files = files.collect::<Result<Vec<_>, _>>()?;
    assert!(files.contains(&fresh.domain.certificate));
    assert!(files.iter().any(|it| it == fresh.domain.key.expose()));
    Ok(())
}

#[test]
fn a_restore_keeps_a_certificate_of_a_third_ca_and_refuses_a_ca_with_a_wrong_key() -> Result<()> {
    let (lost, _) = installed()?;
    let (dir, _) = installed()?;
    let (_, other) = installed()?;
    let foreign = other.domain.serve(
        DOMAIN,
        &KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?,
        Timestamp::now(),
    )?;
    write(dir.path(), DOMAIN_NODE.certificate, &foreign)?;
    let mut ca = backup::export(lost.path())?;
    backup::adopt(dir.path(), DOMAIN, &ca, Timestamp::now())?;
    assert_eq!(read(dir.path(), DOMAIN_NODE.certificate)?, foreign);
    ca.key = other.domain.key;
    assert!(backup::adopt(dir.path(), DOMAIN, &ca, Timestamp::now()).is_err());
    Ok(())
}

fn presented(dir: &Path) -> Result<crate::security::tls::Shown> {
    let pair = xmpp_node_api::admin::Certificate {
        chain: read(dir, DOMAIN_NODE.certificate)?,
        key: Secret::new(read(dir, DOMAIN_NODE.key)?),
    };
    let opened = crate::security::tls::Shown::of_domain(DOMAIN, &pair);
    Ok(opened.map_err(|fault| anyhow!("{fault}"))?.0)
}

#[test]
fn the_shared_certificate_is_renewed_when_due_and_only_by_its_own_ca() -> Result<()> {
    let (dir, _) = installed()?;
    let (other, _) = installed()?;
    let dir = dir.path();
    let other = other.path();
    let sealing = crate::security::sealing::SealingKey::generate()?;
    assert_eq!(shared::of_node(dir, &presented(other)?, &sealing)?, None);
    let old = shared::of_node(dir, &presented(dir)?, &sealing)?.context("shared")?;

    let day = |number: i64| Timestamp::now() + SignedDuration::from_hours(24 * number);
    let renewed = |dir, now| shared::renewed(dir, &old, DOMAIN, &sealing, now);
    assert_eq!(renewed(dir, day(200))?, None);
    assert_eq!(renewed(other, day(300))?, None);

    let new = renewed(dir, day(300))?.context("renewed")?;
    assert!(shared::open(&new, DOMAIN, &sealing)?.1.not_after > day(660));
    Ok(())
}

#[test]
fn only_a_ca_with_constraints_to_our_domains_counts_as_limited() -> Result<()> {
    let (dir, mut authorities) = installed()?;
    let shown = presented(dir.path())?;
    assert_eq!(
        shown.limited_ca(|it| it == DOMAIN),
        Some(&authorities.domain()?)
    );
    assert_eq!(shown.limited_ca(|it| it == "chat.example.test"), None);

    authorities.domain = Authority::create("unlimited", None)?;
    authorities.install(dir.path(), DOMAIN, &NodeKey::generate()?, "")?;
    assert_eq!(presented(dir.path())?.limited_ca(|_| true), None);
    Ok(())
}

//! Carries out one step for one name, and stores each result before it goes on.
//!
//! Bounds: the CA has [`POLLING`] for a validation, and again for the certificate.

use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use instant_acme::{
    Account, AuthorizationStatus, CertificateIdentifier, ChallengeStatus, ChallengeType, Error,
    Identifier, NewOrder, Order, OrderStatus, Problem, RetryPolicy,
};
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use secrecy::ExposeSecret as _;
use tracing::{debug, info, warn};
use x509_parser::parse_x509_certificate;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::acme::{self, Certificate, Command, Record};
use xmpp_core::router::Command as RouterCommand;
use xmpp_files::pem;
use xmpp_node_api::time::Timestamp;
use xmpp_replication::consensus::ConsensusError;
use xmpp_replication::consensus::handover::LeaderDuty;
use zeroize::Zeroizing;

use super::{Leader, now};
use crate::auth::domains::certificates::{self, key_label};
use crate::node::acme::ca::{self, RetryAfter};
use crate::node::acme::check;
use crate::node::acme::plan::{self, DAY, Step};

const POLLING: RetryPolicy = RetryPolicy::new()
    .initial_delay(Duration::from_millis(200))
    .backoff(1.5)
    .timeout(Duration::from_secs(120));
/// The maximum length of a URL or a key authorization that enters the log.
const MAX_TEXT_BYTES: usize = 2 << 10;
/// The maximum length of a chain in PEM.
const MAX_CHAIN_BYTES: usize = 32 << 10;

/// Fails only if the cluster has not stored the result.
pub(super) async fn run(
    leader: &Leader,
    name: &str,
    record: Record,
    step: Step,
) -> Result<(), ConsensusError> {
    let mut job = Job {
        leader,
        name,
        record,
        retry_after: RetryAfter::default(),
    };
    match step {
        Step::Store(record) => {
            job.record = *record;
            job.store().await
        }
        Step::Remove => job.update(None).await,
        Step::Order => job.order().await,
        Step::Ask => job.ask().await,
    }
}

struct Job<'a> {
    leader: &'a Leader,
    name: &'a str,
    record: Record,
    retry_after: RetryAfter,
}

impl Job<'_> {
    async fn store(&mut self) -> Result<(), ConsensusError> {
        self.update(Some(Box::new(self.record.clone()))).await?;
        self.record.version += 1;
        Ok(())
    }

    async fn update(&self, record: Option<Box<Record>>) -> Result<(), ConsensusError> {
        let command = RouterCommand::from(Command::Update {
            name: self.name.to_owned(),
            expected: self.record.version,
            record,
        });
        self.leader.node.consensus.configure(&command).await
    }

    async fn order(&mut self) -> Result<(), ConsensusError> {
        let Leader { node, settings, .. } = self.leader;
        if !self.record.is_ordering {
            let cluster = node.streams.applied.router().cluster().to_owned();
            if !settings.skip_check
                && let Err(cause) = check::reaches(self.leader.pass, self.name, &cluster).await
            {
                node.consensus
                    .note_duty(LeaderDuty::AcmeCheck(self.name.to_owned()), true);
                return self.fail(true, &cause).await;
            }
            plan::begin(&mut self.record, now());
            self.store().await?;
        }
        let issued = self.issue().await;
        node.consensus.note_duty(LeaderDuty::Acme, issued.is_err());
        let error = match issued {
            Ok(certificate) => {
                let expires = Timestamp::from_unix_ms(certificate.not_after).shown();
                plan::succeed(&mut self.record, certificate, now());
                self.store().await?;
                info!(name = self.name, %expires, "certificate issued by ACME");
                return Ok(());
            }
            // The next step continues from what was stored.
            Err(error) => match error.downcast::<ConsensusError>() {
                Ok(error) => return Err(error),
                Err(error) => error,
            },
        };
        let is_unreachable = error
            .downcast_ref::<Problem>()
            .is_some_and(ca::is_unreachable);
        let retry_after = self.retry_after.load(Ordering::Relaxed);
        self.record.retry_at = self.record.retry_at.max(retry_after);
        self.fail(is_unreachable, &format!("{error:#}")).await
    }

    async fn fail(&mut self, is_unreachable: bool, cause: &str) -> Result<(), ConsensusError> {
        let former = self.record.failure.clone();
        plan::fail(&mut self.record, is_unreachable, cause, now());
        if let Some(failure) = self
            .record
            .failure
            .as_ref()
            .filter(|it| former.as_ref() != Some(*it))
        {
            warn!(name = self.name, cause = %failure.cause, "cannot get a certificate by ACME");
        }
        self.store().await
    }

    async fn account(&self) -> anyhow::Result<Account> {
        let Leader { ca, sealing, .. } = self.leader;
        let account = ca.account(sealing, &self.retry_after).await;
        account.context("cannot use the account at the CA")
    }

    /// Takes an order from its present status to its certificate (RFC 8555, 7.4).
    async fn issue(&mut self) -> anyhow::Result<Certificate> {
        let account = self.account().await?;
        let mut order = match self.resume(&account).await? {
            Some(order) => order,
            None => self.place(&account).await?,
        };
        self.record.is_ordering = true;
        self.store().await?;
        if matches!(
            order.state().status,
            OrderStatus::Pending | OrderStatus::Invalid
        ) {
            self.validate(&mut order).await?;
        }
        let key = self
            .record
            .order
            .as_ref()
            .map(|it| it.key.clone())
            .unwrap_or_default();
        let issued = self.finalize(&mut order, &key).await;
        // The CA may have issued the certificate although its answer was lost.
        let may_exist = |it: &anyhow::Error| {
            it.downcast_ref::<Error>()
                .is_some_and(|it| !ca::is_rejection(it))
        };
        if !issued.as_ref().is_err_and(may_exist) {
            self.record.order = None;
        }
        issued
    }

    /// The stored order. After a back-off, one that has failed or expired is replaced.
    async fn resume(&self, account: &Account) -> anyhow::Result<Option<Order>> {
        let Some(stored) = &self.record.order else {
            return Ok(None);
        };
        let is_ordering = self.record.is_ordering;
        match account.order(stored.url.clone()).await {
            Ok(mut order) => {
                Ok((is_ordering || order.state().status != OrderStatus::Invalid).then_some(order))
            }
            Err(error) if !is_ordering && ca::is_rejection(&error) => Ok(None),
            Err(error) => Err(error).context("cannot read the order"),
        }
    }

    async fn place(&mut self, account: &Account) -> anyhow::Result<Order> {
        let Leader {
            settings, sealing, ..
        } = self.leader;
        if let Some(email) = &settings.email {
            let contact = format!("mailto:{email}");
            let updated = account.update_contacts(&[contact.as_str()]).await;
            // A certificate matters more than the address.
            if let Err(error) = updated {
                warn!(%error, "the CA has not accepted the email address");
            }
        }
        let identifiers = [Identifier::Dns(self.name.to_owned())];
        let former = self.record.certificate.as_ref();
        let former =
            former.filter(|it| it.suggested.is_some() && it.directory == settings.directory);
        // A renewal that names its predecessor is exempt from rate limits (RFC 9773, 5), but the CA
        // may refuse that.
        let renewal = match former.and_then(|it| identifier(it).ok()) {
            Some(id) => Some(
                account
                    .new_order(&NewOrder::new(&identifiers).replaces(id))
                    .await,
            ),
            None => None,
        };
        let order = match renewal {
            Some(result) if result.is_ok() || self.retry_after.load(Ordering::Relaxed) > 0 => {
                result
            }
            _ => account.new_order(&NewOrder::new(&identifiers)).await,
        };
        let order = order.context("the CA has not accepted the order")?;
        let key =
            Zeroizing::new(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?.serialize_pem());
        self.record.order = Some(acme::Order {
            directory: settings.directory.clone(),
            url: bounded(order.url(), MAX_TEXT_BYTES)?,
            key: sealing.seal(&key_label(self.name), key.as_bytes())?,
            answer: None,
        });
        Ok(order)
    }

    /// Publishes the answer to the challenge, and waits for the CA's verdict.
    async fn validate(&mut self, order: &mut Order) -> anyhow::Result<()> {
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            if authorization.status != AuthorizationStatus::Pending {
                continue;
            }
            let challenge = authorization.challenge(ChallengeType::Http01);
            let mut challenge = challenge.context("the CA offers no HTTP-01 challenge")?;
            let answer = bounded(challenge.key_authorization().as_str(), MAX_TEXT_BYTES)?;
            if let Some(stored) = &mut self.record.order {
                stored.answer = Some(answer);
            }
            self.store().await?;
            if challenge.status == ChallengeStatus::Pending {
                challenge.set_ready().await?;
            }
        }
        match order.poll_ready(&POLLING).await {
            Ok(OrderStatus::Ready) => return Ok(()),
            Err(error) if order.state().status != OrderStatus::Invalid => return Err(error.into()),
            _ => self.record.order = None,
        }
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let challenges = &authorization.refresh().await?.challenges;
            if let Some(problem) = challenges.iter().find_map(|it| it.error.clone()) {
                return Err(problem).context("the CA cannot validate the name");
            }
        }
        bail!("the CA has invalidated the order")
    }

    /// Sends the request for the sealed `key` unless the CA has it, and checks the certificate.
    async fn finalize(&self, order: &mut Order, key: &[u8]) -> anyhow::Result<Certificate> {
        let Leader {
            settings, sealing, ..
        } = self.leader;
        if order.state().status == OrderStatus::Ready {
            let request = signing_request(sealing, self.name, key)?;
            order.finalize_csr(&request).await?;
        }
        let chain = bounded(&order.poll_certificate(&POLLING).await?, MAX_CHAIN_BYTES)?;
        certificates::open(sealing, self.name, &chain, key)
            .context("the CA has sent an unusable certificate")?;
        let (not_before, not_after) = validity(&chain)?;
        if not_after <= now() {
            bail!("the new certificate has already expired; check the clock of the leader");
        }
        Ok(Certificate {
            directory: settings.directory.clone(),
            chain,
            key: key.to_vec(),
            not_before,
            not_after,
            suggested: None,
            ask_at: 0,
        })
    }

    /// Without an answer, the former time of renewal stays, and the CA is asked again in six hours
    /// (RFC 9773, 4.3.3).
    async fn ask(&mut self) -> Result<(), ConsensusError> {
        let Some(mut certificate) = self.record.certificate.clone() else {
            return Ok(());
        };
        let (window, pause) = self.suggestion(&certificate).await.unwrap_or_else(|error| {
            debug!(
                name = self.name,
                "the CA suggests no time of renewal: {error:#}"
            );
            ((0, 0), DAY / 4)
        });
        plan::suggest(&mut certificate, window, pause, now());
        self.record.certificate = Some(certificate);
        self.store().await
    }

    async fn suggestion(&self, certificate: &Certificate) -> anyhow::Result<((u64, u64), u64)> {
        let id = identifier(certificate)?;
        let (info, pause) = self.account().await?.renewal_info(&id).await?;
        let window = info.suggested_window;
        let window = (
            unix_ms(window.start.unix_timestamp()),
            unix_ms(window.end.unix_timestamp()),
        );
        Ok((window, pause.as_secs().saturating_mul(1000)))
    }
}

fn signing_request(sealing: &SealingKey, name: &str, key: &[u8]) -> anyhow::Result<Vec<u8>> {
    let key = sealing.open(&key_label(name), key)?;
    let key = KeyPair::from_pem(str::from_utf8(key.expose_secret())?)?;
    let mut parameters = CertificateParams::new([name.to_owned()])?;
    parameters.distinguished_name = DistinguishedName::new();
    Ok(parameters.serialize_request(&key)?.der().to_vec())
}

fn identifier(certificate: &Certificate) -> anyhow::Result<CertificateIdentifier<'static>> {
    let chain = pem::certificates(certificate.chain.as_bytes()).map_err(|it| anyhow!("{it}"))?;
    let id = CertificateIdentifier::try_from(chain.first().context("the chain is empty")?);
    Ok(id.map_err(anyhow::Error::msg)?.into_owned())
}

fn validity(chain: &str) -> anyhow::Result<(u64, u64)> {
    let chain = pem::certificates(chain.as_bytes()).map_err(|it| anyhow!("{it}"))?;
    let leaf = chain.first().context("the chain is empty")?;
    let (_, leaf) = parse_x509_certificate(leaf).map_err(|it| anyhow!("{it}"))?;
    let validity = leaf.validity();
    Ok((
        unix_ms(validity.not_before.timestamp()),
        unix_ms(validity.not_after.timestamp()),
    ))
}

fn bounded(text: &str, maximum: usize) -> anyhow::Result<String> {
    match text.len() <= maximum {
        true => Ok(text.to_owned()),
        false => bail!("the CA has sent a value of more than {maximum} bytes"),
    }
}

fn unix_ms(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0).saturating_mul(1000)
}

//! Changes of the configuration and of bridges. Each change is decided exactly once.

use super::{ApplyEvent, Bridge, BridgeLimits, Context, Limits, Router, SealedSecret};
use crate::error::StanzaCondition;
use crate::module::Event;

/// Why a change of configuration was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ConfigureError {
    /// The name exists already.
    #[error("the name already exists")]
    Exists,
    /// The name does not exist.
    #[error("the name was not found")]
    Unknown,
    /// The generation to be replaced is not the current one.
    #[error("another request changed the object at the same time")]
    Changed,
    /// The bridge has as many valid secrets as a bridge may have. One of them must be retired
    /// first.
    #[error("the bridge already has two valid secrets")]
    Rotating,
    /// The bridge never had a secret of this generation.
    #[error("there is no such secret")]
    UnknownSecret,
    /// The newest secret of a bridge cannot be retired.
    #[error("the newest secret cannot be retired")]
    Newest,
    /// The maximum number of bridges or users is reached.
    #[error("the maximum number or size has been reached")]
    Full,
    /// An application's domain has used up its share of the limit with this name.
    #[error("the domain has used up its share of the cluster's limit `{0}`")]
    Share(&'static str),
    /// The level of the cluster rises by one step at a time.
    #[error("the cluster level can only be raised one step at a time")]
    LevelSkipped,
    /// The level of the cluster does not allow it yet.
    #[error("this change requires a higher cluster level")]
    LevelTooLow,
    /// The service of a module, or a domain of users, has the name.
    #[error("the domain is already used for users, chat rooms or another service")]
    NameOfService,
    /// More waits than a new limit would allow, or what is to be removed is still needed.
    #[error("the object is still in use")]
    InUse,
    /// Apps that prepare addresses by nodeprep would take the name for another one.
    #[error("many apps cannot tell this name from another one")]
    Confusable,
    /// The command is a step of work that its node began before it was lost.
    #[error("the node has lost contact with the cluster meanwhile")]
    Fenced,
}

impl Router {
    pub(super) fn put_bridge(
        &mut self,
        domain: &str,
        sealed: &[u8],
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        if self.bridges.contains_key(domain) {
            return Err(ConfigureError::Exists);
        }
        if self.is_service(domain) || self.domains.contains_key(domain) {
            return Err(ConfigureError::NameOfService);
        }
        if self.bridges.len() >= self.limits.bridges as usize {
            return Err(ConfigureError::Full);
        }
        self.before_taking(domain, context);
        let secret = SealedSecret {
            generation: self.removed_generation + 1,
            sealed: sealed.to_vec(),
        };
        let bridge = Bridge {
            secrets: vec![secret],
            session: None,
            limits: BridgeLimits::default(),
            shared: None,
            answers_pings: Default::default(),
        };
        self.bridges.insert(domain.to_owned(), bridge);
        Ok(())
    }

    pub(super) fn bridge_mut(&mut self, domain: &str) -> Result<&mut Bridge, ConfigureError> {
        self.bridges.get_mut(domain).ok_or(ConfigureError::Unknown)
    }

    pub(super) fn rotate_secret(
        &mut self,
        domain: &str,
        expected: u32,
        sealed: &[u8],
    ) -> Result<(), ConfigureError> {
        let bridge = self.bridge_mut(domain)?;
        if bridge.generation() != expected {
            return Err(ConfigureError::Changed);
        }
        bridge.rotate(sealed.to_vec())
    }

    pub(super) fn limit_bridge(
        &mut self,
        domain: &str,
        limits: BridgeLimits,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        let bridge = self
            .bridges
            .get_mut(domain)
            .ok_or(ConfigureError::Unknown)?;
        bridge.limits = limits;
        for id in bridge.sessions() {
            if let Some(session) = self.sessions.get_mut(&id) {
                session.limits = limits;
                context.events.push(ApplyEvent::Session(id));
            }
        }
        Ok(())
    }

    pub(super) fn remove_bridge(
        &mut self,
        domain: &str,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        self.before_removing(domain, context);
        let bridge = self.bridges.remove(domain).ok_or(ConfigureError::Unknown)?;
        self.removed_generation = self.removed_generation.max(bridge.generation());
        for session in bridge.sessions() {
            self.end_session(session, StanzaCondition::ItemNotFound, context);
        }
        self.emit(Event::BridgeRemoved(domain), context);
        Ok(())
    }

    pub(super) fn configure(
        &mut self,
        cluster: &str,
        domain: &str,
        limits: Limits,
        expected: u64,
    ) -> Result<(), ConfigureError> {
        if self.configuration_generation != expected {
            return Err(ConfigureError::Changed);
        }
        if expected != 0 && (self.cluster != cluster || self.domain != domain) {
            return Err(ConfigureError::Exists);
        }
        cluster.clone_into(&mut self.cluster);
        domain.clone_into(&mut self.domain);
        self.limits = limits;
        self.configuration_generation += 1;
        Ok(())
    }
}

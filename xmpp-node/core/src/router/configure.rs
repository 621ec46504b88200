//! Changes of the configuration, of bridges and of users. Each change is decided exactly once.

use super::{
    Bridge, BridgeLimits, Command, Context, Limits, News, RoomService, Router, SealedSecret,
};
use crate::error::StanzaCondition;

/// Why a change of configuration was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ConfigureError {
    /// The name exists already.
    #[error("it exists already")]
    Exists,
    /// The name does not exist.
    #[error("there is nothing of that name")]
    Unknown,
    /// The generation to be replaced is not the current one.
    #[error("it was changed by somebody else meanwhile")]
    Changed,
    /// The bridge has as many valid secrets as a bridge may have. One of them must be retired
    /// first.
    #[error("two secrets are valid already")]
    Rotating,
    /// The bridge never had a secret of this generation.
    #[error("there is no such secret")]
    UnknownSecret,
    /// The newest secret of a bridge cannot be retired.
    #[error("it is the newest secret")]
    Newest,
    /// The maximum number of bridges or users is reached.
    #[error("there are as many as there may be")]
    Full,
    /// The level of the cluster rises by one step at a time.
    #[error("the level rises by one step at a time")]
    LevelSkipped,
    /// The level of the cluster does not allow it yet.
    #[error("the cluster needs a higher level for it")]
    LevelTooLow,
    /// Chat rooms have the name.
    #[error("the chat rooms have this name")]
    NameOfRooms,
}

impl Router {
    pub(super) fn configure(
        &mut self,
        command: &Command<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), ConfigureError> {
        match *command {
            Command::Configure {
                cluster,
                domain,
                limits,
                expected,
            } => self.set_configuration(cluster, domain, limits, expected),
            Command::PutBridge { domain, sealed } => {
                if self.bridges.contains_key(domain) {
                    return Err(ConfigureError::Exists);
                }
                if self.rooms.serves(domain) {
                    return Err(ConfigureError::NameOfRooms);
                }
                if self.bridges.len() >= self.limits.bridges as usize {
                    return Err(ConfigureError::Full);
                }
                let secrets = vec![SealedSecret {
                    generation: self.removed_generation + 1,
                    sealed: sealed.to_vec(),
                }];
                self.bridges.insert(
                    domain.to_owned(),
                    Bridge {
                        secrets,
                        session: None,
                        limits: BridgeLimits::default(),
                        shared: None,
                    },
                );
                Ok(())
            }
            Command::RotateSecret {
                domain,
                expected,
                sealed,
            } => {
                let bridge = self
                    .bridges
                    .get_mut(domain)
                    .ok_or(ConfigureError::Unknown)?;
                if bridge.generation() != expected {
                    return Err(ConfigureError::Changed);
                }
                bridge.rotate(sealed.to_vec())
            }
            Command::RetireSecret { domain, generation } => {
                let bridge = self
                    .bridges
                    .get_mut(domain)
                    .ok_or(ConfigureError::Unknown)?;
                bridge.retire(generation)
            }
            Command::LimitBridge { domain, limits } => {
                let bridge = self
                    .bridges
                    .get_mut(domain)
                    .ok_or(ConfigureError::Unknown)?;
                bridge.limits = limits;
                for id in bridge.sessions() {
                    if let Some(session) = self.sessions.get_mut(&id) {
                        session.limits = limits;
                        context.news.push(News::Session(id));
                    }
                }
                Ok(())
            }
            Command::ShareBridge { domain, shared } => self.set_shared(domain, shared, context),
            Command::RemoveBridge { domain } => {
                let bridge = self.bridges.remove(domain).ok_or(ConfigureError::Unknown)?;
                self.removed_generation = self.removed_generation.max(bridge.generation());
                for session in bridge.sessions() {
                    self.end_session(session, StanzaCondition::ItemNotFound, context);
                }
                Ok(())
            }
            Command::PutUser {
                name,
                expected,
                sealed,
                most,
            } => self.put_user(name, expected, sealed, most, context),
            Command::RemoveUser { name } => self.remove_user(name, context),
            Command::Raise { to } => self.raise(to),
            Command::ServeRooms {
                domain,
                salt,
                ref creators,
                ref owners,
            } => {
                let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
                let service = (!domain.is_empty()).then(|| RoomService {
                    domain: domain.to_owned(),
                    salt,
                    creators: owned(creators),
                    owners: owned(owners),
                });
                self.serve_rooms(service, context)
            }
            Command::PutRoom { room, ref change } => self.put_room(room, change, context),
            Command::DestroyRoom { room } => self.remove_room(room, context),
            _ => Ok(()),
        }
    }

    fn set_configuration(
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

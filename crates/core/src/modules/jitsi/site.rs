//! The settings of an installation, and which domain has which service.

use serde::{Deserialize, Serialize};

use super::{Conferences, Options, THIS};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Outcome};
use crate::router::{ConfigureError, Effects, Level, Router, Shared, levels};

/// The rooms by which the focus checks its own health. They have none of the features of
/// conferences.
const HEALTH_CHECK: &str = "__jicofo-health-check";

/// An installation. Its domains of users and its room services are made by commands of their own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// The domain of participants. The components, lobbies and breakout rooms are below it.
    pub domain: String,
    /// The domain of guests, if there are any.
    pub guests: Option<String>,
    /// The domain of recorder and transcriber, who pass lobby, password and the limit of
    /// participants.
    pub hidden: String,
    /// The room service of conferences. Those who own all its rooms are Jitsi's *admins*.
    pub conferences: String,
    /// The room service in which videobridges announce themselves.
    pub breweries: String,
    /// The bare JID of jicofo.
    pub focus: String,
    /// The bare JID of the videobridges.
    pub videobridge: String,
    /// The bare JID of the transcriber, if there is one.
    pub transcriber: Option<String>,
    /// The bare JIDs of all of Jitsi's programs.
    pub accounts: Vec<String>,
    /// The rules of conferences.
    pub features: Features,
    /// A random number, which keeps others from guessing the ids of meetings and breakout rooms.
    pub salt: u128,
}

/// The rules of conferences. The admin API describes each.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `JitsiFeatures` of the admin API")]
pub struct Features {
    pub lobby: bool,
    pub breakout_rooms: bool,
    pub av_moderation: bool,
    pub end_conference: bool,
    pub polls: bool,
    pub file_sharing: bool,
    pub tenants: bool,
    pub validate_nicks: bool,
    pub filter_messages: bool,
    pub wait_for_host: bool,
    pub hosts_are_moderators: bool,
    pub token_affiliation: bool,
    pub all_moderators: bool,
    pub verify_subject: bool,
    pub max_participants: Option<u32>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets the installation up, changes it or, without one, forgets it.
    Set(Option<Box<Site>>),
    /// Replaces the options, which may precede the installation and end with it.
    SetOptions(Options),
}

levels!(Command {
    Set => Level::JITSI,
    SetOptions => Level::JITSI_CHAT,
});

/// What a domain of an installation is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Service {
    Conferences,
    Lobby,
    Breakout,
    Focus,
    Metadata,
    Moderation,
    End,
    Polls,
    Speakers,
    Files,
}

/// Each service below the domain: its label, and the type of the identity by which clients find it.
const SERVICES: [(Service, &str, Option<&str>); 9] = [
    (Service::Lobby, "lobby", Some("lobbyrooms")),
    (Service::Breakout, "breakout", Some("breakout_rooms")),
    (Service::Focus, "focus", None),
    (Service::Metadata, "metadata", Some("room_metadata")),
    (Service::Moderation, "avmoderation", Some("av_moderation")),
    (Service::End, "endconference", Some("end_conference")),
    (Service::Polls, "polls", Some("polls")),
    (Service::Speakers, "speakerstats", Some("speakerstats")),
    (Service::Files, "filesharing", Some("file-sharing")),
];

impl Service {
    /// Whether the service has no rooms.
    pub(super) fn is_component(self) -> bool {
        !matches!(self, Self::Conferences | Self::Lobby | Self::Breakout)
    }

    pub(super) fn identity(self) -> Option<&'static str> {
        SERVICES.iter().find(|(it, ..)| *it == self)?.2
    }
}

impl Site {
    /// The room service of lobbies.
    pub fn lobbies(&self) -> String {
        self.domain_of(Service::Lobby)
    }

    /// The room service of breakout rooms.
    pub fn breakout_rooms(&self) -> String {
        self.domain_of(Service::Breakout)
    }

    /// The domains of the components.
    pub fn component_domains(&self) -> impl Iterator<Item = String> {
        let services = SERVICES.iter().map(|(service, ..)| *service);
        services
            .filter(|it| it.is_component() && self.has(*it))
            .map(|it| self.domain_of(it))
    }

    pub(super) fn domain_of(&self, service: Service) -> String {
        let found = SERVICES.iter().find(|(it, ..)| *it == service);
        found.map_or_else(
            || self.conferences.clone(),
            |(_, label, _)| format!("{label}.{}", self.domain),
        )
    }

    pub(super) fn has(&self, service: Service) -> bool {
        let features = &self.features;
        match service {
            Service::Conferences | Service::Focus | Service::Metadata | Service::Speakers => true,
            Service::Lobby => features.lobby,
            Service::Breakout => features.breakout_rooms,
            Service::Moderation => features.av_moderation,
            Service::End => features.end_conference,
            Service::Polls => features.polls,
            Service::Files => features.file_sharing,
        }
    }

    /// The service at a domain directly below that of participants.
    pub(super) fn below(&self, domain: &str) -> Option<Service> {
        let label = domain.strip_suffix(&self.domain)?.strip_suffix('.')?;
        SERVICES
            .iter()
            .find(|(service, it, _)| *it == label && self.has(*service))
            .map(|(service, ..)| *service)
    }

    pub(super) fn service_at(&self, router: &Router, domain: &str) -> Option<Service> {
        let has_conferences = router
            .room_service_at(domain)
            .is_some_and(|it| it.domain == self.conferences);
        if has_conferences {
            Some(Service::Conferences)
        } else {
            self.below(domain)
        }
    }

    /// The type and the domain of each service that the domain of participants announces.
    pub(super) fn identities(&self) -> impl Iterator<Item = (&'static str, String)> {
        let offered = SERVICES.iter().filter(|(service, ..)| self.has(*service));
        offered.filter_map(|(service, _, identity)| Some(((*identity)?, self.domain_of(*service))))
    }

    /// Whether a room is a conference or a breakout room.
    pub(super) fn is_conference(&self, router: &Router, room: BareJid<'_>) -> bool {
        matches!(
            self.service_at(router, room.domain()),
            Some(Service::Conferences | Service::Breakout)
        ) && !is_health_check(room)
    }

    pub(super) fn tenant<'a>(&self, router: &Router, room: BareJid<'a>) -> Option<&'a str> {
        router
            .room_service_at(&self.conferences)?
            .tenant(room.domain())
    }

    /// Refuses a stanza of an anonymous participant to a domain that is not Jitsi's. Anybody can
    /// become one by opening a web page, and must not reach the other users, rooms and bridges
    /// of the cluster by that. Of Jitsi's programs, it needs only the focus.
    pub(super) fn confine(&self, router: &Router, envelope: &Envelope<'_>) -> Option<Outcome> {
        if !envelope.origin.is_client() {
            return None;
        }
        let home = router.session(envelope.sender)?.name.domain();
        let is_participant = self.has_participants_at(home) && router.is_temporary(envelope.sender);
        let is_ours = || {
            router
                .room_service_at(&self.conferences)
                .is_some_and(|it| it.policy.senders.iter().any(|it| it == envelope.domain))
        };
        let is_for_a_program = || {
            let to = envelope
                .stanza
                .to()
                .and_then(|it| Jid::from_normalized(&it).ok());
            let has = |it: &Jid| {
                it.bare_str() == self.videobridge
                    || self.accounts.iter().any(|one| one == it.bare_str())
            };
            to.is_some_and(|it| !self.is_focus(&it) && has(&it))
        };
        (is_participant && (!is_ours() || is_for_a_program()))
            .then_some(Outcome::Error(StanzaCondition::Forbidden))
    }

    pub(super) fn is_focus(&self, jid: &Jid) -> bool {
        jid.bare_str() == self.focus
    }

    pub(super) fn is_admin(&self, router: &Router, jid: &Jid) -> bool {
        router
            .room_service_at(&self.conferences)
            .is_some_and(|it| it.is_owner(jid.bare_str()))
    }

    /// Whether a domain is that of participants or that of guests.
    pub(super) fn has_participants_at(&self, domain: &str) -> bool {
        domain == self.domain || self.guests.as_deref() == Some(domain)
    }

    /// Whether a JID is that of a person, and not of one of Jitsi's programs.
    pub(super) fn is_person(&self, router: &Router, jid: &Jid) -> bool {
        !self.is_admin(router, jid) && jid.domain() != self.hidden
    }
}

pub(super) fn is_health_check(room: BareJid<'_>) -> bool {
    room.local().starts_with(HEALTH_CHECK)
}

pub(super) fn set(cx: &mut Effects<'_>, new: Option<Box<Site>>) -> Result<(), ConfigureError> {
    let old = cx.state(THIS).site.as_ref();
    let Some(mut new) = new else {
        cx.change_state(THIS, Conferences::remove_site);
        return Ok(());
    };
    let is_ours = |domain: &str| old.is_some_and(|it| it.below(domain).is_some());
    if new
        .component_domains()
        .any(|it| !is_ours(&it) && cx.is_domain_taken(&it))
    {
        return Err(ConfigureError::Exists);
    }
    if old.is_some_and(|old| (&old.domain, &old.conferences) != (&new.domain, &new.conferences)) {
        return Err(ConfigureError::InUse);
    }
    new.salt = old.map_or(new.salt, |it| it.salt);
    if !new.features.breakout_rooms {
        super::breakout::remove_all(cx);
    }
    let mut site = Shared::<Site>::default();
    *site.to_mut() = *new;
    cx.change_state(THIS, |all| all.site = Some(site));
    Ok(())
}

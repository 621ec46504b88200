//! Calls the hooks of the modules, in the order of their list.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::format::encode_command;
use super::merged::MergedCommand;
use super::{Command, ConfigureError, Context, Effects, Level, Leveled, Router, SessionId};
use crate::data_form::Field;
use crate::jid::BareJid;
use crate::module::{Entity, Event, Fact, Info, Listed, Message, Module, Outcome, OwnPresence};
use crate::modules::store::Data;
use crate::modules::{States, clock, each_module};
use crate::stanza::{RoutedStanza, stanza_id};
use crate::xml::Xml;

/// Returns the first `Some` that a hook gives, of the modules that are in force.
macro_rules! first {
    ($router:expr, $module:ident => $hook:expr) => {
        'first: {
            let level = $router.level();
            $crate::modules::each_module!($module => {
                if level >= $module::SINCE && let found @ Some(_) = $hook {
                    break 'first found;
                }
            });
            None
        }
    };
}

/// Calls a hook of all modules that are in force.
macro_rules! each {
    ($router:expr, $module:ident => $hook:expr) => {
        $crate::modules::each_module!($module => if $router.level() >= $module::SINCE { $hook })
    };
}
pub(crate) use {each, first};

/// A command for one module, which knows its encoding. Each module has a conversion from its own
/// commands into [`Command`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModuleCommand {
    module: String,
    encoded: Data,
}

impl ModuleCommand {
    pub(crate) fn wrap<M: Listed>(command: &M::Command) -> Command<'static> {
        Self::wrap_as(M::NAME, command)
    }

    pub(super) fn wrap_as(name: &str, command: &impl Serialize) -> Command<'static> {
        Command::Module(Box::new(Self {
            module: name.to_owned(),
            encoded: Data(encode_command(command).unwrap_or_default().into()),
        }))
    }

    /// Whether this build knows the module and the command.
    pub(super) fn is_known(&self) -> bool {
        each_module!(M => self.decode::<M>().is_some()).contains(&true)
            || MergedCommand::decode(self).is_some()
    }

    /// See [`Command::summary`].
    pub(super) fn summary(&self) -> (&'static str, Option<SessionId>) {
        let all = each_module!(M => self.decode::<M>().map(|it| (M::NAME, M::session_of(&it))));
        let merged = MergedCommand::decode(self).map(|it| it.summary());
        let mut all = all.into_iter().flatten();
        all.next().or(merged).unwrap_or_default()
    }

    /// See [`Module::fallback`].
    pub(super) fn fallback(&self) -> Option<Command<'static>> {
        let all = each_module!(M => self.decode::<M>().and_then(M::fallback).as_ref().map(Self::wrap::<M>));
        all.into_iter().flatten().next()
    }

    pub(super) fn decode<M: Listed>(&self) -> Option<M::Command> {
        self.decode_as(M::NAME)
    }

    pub(super) fn decode_as<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        (self.module == name).then(|| postcard::from_bytes(&self.encoded.0).ok())?
    }
}

impl Leveled for ModuleCommand {
    fn level(&self) -> Level {
        let all = each_module!(M => self.decode::<M>().map(|it| it.level()));
        let merged = MergedCommand::decode(self).map(|it| it.level());
        let levels = all.into_iter().flatten().chain(merged);
        levels.fold(Level::MODULE_COMMANDS, Ord::max)
    }
}

impl Router {
    pub(super) fn emit(&mut self, event: Event<'_>, context: &mut Context) {
        each!(self, M => M::on(&mut self.effects(context), event));
    }

    /// Tells the modules that a client can take more stanzas.
    pub(super) fn emit_deliverable(&mut self, id: SessionId, context: &mut Context) {
        if self.sessions.get(&id).is_some_and(|it| it.is_client()) {
            self.emit(Event::Deliverable(id), context);
        }
    }

    pub(super) fn module_command(
        &mut self,
        command: &ModuleCommand,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        if let Some(command) = MergedCommand::decode(command) {
            return command.execute(&mut self.effects(context));
        }

        let done = first!(self, M => {
            command.decode::<M>().map(|it| M::command(&mut self.effects(context), it))
        });
        done.unwrap_or(Err(ConfigureError::LevelTooLow))
    }

    /// The domains of the services that modules run.
    pub(crate) fn services(&self) -> impl Iterator<Item = &str> {
        each_module!(M => M::domains(&M::entry(&self.modules).state))
            .into_iter()
            .flatten()
    }

    /// Whether a module runs a service at this domain.
    pub fn is_service(&self, domain: &str) -> bool {
        is_service(&self.modules, domain)
    }

    /// The time at which a module or a route wants [`Command::Tick`], in milliseconds since 1970.
    pub fn deadline(&self) -> Option<u64> {
        let expiry = self.expiry().filter(|_| !clock::state(self).is_held());
        each_module!(M => M::deadline(&M::entry(&self.modules).state))
            .into_iter()
            .chain([self.routes.deadline(), expiry])
            .flatten()
            .min()
    }

    /// The time from which a tick erases data by age, unless that is suspended.
    pub fn expiry(&self) -> Option<u64> {
        each_module!(M => M::expiry(&M::entry(&self.modules).state))
            .into_iter()
            .flatten()
            .min()
    }

    /// Whether a fact is true in any module.
    #[inline]
    pub(crate) fn holds(&self, fact: Fact<'_>) -> bool {
        first!(self, M => M::holds(self, fact).then_some(())).is_some()
    }

    /// What modules add to an entity in service discovery.
    pub(crate) fn describe(&self, entity: Entity<'_>) -> Info {
        let mut info = Info::default();
        each!(self, M => M::describe(self, entity, &mut info));
        info
    }

    /// The features of an entity that depend on the settings of modules.
    pub(crate) fn features(&self, entity: Entity<'_>) -> Vec<&'static str> {
        each_module!(M => M::features(self, entity)).concat()
    }

    /// The fields that modules add to the forms of a room.
    pub(crate) fn room_fields(&self, room: BareJid<'_>) -> Vec<Field> {
        each_module!(M => M::room_fields(self, room)).concat()
    }

    pub(crate) fn is_at_service(&self, jid: &str) -> bool {
        is_at_service(&self.modules, jid)
    }
}

impl Effects<'_> {
    /// Executes a command that another one contains.
    pub(crate) fn execute(&mut self, command: &ModuleCommand) -> Result<(), ConfigureError> {
        self.router
            .check_level(&Command::Module(command.clone().into()))?;
        self.router.module_command(command, self.context)
    }

    /// Lets `queue` deliver a message to a user, and calls the message hooks around it. Each
    /// delivery path calls this once.
    pub(crate) fn deliver_message(
        &mut self,
        to: BareJid<'_>,
        stanza: &RoutedStanza,
        queue: impl FnOnce(&mut Self, &RoutedStanza) -> Outcome,
    ) -> Outcome {
        let author = None;
        let message = Message { to, author, stanza };
        let id = match first!(self, M => M::message_arriving(self, message)).transpose() {
            Ok(id) => id,
            Err(rejected) => return rejected,
        };
        let with_id = id.map(|it| stanza.with(None, &stanza_id(it.id, to)));
        let outcome = queue(self, with_id.as_ref().unwrap_or(stanza));
        if matches!(outcome, Outcome::Queued | Outcome::Handled) {
            if let Some(id) = id {
                each!(self, M => M::message_accepted(self, message, id));
            }
            each!(self, M => M::message_delivered(self, message));
        }
        outcome
    }

    /// What modules add to the presence that an occupant gets of itself.
    pub(crate) fn own_presence(&mut self, presence: &OwnPresence<'_>) -> Xml {
        first!(self, M => M::own_presence(self, presence)).unwrap_or_default()
    }
}

fn is_service(modules: &States, domain: &str) -> bool {
    each_module!(M => M::serves(&M::entry(modules).state, domain)).contains(&true)
}

/// Whether a JID has a localpart, and belongs to a service that a module runs.
pub(super) fn is_at_service(modules: &States, jid: &str) -> bool {
    BareJid::of(jid).is_some_and(|jid| is_service(modules, jid.domain()))
}

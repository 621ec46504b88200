//! The commands that releases up to 0.7 did not refuse at once below their levels. They executed
//! them, or looked for other errors first. Old logs must replay with the same results, so these
//! commands still reach the code that executes them. Nothing new goes here.

use crate::modules::transfer::Part;
use crate::modules::{abuse, erasure, federation, offline, origins, retraction, store, transfer};
use crate::router::merged::MergedCommand;
use crate::router::{Command, Level, Leveled, ModuleCommand};

/// Whether a command is one of these, in a cluster whose `level` is too low for it.
pub(in crate::router) fn includes(command: &Command<'_>, level: Level) -> bool {
    match command {
        _ if command.level() >= Level::CHECKED_COMMANDS => false,
        Command::Module(it) => level >= Level::MODULE_COMMANDS && includes_of_module(it, level),
        Command::ServeRooms { .. } | Command::SetLimits(_) | Command::PutDomain { .. } => false,
        _ => true,
    }
}

fn includes_of_module(command: &ModuleCommand, level: Level) -> bool {
    macro_rules! is {
        ($module:ty) => {
            command.decode::<$module>().is_some()
        };
        ($module:ty, $pattern:pat) => {
            matches!(command.decode::<$module>(), Some($pattern))
        };
    }

    let is_of_jitsi = matches!(
        MergedCommand::decode(command),
        Some(MergedCommand::JitsiRules(_))
    );
    is_of_jitsi && level >= Level::JITSI_RULES
        || is!(abuse::Abuse, abuse::Command::Delete { .. })
        || is!(
            erasure::Erasure,
            erasure::Command::Cancel(_) | erasure::Command::Erase(_)
        )
        || is!(federation::Federation)
        || is!(offline::Offline)
        || is!(origins::Origins, origins::Command::Merge(_))
        || is!(origins::Origins, origins::Command::MergeWith(..))
            && level >= Level::WITHDRAWN_ACCESS
        || is!(retraction::Retractions)
        || is!(store::Store)
        || is!(
            transfer::Transfer,
            transfer::Command::Add(_, Part::RoomWith(..) | Part::ReadOnly(_))
        )
}

//! Where the kernel holds the state of the listed modules.

use super::Module;
use crate::modules::{SessionSlots, States, UserSlots};
use crate::router::Tally;

/// The state of a module for the whole cluster, with its quota.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Entry<S> {
    pub(crate) state: S,
    /// The size of all three kinds of its state.
    pub(crate) used: u64,
    /// Who holds it. This follows from the state.
    pub(crate) holders: Tally,
    /// The budget that an administrator has set.
    pub(crate) budget: Option<u64>,
}

/// Where the kernel holds the state of a listed module. [`modules!`] implements it.
pub(crate) trait Listed: Module {
    /// The name of its folder. It tags its section, its commands and its budget, so it never
    /// changes.
    const NAME: &str;

    fn entry(states: &States) -> &Entry<Self::State>;
    fn entry_mut(states: &mut States) -> &mut Entry<Self::State>;
    fn user(slots: &UserSlots) -> &Self::User;
    fn user_mut(slots: &mut UserSlots) -> &mut Self::User;
    fn session(slots: &SessionSlots) -> &Self::Session;
    fn session_mut(slots: &mut SessionSlots) -> &mut Self::Session;
}

/// Declares the listed modules, the structures that hold their state, and `each_module!(M =>
/// expression)`, which yields an array with the value of the expression for each module `M`, in
/// order. A type in parentheses converts into a command of the router.
macro_rules! modules {
    ($($name:ident::$type:ident $(($command:ident))?,)*) => {
        $(pub mod $name;)*

        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub(crate) struct States {
            $($name: Entry<<$name::$type as Module>::State>,)*
        }

        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub(crate) struct UserSlots {
            $($name: <$name::$type as Module>::User,)*
        }

        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub(crate) struct SessionSlots {
            $($name: <$name::$type as Module>::Session,)*
        }

        $(impl Listed for $name::$type {
            const NAME: &str = stringify!($name);

            fn entry(states: &States) -> &Entry<Self::State> { &states.$name }
            fn entry_mut(states: &mut States) -> &mut Entry<Self::State> { &mut states.$name }
            fn user(slots: &UserSlots) -> &Self::User { &slots.$name }
            fn user_mut(slots: &mut UserSlots) -> &mut Self::User { &mut slots.$name }
            fn session(slots: &SessionSlots) -> &Self::Session { &slots.$name }
            fn session_mut(slots: &mut SessionSlots) -> &mut Self::Session { &mut slots.$name }
        })*

        $($(impl From<$name::$command> for $crate::router::Command<'static> {
            fn from(command: $name::$command) -> Self {
                $crate::router::ModuleCommand::wrap::<$name::$type>(&command)
            }
        })?)*

        macro_rules! each_module {
            ($module:ident => $expression:expr) => {
                [$({
                    type $module = $crate::modules::$name::$type;
                    $expression
                }),*]
            };
        }
        pub(crate) use each_module;
    };
}
pub(crate) use modules;

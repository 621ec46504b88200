//! The variables of a container, each with the location that defines it.

use std::collections::BTreeMap;
use std::fmt;

/// Variables by their names.
pub type Variables = BTreeMap<String, Variable>;

/// A variable. It has no `Debug`, since its value may be a secret.
#[derive(Clone)]
pub struct Variable {
    /// Where the variable is defined.
    pub place: Location,
    /// The variable's value.
    pub value: String,
    /// How certain the value is.
    pub origin: Origin,
}

/// Where a variable is defined.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Location {
    /// On this line of a file.
    Line(usize),
    /// In the Kubernetes object with this kind and name.
    Object(String),
    /// Nowhere.
    Unset,
}

/// Where the parts of a value come from, the least certain last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The file or the object alone decides the value.
    Literal,
    /// The value refers to a variable of this process.
    Environment,
    /// The value refers to something that only Jitsi's host or pod knows.
    Undefined,
}

/// Why a variable cannot be taken over, and how to fix that. It shows no value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Refusal {
    /// Where the variable is defined.
    pub place: Location,
    /// The variable's name.
    pub variable: String,
    /// The reason and the fix.
    pub reason: String,
}

impl Variable {
    /// Whether the variable has a value, or may have one in the container. As in Jitsi's images, an
    /// empty variable counts as missing.
    pub fn is_set(&self) -> bool {
        !self.value.is_empty() || self.origin == Origin::Undefined
    }
}

impl Location {
    /// The location of the variable with this name.
    pub fn of(variables: &Variables, name: &str) -> Self {
        variables
            .get(name)
            .map_or(Self::Unset, |it| it.place.clone())
    }

    /// The name of a variable with this location before it.
    pub fn before(&self, name: &str) -> String {
        match self {
            Self::Line(line) => format!("line {line}: {name}"),
            Self::Object(object) => format!("{object}: {name}"),
            Self::Unset => name.to_owned(),
        }
    }
}

impl Refusal {
    pub(crate) fn new(variables: &Variables, name: &str, reason: &str) -> Self {
        Self {
            place: Location::of(variables, name),
            variable: name.to_owned(),
            reason: reason.to_owned(),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place.before(&self.variable), self.reason)
    }
}

pub(crate) fn is_set(variables: &Variables, name: &str) -> bool {
    variables.get(name).is_some_and(Variable::is_set)
}

//! Assembles the variables that Jitsi's Helm chart gives to its Prosody container, as the kubelet
//! would. Pure.
//!
//! Prosody's StatefulSet lists the sources and their order, including those from `extraEnvFrom` and
//! `extraSecrets`. Without a StatefulSet, the chart's usual objects count. Messages name objects
//! and variables, and never a value.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{EnvFromSource, EnvVar};
use xmpp_jitsi::{Location, Origin, Reading, Variable, Variables};
use xmpp_node_api::admin::{Directory, JitsiLogin, TokenKeys};

use crate::api::Object;
use crate::crd::JitsiSpec;

/// The kind and the name of an object.
pub type Name = (&'static str, String);

/// The keys of ConfigMaps and Secrets; `None` for an object that does not exist.
pub type Contents = BTreeMap<Name, Option<BTreeMap<String, Vec<u8>>>>;

/// Where Prosody's image reads its configuration, its start scripts and its modules.
const CONFIGURATION_PATHS: [&str; 6] = [
    "/config/conf.d",
    "/defaults",
    "/etc/cont-init.d",
    "/etc/s6-overlay",
    "/prosody-plugins",
    "/run/prosody/config/conf.d",
];

/// What a release of the chart says. It is empty if the spec names no release. It has no `Debug`,
/// since values may be secrets.
#[derive(Clone, Default)]
pub struct Chart {
    /// The variables of the Prosody container.
    pub variables: Variables,
    /// Every object that was looked for, and whether it exists.
    pub objects: BTreeMap<Name, bool>,
    /// The objects and keys without which Prosody would not start.
    pub missing: Vec<String>,
    /// The mounts that may replace Prosody's configuration or modules.
    pub mounts: Vec<String>,
}

/// The sources of the container's variables.
pub struct Sources {
    /// The StatefulSet, and whether it exists.
    set: (Name, bool),
    /// A later one overrides an earlier one.
    imports: Vec<Import>,
    mounts: Vec<String>,
}

enum Import {
    /// All keys of an object, each with a prefix.
    All(Reference, String),
    /// A variable, and the key that has its value.
    Key(Reference, String, String),
    /// A variable, and its value unless only the pod knows that.
    Value(String, Option<String>),
}

struct Reference {
    object: Name,
    is_optional: bool,
}

impl Sources {
    /// Reads the sources from Prosody's StatefulSet, if the spec names a release. `own` is the
    /// operator's ConfigMap with the address of the proxy, which has no rules and may not exist
    /// yet.
    pub fn new(asked: &JitsiSpec, set: Option<&Object>, own: &str) -> Option<Self> {
        let name = ("StatefulSet", asked.prosody()?);
        let container = set.and_then(|it| it.pod_spec()?.containers.first());

        let mut imports = if set.is_some() {
            Vec::new()
        } else {
            usual(asked)
        };
        if let Some(container) = container {
            imports.extend(container.env_from.iter().flatten().filter_map(env_from));
            imports.extend(container.env.iter().flatten().map(env));
        }
        imports.retain(|it| it.object() != Some(&("ConfigMap", own.to_owned())));

        let mounts = container.and_then(|it| it.volume_mounts.as_ref());
        let paths = mounts
            .into_iter()
            .flatten()
            .map(|it| it.mount_path.as_str());
        let replaces = |path: &&str| {
            path.ends_with(".lua") || CONFIGURATION_PATHS.iter().any(|it| path.starts_with(it))
        };
        Some(Self {
            set: (name, set.is_some()),
            imports,
            mounts: paths.filter(replaces).map(str::to_owned).collect(),
        })
    }

    /// The ConfigMaps and Secrets that must be read.
    pub fn objects(&self) -> BTreeSet<Name> {
        let objects = self.imports.iter().filter_map(Import::object);
        objects.cloned().collect()
    }

    /// The variables that result from these contents of the objects.
    pub fn assemble(self, contents: &Contents) -> Chart {
        let found = contents
            .iter()
            .map(|(name, it)| (name.clone(), it.is_some()));
        let mut chart = Chart {
            objects: found.chain([self.set.clone()]).collect(),
            mounts: self.mounts,
            ..Chart::default()
        };
        let data = |from: &Reference| contents.get(&from.object).and_then(Option::as_ref);
        for import in self.imports {
            match import {
                Import::All(from, prefix) => match data(&from) {
                    Some(data) => data.iter().for_each(|(key, value)| {
                        chart.set(format!("{prefix}{key}"), &from.object, text(value));
                    }),
                    None if from.is_optional => {}
                    None => chart.missing.push(shown(&from.object)),
                },
                Import::Key(from, name, key) => match data(&from).and_then(|it| it.get(&key)) {
                    Some(value) => chart.set(name, &from.object, text(value)),
                    None if from.is_optional => {}
                    None => chart
                        .missing
                        .push(format!("the key {key} of {}", shown(&from.object))),
                },
                Import::Value(name, value) => chart.set(name, &self.set.0, value.as_deref()),
            }
        }
        chart
    }
}

impl Import {
    const fn object(&self) -> Option<&Name> {
        match self {
            Self::All(from, _) | Self::Key(from, ..) => Some(&from.object),
            Self::Value(..) => None,
        }
    }
}

impl Chart {
    /// The settings that the variables mean.
    pub fn read(&self) -> Reading {
        xmpp_jitsi::read(&self.variables, &|_| {
            Err(
                "names a file in Prosody's container, which the operator cannot read: set spec.jitsi.login to Directory, and spec.jitsi.directory with caRef",
            )
        })
    }

    /// Whether a variable has a value.
    pub fn has(&self, name: &str) -> bool {
        self.variables.get(name).is_some_and(Variable::is_set)
    }

    /// The URLs of the token keys or of the directory that the chart names.
    pub fn urls(&self) -> Vec<String> {
        match self.read().jitsi.login {
            JitsiLogin::Tokens { tokens, .. } => match tokens.keys {
                TokenKeys::JwksUrl(url) | TokenKeys::KeyServer(url) => vec![url],
                TokenKeys::Key(_) | TokenKeys::Jwks(_) => Vec::new(),
            },
            JitsiLogin::Directory(Directory::Ldap(ldap)) => ldap.urls,
            JitsiLogin::Directory(_) | JitsiLogin::Anonymous | JitsiLogin::Passwords => Vec::new(),
        }
    }

    fn set(&mut self, name: String, object: &Name, value: Option<&str>) {
        let variable = Variable {
            place: Location::Object(shown(object)),
            value: value.unwrap_or_default().to_owned(),
            origin: value.map_or(Origin::Undefined, |_| Origin::Literal),
        };
        self.variables.insert(name, variable);
    }
}

/// An object as messages name it.
pub fn shown((kind, name): &Name) -> String {
    format!("{kind} {name}")
}

/// A value without the line ends that a file leaves in a Secret.
fn text(value: &[u8]) -> Option<&str> {
    Some(str::from_utf8(value).ok()?.trim_end_matches(['\r', '\n']))
}

/// The objects with settings that the chart creates, in the order in which Prosody reads them.
fn usual(asked: &JitsiSpec) -> Vec<Import> {
    let import = |(kind, suffix): (&'static str, &str)| {
        let from = Reference {
            object: (kind, asked.of_chart(suffix)?),
            is_optional: true,
        };
        Some(Import::All(from, String::new()))
    };
    let all = [
        ("Secret", "prosody-secret"),
        ("Secret", "coturn-secret"),
        ("ConfigMap", "prosody-coturn"),
        ("ConfigMap", "common"),
        ("ConfigMap", "prosody"),
    ];
    all.into_iter().filter_map(import).collect()
}

/// `None` if the name is missing, which k8s-openapi reads as an empty one.
fn reference(kind: &'static str, name: &str, optional: Option<bool>) -> Option<Reference> {
    (!name.is_empty()).then(|| Reference {
        object: (kind, name.to_owned()),
        is_optional: optional == Some(true),
    })
}

fn env_from(entry: &EnvFromSource) -> Option<Import> {
    let from = match (&entry.config_map_ref, &entry.secret_ref) {
        (Some(it), _) => reference("ConfigMap", &it.name, it.optional),
        (None, Some(it)) => reference("Secret", &it.name, it.optional),
        (None, None) => None,
    };
    Some(Import::All(from?, entry.prefix.clone().unwrap_or_default()))
}

fn env(entry: &EnvVar) -> Import {
    let name = entry.name.clone();
    let Some(source) = &entry.value_from else {
        // The kubelet replaces `$(NAME)` and `$$`.
        let value = entry.value.clone().unwrap_or_default();
        let is_literal = !value.contains("$(") && !value.contains("$$");
        return Import::Value(name, is_literal.then_some(value));
    };

    let key = match (&source.config_map_key_ref, &source.secret_key_ref) {
        (Some(it), _) => reference("ConfigMap", &it.name, it.optional).zip(Some(&it.key)),
        (None, Some(it)) => reference("Secret", &it.name, it.optional).zip(Some(&it.key)),
        (None, None) => None,
    };
    match key {
        Some((from, key)) => Import::Key(from, name, key.clone()),
        None => Import::Value(name, None),
    }
}

//! Advice for both platforms: hosts, and the members of an `XmppCluster`.
//!
//! On Kubernetes the operator owns the processes, the configuration files and most settings, so
//! many steps of a fix differ there. A [`Fix`] is built step by step, and each step has a text for
//! both platforms. In a text for Kubernetes, `<cluster>` stands for the name of the `XmppCluster`,
//! and commands are shown as [they are run there](Platform::runnable).

/// The steps that remove a fault. A plain string is a step that is the same on both platforms.
///
/// ```text
/// Fix::new("check the disk")
///     .then(Fix::either("enlarge it", "raise spec.storage.size of XmppCluster <cluster>"))
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fix {
    /// The text for hosts.
    pub on_hosts: String,
    /// The text for Kubernetes.
    pub on_kubernetes: String,
}

impl Fix {
    /// A step that is the same on both platforms.
    pub fn new(step: impl Into<String>) -> Self {
        let step = step.into();
        Self::either(step.clone(), step)
    }

    /// A step with one text for hosts and one for Kubernetes.
    pub fn either(on_hosts: impl Into<String>, on_kubernetes: impl Into<String>) -> Self {
        Self {
            on_hosts: on_hosts.into(),
            on_kubernetes: on_kubernetes.into(),
        }
    }

    /// Adds a step, after a semicolon.
    #[must_use]
    pub fn then(self, step: impl Into<Self>) -> Self {
        self.joined("; ", &step.into())
    }

    /// Adds a step, on a new line.
    #[must_use]
    pub fn below(self, step: impl Into<Self>) -> Self {
        self.joined("\n", &step.into())
    }

    /// Continues the last step, without a separator.
    #[must_use]
    pub fn and(self, words: impl Into<Self>) -> Self {
        self.joined("", &words.into())
    }

    /// The text for a platform.
    pub fn on(self, platform: &Platform) -> String {
        match platform {
            Platform::Hosts => self.on_hosts,
            Platform::Kubernetes { cluster } => {
                platform.runnable(&self.on_kubernetes.replace("<cluster>", cluster))
            }
        }
    }

    /// Adds the lines of another fix that this one lacks, up to a total of `max`.
    pub fn merge(&mut self, other: &Self, max: usize) {
        for (known, other) in [
            (&mut self.on_hosts, &other.on_hosts),
            (&mut self.on_kubernetes, &other.on_kubernetes),
        ] {
            for line in other.lines() {
                if known.lines().count() < max && !known.lines().any(|it| it == line) {
                    known.push('\n');
                    known.push_str(line);
                }
            }
        }
    }

    fn joined(self, separator: &str, next: &Self) -> Self {
        let join = |first: String, next: &str| match first.is_empty() {
            true => next.to_owned(),
            false => first + separator + next,
        };
        Self {
            on_hosts: join(self.on_hosts, &next.on_hosts),
            on_kubernetes: join(self.on_kubernetes, &next.on_kubernetes),
        }
    }
}

impl<T: Into<String>> From<T> for Fix {
    fn from(step: T) -> Self {
        Self::new(step)
    }
}

/// Where the nodes run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Platform {
    /// An administrator manages the nodes.
    Hosts,
    /// The operator manages the nodes.
    Kubernetes {
        /// The name of the `XmppCluster`.
        cluster: String,
    },
}

impl Platform {
    /// In its pods, the operator sets this variable to the kind and name of its resource, such as
    /// `XmppCluster chat/xmpp`.
    pub const VARIABLE: &str = "XMPP_MANAGED_BY";

    /// The platform of this process.
    pub fn current() -> Self {
        Self::managed_by(&std::env::var(Self::VARIABLE).unwrap_or_default())
    }

    fn managed_by(resource: &str) -> Self {
        match resource.rsplit([' ', '/']).next() {
            None | Some("") => Self::Hosts,
            Some(cluster) => Self::Kubernetes {
                cluster: cluster.to_owned(),
            },
        }
    }

    /// The text with each `xmpp` command in backquotes as an administrator of this platform types
    /// it. On Kubernetes, that is the plugin's command, or else `kubectl exec`.
    pub fn runnable(&self, text: &str) -> String {
        let Self::Kubernetes { cluster } = self else {
            return text.to_owned();
        };

        let mut parts = text.split("`xmpp ");
        let mut result = parts.next().unwrap_or_default().to_owned();
        for rest in parts {
            let command = rest.split('`').next().unwrap_or_default();
            let is_among = |names: &[&str]| {
                let mut arguments = names.iter().filter_map(|it| command.strip_prefix(it));
                arguments.any(|it| it.is_empty() || it.starts_with(' '))
            };

            let prefix = if is_among(PASSED_ON) || matches!(command, "doctor" | "status") {
                "kubectl ".to_owned()
            } else if is_among(ON_FILES) {
                String::new()
            } else if is_among(ON_ONE_MEMBER) {
                "kubectl exec -it <pod> -- ".to_owned()
            } else {
                format!("kubectl exec -it {cluster}-0 -- ")
            };
            result.extend(["`", &prefix, "xmpp ", rest]);
        }
        result
    }
}

/// The commands that `kubectl xmpp` passes to a member, with all their arguments.
pub const PASSED_ON: &[&str] = &[
    "abuse",
    "announce",
    "app",
    "erasure",
    "federation",
    "group",
    "pubsub",
    "room",
    "store",
    "user",
];

/// The commands that work on files, which a member's pod does not have.
pub const ON_FILES: &[&str] = &[
    "backup",
    "data export",
    "data import",
    "import",
    "rescue",
    "restore",
];

/// The commands for which the administrator chooses the member.
const ON_ONE_MEMBER: &[&str] = &["cluster recover", "cluster skip", "reload"];

/// Commands and files that a pod lacks or refuses, or whose effect the operator reverts. A test
/// ensures that no text for Kubernetes names one.
pub const HOST_ONLY: &[&str] = &[
    "--expected-users",
    "journalctl",
    "node.toml",
    "sudo ",
    "systemctl",
    "timedatectl",
    "xmpp acme enable",
    "xmpp callbridge add",
    "xmpp callbridge limit",
    "xmpp callbridge remove",
    "xmpp callbridge rotate",
    "xmpp callbridge set",
    "xmpp certs",
    "xmpp chat disable",
    "xmpp chat enable",
    "xmpp chat listen",
    "xmpp chat set",
    "xmpp cluster dns",
    "xmpp cluster initialize",
    "xmpp cluster join",
    "xmpp cluster limits --budget",
    "xmpp cluster reach",
    "xmpp cluster remove",
    "xmpp cluster share-certificate",
    "xmpp cluster trust",
    "xmpp disable",
    "xmpp domain add",
    "xmpp enable",
    "xmpp erasure cancel",
    "xmpp federation disable",
    "xmpp federation enable",
    "xmpp federation set",
    "xmpp init",
    "xmpp invite",
    "xmpp jitsi listen",
    "xmpp jitsi remove",
    "xmpp jitsi setup",
    "xmpp join",
    "xmpp listen",
    "xmpp reset",
    "xmpp room serve",
    "xmpp room service add",
    "xmpp room service set",
    "xmpp store move",
];

#[cfg(test)]
mod tests {
    use super::*;

    fn calls() -> Platform {
        Platform::managed_by("XmppCluster chat/calls")
    }

    #[test]
    fn each_platform_gets_every_step_in_its_own_words() {
        let fix = Fix::default()
            .below("wait")
            .then("otherwise, ")
            .and(Fix::either("edit the file", "edit XmppCluster <cluster>"))
            .below("check again");
        assert_eq!(
            fix.clone().on(&Platform::managed_by("")),
            "wait; otherwise, edit the file\ncheck again"
        );
        assert_eq!(
            fix.on(&calls()),
            "wait; otherwise, edit XmppCluster calls\ncheck again"
        );
    }

    #[test]
    fn commands_are_shown_as_they_are_run_on_kubernetes() {
        for (command, prefix) in [
            ("user list", "kubectl "),
            ("doctor", "kubectl "),
            ("doctor --dns a", "kubectl exec -it calls-0 -- "),
            ("cluster level raise", "kubectl exec -it calls-0 -- "),
            ("cluster skip 7", "kubectl exec -it <pod> -- "),
            ("rescue", ""),
        ] {
            let text = format!("run `xmpp {command}`, or `xmpp {command}`.");
            let shown = format!("run `{prefix}xmpp {command}`, or `{prefix}xmpp {command}`.");
            assert_eq!(Platform::Hosts.runnable(&text), text);
            assert_eq!(calls().runnable(&text), shown);
            assert_eq!(calls().runnable(&Fix::new(text).on(&calls())), shown);
        }
    }
}

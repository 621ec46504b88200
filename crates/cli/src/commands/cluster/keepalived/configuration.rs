//! The text of `keepalived.conf` for one host.
//!
//! VRRP uses multicast here, so the file names no other member and stays valid when members come
//! and go. With a list of peers, a host that is missing from one list would hear no advertisement,
//! and take the address too.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use crate::Failure;

/// The health check.
pub(super) struct Check {
    pub(super) program: PathBuf,
    /// The node directory.
    pub(super) dir: PathBuf,
    /// The user who owns that directory, if systemd runs the node.
    pub(super) user: Option<String>,
}

/// One floating address.
pub(super) struct Instance {
    pub(super) address: IpAddr,
    pub(super) interface: String,
    /// The host's own address on that interface.
    pub(super) own: IpAddr,
}

pub(super) fn text(check: &Check, instances: &[Instance]) -> Result<String, Failure> {
    refuse_equal_router_ids(instances)?;
    if let Some(it) = instances.iter().find(|it| !is_plain(&it.interface)) {
        return Err(Failure::refused(
            format!(
                "keepalived cannot use the interface name {}",
                it.interface.escape_debug()
            ),
            "give the interface a name of letters, digits and `._-+@`, or choose another with --interface",
        ));
    }

    let program = word(&check.program)?;
    let dir = word(&check.dir)?;
    let user = check.user.as_deref().unwrap_or("root");
    let addresses: Vec<String> = instances.iter().map(|it| it.address.to_string()).collect();
    let addresses = addresses.join(" ");
    let instances: String = instances.iter().map(Instance::text).collect();

    Ok(format!(
        r#"# keepalived (2.0 or newer) keeps each floating address on one host whose XMPP node serves connections.
# `xmpp cluster keepalived` prints this file. It is different on each host.
global_defs {{
    vrrp_version 3
    # On a busy host, late advertisements would move the address.
    vrrp_priority -20
    # After a short outage there are two holders. This makes the one that stays announce the address again.
    vrrp_higher_prio_send_advert true
    enable_script_security
}}

# One failure is enough, because the check keeps passing during an election.
vrrp_script xmpp_node {{
    script "{program} --node {dir} cluster keepalived --check {addresses}"
    user {user}
    interval 1
    timeout 3
    fall 1
    rise 1
    init_fail
}}
{instances}"#
    ))
}

/// The interface of an address label such as `eth0:1`. The name of an interface has no colon.
pub(super) fn device(label: &str) -> &str {
    label.split_once(':').map_or(label, |(name, _)| name)
}

fn refuse_equal_router_ids(instances: &[Instance]) -> Result<(), Failure> {
    let mut known = BTreeMap::new();
    for it in instances {
        let key = (&it.interface, it.address.is_ipv4(), it.router_id());
        if let Some(other) = known.insert(key, it.address) {
            return Err(Failure::Usage(format!(
                "{other} and {} would get the same VRRP router ID; choose neighbouring addresses",
                it.address
            )));
        }
    }
    Ok(())
}

impl Instance {
    fn text(&self) -> String {
        let Self {
            address, interface, ..
        } = self;
        let name = address.to_string().replace(['.', ':'], "_");
        let router_id = self.router_id();
        let priority = self.priority();
        format!(
            r"
vrrp_instance xmpp_{name} {{
    interface {interface}
    # The same on all members. Change it if other VRRP routers in this network use that number.
    virtual_router_id {router_id}
    priority {priority}
    advert_int 0.5
    # Moving the address resets its connections, so a member that restarts does not take it back.
    state BACKUP
    nopreempt
    virtual_ipaddress {{
        {address}
    }}
    track_script {{
        xmpp_node
    }}
}}
"
        )
    }

    /// 1 to 255. Neighbouring addresses get different numbers.
    fn router_id(&self) -> u128 {
        number(self.address) % 255 + 1
    }

    /// 105 to 254. The priority decides who takes over first, so those of neighbouring hosts are
    /// far apart. Their order depends on the floating address, which spreads several of them
    /// over the hosts.
    fn priority(&self) -> u128 {
        let position = number(self.own) % 150 + number(self.address) % 150;
        105 + position * 53 % 150
    }
}

fn number(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_bits().into(),
        IpAddr::V6(address) => address.to_bits(),
    }
}

/// keepalived splits words, drops comments and expands variables by its own rules.
fn is_plain(text: &str) -> bool {
    text.chars()
        .all(|it| it.is_alphanumeric() || "/._-+@".contains(it))
}

/// A path as one word of a command.
fn word(path: &Path) -> Result<&str, Failure> {
    let text = path.to_str().filter(|it| is_plain(it));
    text.ok_or_else(|| {
        Failure::refused(
            format!("keepalived cannot use the path {}", path.display()),
            "move it to a path of letters, digits and `/._-+@`",
        )
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn instance(own: [u8; 4], address: [u8; 4]) -> Instance {
        Instance {
            address: address.into(),
            interface: "eth0".to_owned(),
            own: own.into(),
        }
    }

    #[test]
    fn hosts_of_one_network_have_different_priorities_and_one_router_id() {
        let all = (1..=150).map(|last| instance([192, 0, 2, last], [192, 0, 2, 200]));
        let (priorities, ids): (BTreeSet<_>, BTreeSet<_>) =
            all.map(|it| (it.priority(), it.router_id())).unzip();

        assert_eq!(priorities, (105..=254).collect());
        assert_eq!(ids.len(), 1);
    }

    #[test]
    fn addresses_that_would_share_a_router_id_are_refused() {
        for (second, is_accepted) in [([10, 0, 1, 7], true), ([10, 0, 1, 6], false)] {
            let both = [[10, 0, 0, 7], second].map(|it| instance([10, 0, 0, 1], it));
            assert_eq!(refuse_equal_router_ids(&both).is_ok(), is_accepted);
        }
    }

    #[test]
    fn an_interface_has_neither_a_label_nor_special_characters() {
        let check = Check {
            program: "/usr/bin/xmpp".into(),
            dir: "/var/lib/xmpp".into(),
            user: None,
        };
        let written = |label| {
            let mut it = instance([10, 0, 0, 1], [10, 0, 0, 7]);
            device(label).clone_into(&mut it.interface);
            text(&check, &[it])
        };

        assert!(written("eth0.10:1").is_ok_and(|it| it.contains("interface eth0.10\n")));
        for name in ["a#b", "a!b", "$a", "a\"b", "a{"] {
            assert!(written(name).is_err(), "{name}");
        }
    }

    #[test]
    fn a_path_that_keepalived_would_split_is_refused() {
        for (dir, is_accepted) in [("/var/lib/xmpp", true), ("/a b", false), ("/a\"$X", false)] {
            let check = Check {
                program: "/usr/bin/xmpp".into(),
                dir: dir.into(),
                user: None,
            };
            assert_eq!(text(&check, &[]).is_ok(), is_accepted, "{dir}");
        }
    }
}

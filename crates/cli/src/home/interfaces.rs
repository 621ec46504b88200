//! Finds the address of an interface by its name.
//!
//! A name is searched in this order: `--interface NAME=ADDRESS`, the variable `XMPP_INTERFACES`
//! (`a=192.0.2.1,b=...`), lines `NAME=ADDRESS` of the file `interfaces`, the interfaces of the
//! system. An IP address is taken as it is.

use std::net::IpAddr;

use super::Home;
use super::node_file::NodeFile;
use crate::Failure;

/// The name and address of one `--interface` option.
pub(crate) type Named = (String, IpAddr);

/// Reads `NAME=ADDRESS`.
///
/// # Errors
/// A description of the fault.
pub(crate) fn named(text: &str) -> Result<Named, String> {
    let (name, address) = text.split_once('=').ok_or("must be NAME=ADDRESS")?;
    let address = address.trim().parse();
    let address = address.map_err(|_| format!("{text}: the value after = is not an IP address"))?;
    Ok((name.trim().to_owned(), address))
}

/// The address of an interface.
pub(crate) fn address(home: &Home, given: &[Named], interface: &str) -> Result<IpAddr, Failure> {
    let mut known = given.to_vec();
    if let Ok(variable) = std::env::var(VARIABLE) {
        let entries = variable.split(',').filter(|entry| !entry.trim().is_empty());
        known.extend(all(VARIABLE, entries)?);
    }
    if let Some(text) = home.read(NAME)? {
        let lines = text.lines().map(str::trim);
        let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        known.extend(all(&home.path(NAME).display().to_string(), lines)?);
    }
    if let Some((_, address)) = known.iter().find(|(name, _)| name == interface) {
        return Ok(*address);
    }
    if let Ok(address) = interface.parse() {
        return Ok(address);
    }
    let system = system()?;
    let own = system.iter().filter(|found| found.name == interface);
    // A floating address is on the interface only for a while.
    let floating = NodeFile::open(home)?.map(|it| it.texts("xmpp", "floating_addresses"));
    let floating: Vec<IpAddr> = floating
        .iter()
        .flatten()
        .flat_map(|it| it.parse())
        .collect();
    let own = own.map(if_addrs::Interface::ip);
    let own = own.filter(|it| usable(it) && !floating.contains(it));
    // IPv4 is preferred, since most names in DNS have an IPv4 address.
    own.min_by_key(IpAddr::is_ipv6).ok_or_else(|| {
        let mut names: Vec<&str> = known.iter().map(|(name, _)| name.as_str()).collect();
        names.extend(system.iter().filter(|found| usable(&found.ip())).map(|found| found.name.as_str()));
        names.sort_unstable();
        names.dedup();
        Failure::Usage(format!(
            "no interface {interface} with an address was found; available: {}. Specify an address, or --interface {interface}=ADDRESS",
            names.join(", ")
        ))
    })
}

/// The names of the system's interfaces that are up and have an address which other hosts can use.
pub(crate) fn outward() -> Result<Vec<String>, Failure> {
    let all = system()?.into_iter();
    let outward = all.filter(|it| it.is_oper_up() && !it.is_loopback() && usable(&it.ip()));
    let mut names: Vec<String> = outward.map(|it| it.name).collect();
    names.sort_unstable();
    names.dedup();
    Ok(names)
}

/// Each address of the system's interfaces.
pub(crate) fn system() -> Result<Vec<if_addrs::Interface>, Failure> {
    if_addrs::get_if_addrs()
        .map_err(|error| Failure::Local(format!("cannot list the system's interfaces: {error}")))
}

fn all<'a>(source: &str, entries: impl Iterator<Item = &'a str>) -> Result<Vec<Named>, Failure> {
    entries
        .map(|entry| {
            named(entry).map_err(|reason| Failure::Usage(format!("{source}: {entry}: {reason}")))
        })
        .collect()
}

/// Whether other hosts can use the address; link-local ones are useless to them.
fn usable(address: &IpAddr) -> bool {
    match address {
        IpAddr::V4(_) => true,
        IpAddr::V6(address) => !address.is_unicast_link_local(),
    }
}

const NAME: &str = "interfaces";
const VARIABLE: &str = "XMPP_INTERFACES";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_where_they_are_given() {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        home.write(NAME, "# names\n b = 192.0.2.2\nlo=192.0.2.9\n")
            .expect("written");
        let given = [named("a=127.0.0.7").expect("a name")];
        let found = |name: &str| address(&home, &given, name).map(|found| found.to_string());
        assert_eq!(found("a").ok().as_deref(), Some("127.0.0.7"));
        assert_eq!(found("b").ok().as_deref(), Some("192.0.2.2"));
        assert_eq!(
            found("lo").ok().as_deref(),
            Some("192.0.2.9"),
            "the file rules"
        );
        assert_eq!(found("::1").ok().as_deref(), Some("::1"));
        let text = found("c").expect_err("unknown").print(crate::Output::Text);
        assert!(text.contains("available: a, b"), "{text}");
        home.remove(NAME).expect("removed");
        assert_eq!(
            found("lo").ok().as_deref(),
            Some("127.0.0.1"),
            "the system's"
        );
    }

    #[test]
    fn a_line_that_says_no_address_is_named() {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        for bad in ["a", "a=", "a=host"] {
            assert!(named(bad).is_err(), "{bad}");
            home.write(NAME, bad).expect("written");
            let text = address(&home, &[], "lo")
                .expect_err("faulty")
                .print(crate::Output::Text);
            assert!(text.contains("interfaces: "), "{text}");
        }
    }
}

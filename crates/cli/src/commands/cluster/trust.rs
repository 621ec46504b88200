//! `xmpp cluster trust` sets the certificates by which a node authenticates other nodes.

use std::path::Path;

use serde_json::json;
use xmpp_base::security::tls;

use crate::configuring::{MEND, located, success, text};
use crate::home::Home;
use crate::home::node_file::NodeFile;
use crate::{Answer, Failure, Output};

/// Runs `xmpp cluster trust`.
pub(super) fn trust(home: &Home, bundle: &Path, output: Output) -> Result<Answer, Failure> {
    let bundle = located(home, bundle)?;
    let path = home.dir().join(&bundle);
    let count = tls::check_bundle(&path).map_err(|faults| {
        let faults = faults.iter().map(|fault| fault.reason.as_str());
        Failure::refused(faults.collect::<Vec<_>>().join("\n"), MEND)
    })?;
    home.adopt(&path)?;
    let mut file = NodeFile::open_or_new(home)?;
    file.unset("peer", "ca");
    file.set("peer", "trust", text(&bundle)?);
    // Pinned certificates carry no roles, and the admin port needs roles.
    file.set("admin", "listen", "off");
    file.save()?;
    let value = json!({ "bundle": bundle, "certificates": count });
    Answer::of(output, &value, || {
        let text = format!(
            "other nodes are authenticated with the {count} certificate(s) in {}",
            bundle.display()
        );
        success(home, &text)
    })
}

//! Prints the CRD of a kind, as `charts/xmpp-operator` and `deploy/operator.yaml` have it.

use std::io::Write as _;

fn main() -> anyhow::Result<()> {
    let yaml = match std::env::args().nth(1).as_deref() {
        None | Some("XmppCluster") => xmpp_operator::crd_yaml()?,
        Some("XmppBridge") => xmpp_operator::bridge_crd_yaml()?,
        Some(other) => anyhow::bail!("{other} is not a kind: name XmppCluster or XmppBridge"),
    };
    std::io::stdout().write_all(yaml.as_bytes())?;
    Ok(())
}

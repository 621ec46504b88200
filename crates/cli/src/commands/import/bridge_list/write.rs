//! Writes the imported deployment as an `XmppCluster` with a Secret for each bridge, or as a script
//! of `xmpp` commands.
//!
//! Both forms contain secrets. The script passes them by here-documents, since every user of the
//! machine can read command lines.

use std::fmt::Write as _;

use zeroize::Zeroizing;

use super::{Bridge, Deployment};

/// A manifest for `kubectl apply`: a Secret for each bridge with a known secret, and the cluster.
pub fn manifest(deployment: &Deployment, cluster: &str) -> Zeroizing<String> {
    let mut text = Zeroizing::new(String::new());
    for (bridge, secret) in with_secrets(deployment) {
        let secret = quoted(secret);
        let name = secret_name(cluster, bridge);
        // Writing to a string cannot fail, here and below.
        let _ = write!(
            text,
            "apiVersion: v1\nkind: Secret\nmetadata:\n  name: \"{name}\"\ntype: Opaque\nstringData:\n  secret: {}\n---\n",
            *secret
        );
    }
    let _ = write!(
        text,
        "apiVersion: xmppcluster.dev/v1alpha1\nkind: XmppCluster\nmetadata:\n  name: \"{cluster}\"\nspec:\n  domain: \"{}\"\n  replicas: {}\n",
        deployment.domain,
        replicas(deployment.peers.len())
    );
    if let Some(certificate) = &deployment.files.certificate {
        let key = deployment.files.key.as_deref().unwrap_or("its key");
        let _ = write!(
            text,
            "  # The previous servers used {} with the key {}. To keep that certificate, run:\n  #   kubectl create secret tls {cluster}-tls --cert=FILE --key=FILE\n  # and add:\n  #   tls: {{secretRef: {{name: {cluster}-tls}}}}\n",
            comment(certificate),
            comment(key)
        );
    }
    text.push_str("  bridges:\n");
    for bridge in &deployment.bridges {
        let _ = writeln!(text, "    - name: \"{}\"", bridge.name);
        if bridge.secret.is_some() {
            let name = secret_name(cluster, bridge);
            let _ = write!(text, "      secretRef:\n        name: \"{name}\"\n");
        }
    }
    text
}

/// A script that passes its arguments, such as `--node`, to each `xmpp` command.
pub fn commands(deployment: &Deployment) -> Zeroizing<String> {
    let mut text = Zeroizing::new(String::from("#!/bin/sh\n"));
    let _ = write!(
        text,
        "# Adds the bridges of {}. Run this script on one node of the new cluster, then delete it, because it contains secrets.\n# Arguments such as --node DIR are passed to `xmpp`.\nset -eu\n",
        deployment.domain
    );
    if let Some(certificate) = &deployment.files.certificate {
        let key = deployment.files.key.as_deref().unwrap_or("its key");
        let _ = writeln!(
            text,
            "# The previous servers used {} with the key {}. To keep them, set `component.certificate` and `component.key`.",
            comment(certificate),
            comment(key)
        );
    }
    for bridge in &deployment.bridges {
        let name = &bridge.name;
        let mut give = |command: &str, secret: &str| {
            writeln!(
                text,
                "xmpp \"$@\" callbridge {command} {name} --secret-file - <<'{END}' >/dev/null\n{secret}\n{END}"
            )
        };
        let _ = match (&bridge.old_secret, &bridge.secret) {
            (Some(old), Some(secret)) => give("add", old).and_then(|()| give("rotate", secret)),
            (None, Some(secret)) => give("add", secret),
            (_, None) => writeln!(
                text,
                "xmpp \"$@\" callbridge add {name}   # prints its new secret"
            ),
        };
    }
    text
}

/// Size of the new cluster: that of the former one, rounded to a valid size.
const fn replicas(peers: usize) -> usize {
    match peers {
        1 => 1,
        0 | 2 | 3 => 3,
        4 | 5 => 5,
        _ => 7,
    }
}

fn with_secrets(deployment: &Deployment) -> impl Iterator<Item = (&Bridge, &str)> {
    let bridges = deployment.bridges.iter();
    bridges.filter_map(|bridge| Some((bridge, bridge.secret.as_ref()?.as_str())))
}

/// The operator uses the name `<cluster>-bridge-<name>` itself.
fn secret_name(cluster: &str, bridge: &Bridge) -> String {
    format!("{cluster}-imported-{}", bridge.name)
}

/// A string in double quotes (YAML 1.2, 7.3.1), in ASCII.
fn quoted(text: &str) -> Zeroizing<String> {
    let mut quoted = Zeroizing::new(String::from("\""));
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            ' '..='~' => quoted.push(c),
            _ => {
                let _ = write!(quoted, "\\U{:08x}", u32::from(c));
            }
        }
    }
    quoted.push('"');
    quoted
}

/// A name for a comment, without line ends.
fn comment(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(100).collect()
}

/// Ends a here-document. No secret equals this line, since it begins with a blank and secrets do
/// not.
const END: &str = " end of secret";

//! The table of XEPs and the DOAP file (XEP-0453) are generated from the list of modules.
//! `XMPP_WRITE_DOCUMENTS=1` writes them.

use anyhow::{Result, ensure};
use xmpp_core::{modules, stream};

use super::{read, root};

const RFCS: [(u16, &str); 4] = [
    (6120, "XMPP Core"),
    (6121, "Instant Messaging and Presence"),
    (7395, "XMPP over WebSocket"),
    (7622, "Address Format"),
];

#[test]
fn the_generated_lists_of_xeps_are_up_to_date() -> Result<()> {
    let of_streams = stream::XEPS
        .iter()
        .map(|(number, name)| (*number, *name, "streams".to_owned()));
    let of_modules = modules::descriptions().flat_map(|module| {
        let row = move |(number, name): &(u16, &'static str)| {
            (*number, *name, format!("`{}`", module.name))
        };
        module.xeps.iter().map(row)
    });
    let mut xeps: Vec<_> = of_streams.chain(of_modules).collect();
    xeps.sort();
    let (mut rows, mut implements) = (Vec::new(), Vec::new());
    for (number, name) in RFCS {
        let url = format!("https://www.rfc-editor.org/info/rfc{number}");
        rows.push(format!("| [RFC {number}]({url}) | {name} | |\n"));
        implements.push(format!("    <implements rdf:resource='{url}'/>\n"));
    }
    for (number, name, module) in xeps {
        let url = format!("https://xmpp.org/extensions/xep-{number:04}.html");
        rows.push(format!(
            "| [XEP-{number:04}]({url}) | {name} | {module} |\n"
        ));
        implements.push(format!("    <implements><xmpp:SupportedXep><xmpp:xep rdf:resource='{url}'/></xmpp:SupportedXep></implements>\n"));
    }
    for (file, text) in [
        ("docs/reference/xeps.md", PAGE.to_owned() + &rows.concat()),
        (
            "docs/xmpp-cluster.doap",
            DOAP.replace("IMPLEMENTS\n", &implements.concat()),
        ),
    ] {
        if std::env::var_os("XMPP_WRITE_DOCUMENTS").is_some() {
            std::fs::write(root().join(file), &text)?;
        }
        ensure!(
            read(file)? == text,
            "{file} is out of date: `make fix` writes it"
        );
    }
    Ok(())
}

const PAGE: &str = "# Supported XEPs

<!-- Generated from the list of modules by `make fix`. -->

The server implements these standards. [xmpp-cluster.doap](../xmpp-cluster.doap) has the same list in machine-readable form (XEP-0453).
For differences from the standards, see [Client behaviour](clients.md#deliberate-differences-from-the-standards) and
[Room behaviour](rooms.md#unsupported-features). Extensions that need no server support, such as receipts, chat states and Jingle, pass
through unchanged.

| Standard | Name | Module |
|---|---|---|
";

const DOAP: &str = "<?xml version='1.0' encoding='UTF-8'?>
<rdf:RDF xmlns:rdf='http://www.w3.org/1999/02/22-rdf-syntax-ns#' xmlns='http://usefulinc.com/ns/doap#' xmlns:xmpp='https://linkmauve.fr/ns/xmpp-doap#'>
  <Project>
    <name>xmpp-cluster</name>
    <shortdesc xml:lang='en'>A replicated XMPP server with a Kubernetes operator</shortdesc>
    <programming-language>Rust</programming-language>
    <os>Linux</os>
    <category rdf:resource='https://linkmauve.fr/ns/xmpp-doap#category-server'/>
IMPLEMENTS
  </Project>
</rdf:RDF>
";

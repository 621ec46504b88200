//! All that a node of release 0.2.0 has stored is there for its users: from its directory, and from
//! its backup.
//!
//! What has `1` in its name is in the snapshot of the directory, and what has `2` only in its log.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use callbridge::{Bridge, Config, Secret, Security, Servers};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::timeout;
use xmpp_tests::client::{Client, Clients};

use super::node::{TIMEOUT, is_kept, soon};
use super::site::{Node, Site};
use super::{released, this_build};

const FURTHER: &str = r#"
[clients]
listen = "off"
direct_listen = "ADDRESS:5221"
"#;

/// For each step a user, what the user sends, and texts that the answers must have, in this order.
const STEPS: [(&str, &str, &[&str]); 9] = [
    (
        "ida",
        "<iq type='get' id='r'><query xmlns='jabber:iq:roster'/></iq>",
        &[
            "jon@example.test",
            "both",
            "Büro 1",
            "lea@example.test",
            "Lea 2",
        ],
    ),
    (
        "ida",
        "<iq type='get' id='b'><blocklist xmlns='urn:xmpp:blocking'/></iq>",
        &["spam1.example", "spam2.example"],
    ),
    (
        "ida",
        "<iq type='get' id='p'><query xmlns='jabber:iq:private'><memo xmlns='urn:example:memo'/></query></iq>",
        &["memo 1"],
    ),
    ("lea", "<presence/>", &["to lea 1 ✉", "to lea 2 ✉"]),
    (
        "ida",
        "<presence to='stage@conference.example.test/ida'><x xmlns='http://jabber.org/protocol/muc'><password>curtain</password></x></presence>",
        &["owner", "on stage 1 ✉", "on stage 2 ✉", "subject 1"],
    ),
    (
        "ida",
        "<iq type='get' id='a' to='stage@conference.example.test'><query xmlns='http://jabber.org/protocol/muc#admin'><item affiliation='member'/></query></iq>",
        &["kim@example.test", "lea@example.test"],
    ),
    (
        "lea",
        "<presence to='stage@conference.example.test/lea'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
        &["not-authorized"],
    ),
    (
        "jon",
        "<presence to='foyer@conference.example.test/jon'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
        &["in the foyer 2 ✉", "subject 2"],
    ),
    (
        "lea",
        "<presence to='foyer@conference.example.test/lea'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
        &["forbidden"],
    ),
];

/// What the released programs answered.
#[derive(Deserialize)]
struct Expected {
    /// What `xmpp --output json` printed for each command.
    answers: BTreeMap<String, Value>,
    /// The id of a session of `kim`, who is in the room `stage`.
    session: String,
}

#[tokio::test]
async fn a_released_directory_with_rooms_opens_whole() -> Result<()> {
    let (site, expected) = prepare()?;
    site.shell("tar -xzf node.tar.gz -C xmpp1")?;
    let node = site.start(1, &this_build()?)?;
    let clients = check(&site, &node, &expected, 4).await?;
    let resumed = async {
        let mut kim = clients.connect(node.port(5221)?).await?;
        kim.log_in("kim").await?;
        kim.resume(&expected.session, 0).await?;
        let said = "<message type='groupchat' to='stage@conference.example.test'><body>still here</body></message>";
        answers(
            &mut kim,
            said,
            &[
                "to kim 1 ✉",
                "on stage 2 ✉",
                "stage@conference.example.test/kim",
                "still here",
            ],
        )
        .await
    };
    timeout(TIMEOUT, resumed).await?
}

#[tokio::test]
async fn a_released_backup_with_rooms_is_restored_whole() -> Result<()> {
    let (site, expected) = prepare()?;
    let node = site.start(1, &this_build()?)?;
    soon(|| node.ask("status"))?;
    node.ask("restore ../xmpp.backup --passphrase-file ../passphrase")?;
    // Waiting stanzas keep their ids, which needs level 5.
    check(&site, &node, &expected, 5).await.map(drop)
}

fn prepare() -> Result<(Site, Expected)> {
    let site = Site::new(|_| FURTHER)?;
    let files = released("bd8e0ee");
    for name in ["node.tar.gz", "xmpp.backup", "passphrase"] {
        fs::copy(files.join(name), site.path(name))?;
    }
    let expected = serde_json::from_slice(&fs::read(files.join("expected.json"))?)?;
    Ok((site, expected))
}

/// Asks as an administrator, as each user, and as a bridge.
async fn check(site: &Site, node: &Node, expected: &Expected, level: u64) -> Result<Arc<Clients>> {
    site.alike(&[node], level)?;
    for (command, released) in &expected.answers {
        is_kept(released, &node.ask(command)?).with_context(|| format!("`xmpp {command}`"))?;
    }
    let clients = Arc::new(Clients::new(&site.path("ca.crt"), "correct horse")?);
    for (user, request, wanted) in STEPS {
        let step = async {
            let mut client = clients.connect(node.port(5221)?).await?;
            client.log_in(user).await?;
            client.bind(&clients.next_number().to_string()).await?;
            answers(&mut client, request, wanted).await
        };
        timeout(TIMEOUT, step).await?.context(request)?;
    }
    // The bridge has two secrets, and uses the older one.
    let ca = site.path("ca.crt");
    let secret = Secret::text("secret-1");
    let mut config = Config::new("gate", "example.test", secret, Security::Tls { ca });
    config.servers = Servers::List(vec![node.port(5223)?.into()]);
    let (_bridge, mut receiver) = Bridge::start(config)?;
    for wanted in ["to the gate 1 ✉", "to the gate 2 ✉"] {
        // The queue also has an answer to a ping, which the bridge had not confirmed.
        let body = loop {
            let incoming = timeout(TIMEOUT, receiver.recv())
                .await?
                .context("stopped")?;
            if let Some(body) = incoming.element().text_at(&["body"]) {
                break body.into_owned();
            }
        };
        ensure!(body == wanted, "{body}");
    }
    Ok(clients)
}

/// Sends a request, and checks that the stanzas up to the answer to a later ping have these texts,
/// in this order.
async fn answers(client: &mut Client, request: &str, wanted: &[&str]) -> Result<()> {
    let mut text = String::new();
    client.send(request).await?;
    // Stored messages may follow the answer to the first ping.
    for id in ["ping-1", "ping-2"] {
        let ping = format!(
            "<iq type='get' id='{id}' to='example.test'><ping xmlns='urn:xmpp:ping'/></iq>"
        );
        client.send(&ping).await?;
        while !text.contains(id) {
            text += str::from_utf8(client.stanza().await?.bytes())?;
        }
    }
    let mut rest = text.as_str();
    for wanted in wanted {
        let found = rest.split_once(wanted);
        rest = found.with_context(|| format!("no {wanted} in {text}"))?.1;
    }
    Ok(())
}

//! Entering and opening chat rooms (XEP-0045).

use anyhow::{Result, ensure};
use xmpp_core::ns;

use super::Client;

impl Client {
    /// Enters a room, and waits until everybody knows it.
    pub async fn enter(&mut self, room: &str, nick: &str) -> Result<()> {
        let x = ns::MUC;
        self.send(&format!(
            "<presence to='{room}/{nick}'><x xmlns='{x}'/></presence>"
        ))
        .await?;
        loop {
            let stanza = self.stanza().await?;
            let text = std::str::from_utf8(stanza.bytes())?;
            ensure!(!text.contains("<error"), "{room}/{nick} is refused: {text}");
            if stanza.name() == "presence" && text.contains("code='110'") {
                return Ok(());
            }
        }
    }

    /// Opens a new room to everybody.
    pub async fn configure(&mut self, room: &str) -> Result<()> {
        let (owner, form) = (ns::MUC_OWNER, ns::FORM);
        self.send(&format!(
            "<iq to='{room}' type='set' id='c'><query xmlns='{owner}'><x xmlns='{form}' type='submit'/></query></iq>"
        ))
        .await?;
        loop {
            let stanza = self.stanza().await?;
            if stanza.name() == "iq" {
                let answer = stanza.attribute("type");
                ensure!(answer.as_deref() == Some("result"), "{stanza:?}");
                return Ok(());
            }
        }
    }
}

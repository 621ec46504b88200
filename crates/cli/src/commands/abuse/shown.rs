//! The texts of `xmpp abuse`. What users have written stays within its line, and cannot control the
//! terminal.

use bytesize::ByteSize;
use xmpp_node_api::admin::{MessagePage, TopConsumers, UploadedFile};

use crate::terminal::inline;

pub(super) fn consumers(all: &[TopConsumers]) -> String {
    let line = |resource: &str, used: &str, name: &str| {
        format!("{resource:<16}  {used:>12}  {}\n", inline(name))
    };
    let mut text = line("RESOURCE", "USED", "USER");
    for top in all {
        for consumer in &top.consumers {
            let used = top.unit.shown(consumer.used, |it| ByteSize(it).to_string());
            text += &line(&top.resource, &used, &consumer.name);
        }
    }
    text
}

pub(super) fn messages(page: &MessagePage) -> String {
    let mut text = match page.messages.first() {
        None => "No matching messages\n".to_owned(),
        Some(oldest) if page.more => {
            format!("For older messages, add --before {}\n", inline(&oldest.id))
        }
        Some(_) => String::new(),
    };
    for message in &page.messages {
        let to = message
            .to
            .as_ref()
            .map(|it| format!(" to {it}"))
            .unwrap_or_default();
        let heading = format!(
            "{}  {} UTC  {}{to}",
            message.id,
            message.time.shown(),
            message.from
        );
        text += &format!("{}\n    {}\n", inline(&heading), inline(&message.text));
    }
    text
}

pub(super) fn file(file: &UploadedFile) -> String {
    inline(&format!(
        "{} ({}), uploaded by {}",
        file.name,
        ByteSize(file.bytes),
        file.owner
    ))
}

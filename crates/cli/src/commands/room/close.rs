//! `xmpp room close`: the rooms that have members or groups, but admit everybody.

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Affiliations, Request, RoomSettings};

use crate::terminal::inline;
use crate::{Answer, Failure, Output, access, prompt};

pub(super) async fn close(
    client: &AdminClient,
    yes: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let all = super::list(client).await?.rooms.into_iter();
    let open = all.filter(|it| it.open_with_members);
    let rooms: Vec<String> = open.map(|it| it.jid).collect();
    if !yes && !rooms.is_empty() {
        let warning = format!(
            "Everybody who is no member will lose these rooms: {}",
            inline(&rooms.join(", "))
        );
        prompt::confirmed(&warning, "close", "--yes")?;
    }

    // Members may count on hidden addresses, so that setting stays.
    let settings = RoomSettings {
        members_only: Some(true),
        public: Some(false),
        ..RoomSettings::default()
    };
    for room in &rooms {
        let request = Request::SetRoom {
            name: room.clone(),
            settings: settings.clone(),
            affiliations: Affiliations::new(),
            bookmark: None,
        };
        access::change(client, &request).await?;
    }

    let line = |room: &String| format!("Success: made room {} members-only\n", inline(room));
    Answer::of(output, &rooms, || match rooms.is_empty() {
        true => "No room with members or groups is open by default\n".to_owned(),
        false => rooms.iter().map(line).collect(),
    })
}

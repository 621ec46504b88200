//! Reads rooms and their services. A list of all rooms can exceed the size limit of a response.

use xmpp_node_api::admin::{MAX_PAGE, Rooms, Search, call};
use xmpp_rules::limits::LOWEST_ROOM_LIMIT;

use super::Run;
use crate::reconcile::Result;

impl Run<'_> {
    /// *Reads.* The room services, without their rooms.
    pub(super) async fn room_services(&self) -> Result<Rooms> {
        let mut actual = match self.has_many_rooms() {
            true => self.request(page(1, None)).await?.rooms,
            false => self.request(call::ListRooms {}).await?,
        };
        actual.rooms.clear();
        Ok(actual)
    }

    /// *Reads.* The room services and all rooms.
    pub(super) async fn all_rooms(&self) -> Result<Rooms> {
        if !self.has_many_rooms() {
            return self.request(call::ListRooms {}).await;
        }

        let mut all = self.request(page(MAX_PAGE, None)).await?;
        while all.next.is_some() {
            let next = self.request(page(MAX_PAGE, all.next.take())).await?;
            all.rooms.rooms.extend(next.rooms.rooms);
            all.next = next.next;
        }
        Ok(all.rooms)
    }

    /// Only releases that have `find_rooms` allow more than [`LOWEST_ROOM_LIMIT`].
    pub(super) fn has_many_rooms(&self) -> bool {
        let status = self.leader.web_apps.as_ref();
        status.is_some_and(|it| it.rooms > LOWEST_ROOM_LIMIT as u64)
    }
}

pub(super) fn page(limit: u32, after: Option<String>) -> call::FindRooms {
    call::FindRooms(Search {
        limit: Some(limit),
        after,
        ..Search::default()
    })
}

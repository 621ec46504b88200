//! Builds a request and reads its answer in a way that later fields and variants do not break.

use serde_json::json;
use xmpp_node_api::admin::{Request, Response};

fn main() -> serde_json::Result<()> {
    // Unlike a struct literal, JSON need not name every field.
    let request: Request = serde_json::from_value(json!({ "find_users": { "text": "ann" } }))?;

    // This stands for the node's answer to `POST /v1/find_users`.
    let answer = json!({ "users": [], "total": 7, "a_later_field": true });
    if let Response::UserPage(page) = request.read_response(answer)? {
        println!("{} of {} users match", page.users.len(), page.total);
    }
    Ok(())
}

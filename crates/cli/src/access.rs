//! Shows who can read a room, and the consequences that the node has computed for a change.

use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{Consequences, Request, Response, RoomAccess, call};

use crate::terminal::inline;

/// Makes a change, and reports its consequences on standard error.
pub(crate) async fn change(
    client: &AdminClient,
    request: &Request,
) -> Result<Response, ClientError> {
    let response = client.call(request).await?;
    report(&response.consequences());
    Ok(response)
}

/// Reports consequences on standard error.
pub(crate) fn report(consequences: &Consequences) {
    for sentence in consequences.access_changes() {
        say(format_args!("Note: {}\n", inline(&sentence)));
    }
    for warning in &consequences.warnings {
        say(format_args!("Warning: {}\n", inline(&warning.text)));
        if let Some(fix) = &warning.fix {
            say(format_args!("Fix: {}\n", inline(fix)));
        }
    }
}

/// The consequences of a request as further sentences of a question. It fails as the request would,
/// so that nobody confirms in vain.
pub(crate) async fn preview(
    client: &AdminClient,
    request: &Request,
) -> Result<String, ClientError> {
    let Some(preview) = request.preview() else {
        return Ok(String::new());
    };
    let consequences = client.request(preview).await?;

    let warnings = consequences
        .warnings
        .iter()
        .map(|it| format!("Warning: {}", it.text));
    let all = consequences.access_changes().into_iter().chain(warnings);
    Ok(all.map(|it| format!(". {}", inline(&it))).collect())
}

/// The rooms that a user can read.
pub(crate) async fn rooms_of(
    client: &AdminClient,
    user: &str,
) -> Result<Vec<RoomAccess>, ClientError> {
    let mut query = call::ListAccess {
        user: Some(user.to_owned()),
        room: None,
        after: None,
    };

    let mut all = Vec::new();
    loop {
        let page = client.request(query.clone()).await?;
        all.extend(page.access);
        query.after = page.next;
        if query.after.is_none() {
            return Ok(all);
        }
    }
}

/// The domain of a bare address, which may be just a domain.
pub(crate) fn domain_of(address: &str) -> &str {
    address.rsplit('@').next().unwrap_or(address)
}

/// The first names of a list, and the number of the others.
pub(crate) fn abridged<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let mut names = names.into_iter();
    let first: Vec<&str> = names.by_ref().take(MAX_SHOWN_NAMES).collect();
    let first = inline(&first.join(", "));

    match names.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// The number of names in one line.
const MAX_SHOWN_NAMES: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_ends_with_the_number_of_the_others() {
        assert!(abridged(["a"; MAX_SHOWN_NAMES + 2]).ends_with("a, a and 2 more"));
    }
}

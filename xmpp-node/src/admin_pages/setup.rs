//! The card of the status page that shows what is left to set up. Pure.

use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card, with_commands};
use xmpp_doctor::{Platform, setup};
use xmpp_node_api::status::NodeStatus;

use super::overview::{Figures, last_backup};

/// The list of steps that the installation lacks. It is empty when all is done, and during an
/// outage, which needs the space.
pub(super) fn part(status: &NodeStatus, figures: &Figures, platform: &Platform) -> Html {
    let has_backup = last_backup(status, figures.own_backup).is_some();
    let steps = setup::steps(status, has_backup);

    if steps.iter().all(|it| it.gap.is_none()) || !status.has_quorum() {
        return html! { div id="setup" {} };
    }

    let content = html! {
        ul.findings {
            @for step in steps {
                li {
                    @if let Some(gap) = step.gap {
                        (badge(Mood::Plain, "to do")) strong { (step.title) } ": " (gap.effect) "."
                        p { "Next: " (with_commands(&gap.fix.on(platform))) }
                    } @else {
                        (badge(Mood::Good, "done")) strong { (step.title) }
                    }
                }
            }
        }
    };
    card("setup", "Left to set up", content)
}

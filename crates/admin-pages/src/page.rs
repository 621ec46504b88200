//! The frame of a page: head, landmarks, navigation. Callers add the content.

use std::time::SystemTime;

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use maud::{DOCTYPE, Html, html};
use qrcode::QrCode;
use qrcode::render::svg;
use xmpp_node_api::time::Timestamp;

use crate::sessions::Visitor;
use crate::site::{About, Site};

/// The style sheet of all pages.
pub const STYLE: &str = include_str!("assets/style.css");

impl Site {
    /// A page for a logged-in visitor. `path` is its path, and `live` that of its events.
    pub fn page(
        &self,
        visitor: &Visitor,
        title: &str,
        path: &str,
        live: Option<&str>,
        main: Html,
    ) -> Response {
        let about = self.about();
        let navigation = html! {
            nav aria-label="Pages" {
                ul {
                    @for (to, label) in about.pages {
                        li { a href=(to) aria-current=[(*to == path).then_some("page")] { (label) } }
                    }
                }
            }
            form.leave method="post" action="/logout" {
                (csrf(visitor))
                span.who { (visitor.name()) }
                button.quiet type="submit" { "Log out" }
            }
        };
        frame(about, title, live, navigation, main).into_response()
    }

    /// A page with an error message.
    pub(crate) fn trouble(&self, status: StatusCode, what: &str) -> Response {
        let main = html! {
            h1 { (status.canonical_reason().unwrap_or("Error")) }
            p { (what) }
            p { a href="/status" { "Go to the status page" } }
        };
        (status, frame(self.about(), "Error", None, html! {}, main)).into_response()
    }
}

/// The hidden fields that each form must carry: the session's token, and the ID of this copy of the
/// form.
pub fn csrf(visitor: &Visitor) -> Html {
    html! {
        input type="hidden" name="csrf" value=(visitor.csrf());
        input type="hidden" name="once" value=[crate::sessions::random()];
    }
}

/// A heading of a section with its content, as one card.
pub fn card(id: &str, heading: &str, content: Html) -> Html {
    let label = format!("{id}-heading");
    html! {
        section.card id=(id) aria-labelledby=(label) {
            h2 id=(label) { (heading) }
            (content)
        }
    }
}

/// Labels and values.
pub fn rows<'a>(rows: impl IntoIterator<Item = (&'a str, Html)>) -> Html {
    html! {
        dl.rows {
            @for (label, value) in rows {
                div { dt { (label) } dd { (value) } }
            }
        }
    }
}

/// The top of the status page: the state in one sentence, which screen readers announce when it
/// changes, and the worst faults. `faults` links to all faults.
pub fn verdict(state: Mood, headline: &str, wrong: &[&str], faults: &str) -> Html {
    html! {
        div.verdict.(state.class()) id="verdict" {
            p id="headline" role="status" { (headline) }
            p.more {
                @match wrong {
                    [] => "No problems detected.",
                    [worst, others @ ..] => {
                        "Problem: " (with_commands(worst))
                        @if !others.is_empty() { ", and " (others.len()) " more" }
                        ". " a href=(faults) { "How to fix it" }
                    },
                }
            }
        }
    }
}

/// A time without line breaks.
pub fn when(at: Timestamp) -> Html {
    html! { time datetime=(at) { (at.shown()) } }
}

/// The QR code of a link; empty if the link is too long for one.
pub fn qr_code(link: &str) -> Html {
    let document = QrCode::new(link).map(|it| it.render::<svg::Color<'_>>().build());
    let document = document.unwrap_or_default();
    html! {
        // HTML does not allow the XML declaration before it.
        @if let Some(start) = document.find("<svg") {
            div.qr role="img" aria-label="QR code of the link" { (Html::from_already_escaped(document[start..].to_owned())) }
        }
    }
}

/// Marks up commands between backquotes.
pub fn with_commands(text: &str) -> Html {
    html! {
        @for (at, part) in text.split('`').enumerate() {
            @if at % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}

/// A word with a colour, and with a symbol for colour-blind people.
pub fn badge(state: Mood, word: &str) -> Html {
    html! {
        span.badge.(state.class()) { span.sign aria-hidden="true" { (state.sign()) } (word) } " "
    }
}

/// The state of something on a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mood {
    /// Good.
    Good,
    /// Needs attention.
    Watch,
    /// Faulty.
    Bad,
    /// Neutral.
    Plain,
}

impl Mood {
    const fn class(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Watch => "watch",
            Self::Bad => "bad",
            Self::Plain => "plain",
        }
    }

    const fn sign(self) -> &'static str {
        match self {
            Self::Good => "✓",
            Self::Watch => "!",
            Self::Bad => "✕",
            Self::Plain => "–",
        }
    }
}

/// The whole document.
pub(crate) fn frame(
    about: &About,
    title: &str,
    live: Option<&str>,
    navigation: Html,
    main: Html,
) -> axum::response::Html<String> {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · " (about.name) }
                link rel="icon" type="image/svg+xml" href="/assets/icon.svg";
                link rel="stylesheet" href="/assets/style.css";
                script src="/assets/page.js" defer {}
            }
            body data-live=[live] {
                a.skip href="#main" { "Skip to content" }
                header {
                    p.brand {
                        img src="/assets/icon.svg" alt="" width="28" height="28";
                        span { strong { (about.name) } " " small { (about.product) } }
                    }
                    (navigation)
                    @if live.is_some() {
                        p id="live" role="status" { "As of " (when(Timestamp::from(SystemTime::now()))) " UTC" }
                    }
                }
                main id="main" tabindex="-1" { (main) }
                footer {
                    p { (about.product) " " (about.version) }
                }
            }
        }
    };
    axum::response::Html(document.into_string())
}

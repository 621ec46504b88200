//! Renders the pages of an invitation for one visitor.

use hyper::{Request, Response, StatusCode, header};
use maud::{Html, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use xmpp_admin_pages::page::{qr_code, when};
use xmpp_core::jid::Jid;
use xmpp_core::modules::invitations::{Invitation, Kind};
use xmpp_core::stream::client::registration::Refusal;
use xmpp_node_api::time::Timestamp;

use super::authority;
use super::form::{Form, FormError, TO_CLIENT};
use super::platform::{self, Platform};
use crate::connection::StreamContext;
use crate::ports::page::{self, header_text};
use crate::ports::web_client;

/// What the pages depend on, besides the invitation.
pub(super) struct Pages<'a> {
    context: &'a StreamContext,
    /// The relative link to the root of the port.
    root: String,
    domain: String,
    platform: Option<Platform>,
    /// Whether the web client is available.
    pub(super) has_client: bool,
}

impl<'a> Pages<'a> {
    pub(super) fn new<B>(context: &'a StreamContext, request: &Request<B>) -> Self {
        let host = header_text(request.headers(), header::HOST);
        let domain = web_client::domain_of(&context.applied.router(), host).to_owned();
        let depth = request.uri().path().matches('/').skip(1).count();

        Self {
            context,
            root: "../".repeat(depth),
            domain,
            platform: Platform::of(header_text(request.headers(), header::USER_AGENT)),
            has_client: web_client::is_available(context),
        }
    }

    pub(super) fn in_domain(self, domain: &str) -> Self {
        Self {
            domain: domain.to_owned(),
            ..self
        }
    }

    fn client_link(&self) -> String {
        format!("{}chat/", self.root)
    }

    /// The first page. It has no `form` if the invitation only adds a contact.
    pub(super) fn landing(
        &self,
        status: StatusCode,
        invitation: &Invitation,
        token: &str,
        form: Option<Html>,
    ) -> Response<String> {
        let uri = invitation.uri(token);
        let address = &invitation.address;
        let title = match invitation.kind {
            Kind::Account => format!("Join the chat at {}", self.organization()),
            Kind::Reset => format!("Choose a new password for {address}"),
            Kind::Contact | Kind::ContactOrAccount => format!("Chat with {address}"),
        };

        let expires = when(Timestamp::from_unix_ms(invitation.expires));
        let content = html! {
            p.lead { "This link works " @if *invitation.uses > 1 { "for several people" } @else { "once" } ", until " span id="deadline" { (expires) " UTC" } "." }
            @if invitation.kind == Kind::Reset {
                p.note { "All your devices will be logged out. Your contacts and messages are kept." }
            }
            @match form {
                Some(form) => (form),
                None => p.note { "You need an existing account. This invitation cannot create one." },
            }
            (self.authority_card())
            (self.link_card(invitation, &uri))
        };

        let mut response = self.page(status, &title, content);
        // Conversations reads this header when it scans the URL of the page.
        page::set(
            &mut response,
            header::LINK,
            &format!("<{uri}>; rel=\"alternate\""),
        );
        response
    }

    /// The page after the form, or the way to the web client.
    pub(super) fn done(&self, form: &Form, user: &Jid) -> Response<String> {
        if self.has_client && form.next == TO_CLIENT {
            let user = utf8_percent_encode(user.as_str(), NON_ALPHANUMERIC);
            return page::redirect(&format!("{}#user={user}", self.client_link()));
        }

        let title = match form.is_reset {
            true => "Your password was changed",
            false => "Your account is ready",
        };
        let content = html! {
            p.done role="status" { "Your address is " strong { bdi { (user.as_str()) } } }
            (self.login_cards(html! { code { bdi { (user.as_str()) } } }))
        };
        self.page(StatusCode::OK, title, content)
    }

    /// The page for those who have an account.
    pub(super) fn apps(&self) -> Response<String> {
        let address = html! { "your user name, followed by " code { "@" (self.domain) } };
        self.page(
            StatusCode::OK,
            "Log in to the chat",
            self.login_cards(address),
        )
    }

    pub(super) fn refused(&self, refusal: Refusal) -> Response<String> {
        // People open their invitation again to find the way back.
        let content = html! {
            p.fault role="alert" { (refusal) }
            p { "If you already have an account, " a href={ (self.root) "invite/apps" } { "log in" } "." }
        };
        let title = match refusal {
            Refusal::Unavailable | Refusal::Throttled(_) => "Try again in a moment",
            _ => "This link cannot be used",
        };
        self.page(FormError::from(refusal).status, title, content)
    }

    /// Hands the invitation itself to an app.
    fn link_card(&self, invitation: &Invitation, uri: &str) -> Html {
        // All apps can add a contact by a link, but only some can create an account.
        let opens_here =
            invitation.inviter().is_some() || self.platform.is_none_or(Platform::opens_invitations);

        html! {
            section.card aria-labelledby="app" {
                @if opens_here {
                    h2 id="app" { "Continue in an app" }
                    ol.steps {
                        li { "Install an app." (platform::for_each(self.platform, Platform::apps)) }
                        li { a.button href=(uri) { "Open in the app" } }
                    }
                    p { "If the app is on another device, scan this code with it." }
                } @else {
                    h2 id="app" { "Continue on your phone" }
                    p {
                        "Instead of filling in the form, scan this code with "
                        (Platform::Android.apps()) " on Android, or with " (Platform::Ios.apps())
                        " on an iPhone."
                    }
                }
                (qr_code(uri))
                @if !opens_here {
                    p.sub {
                        "If an app on this computer supports invitations: "
                        a href=(uri) { "Open in the app" }
                    }
                }
            }
        }
    }

    /// Says where to log in, and what to type there.
    fn login_cards(&self, address: Html) -> Html {
        html! {
            (self.authority_card())
            section.card aria-labelledby="app" {
                h2 id="app" { "In an app" }
                ol.steps {
                    li { "Install an app." (platform::for_each(self.platform, Platform::apps)) }
                    li {
                        "In the app, log in with an existing account."
                        dl.rows {
                            div { dt { "XMPP address (JID)" } dd { (address) } }
                            div { dt { "Password" } dd { "the one that you chose" } }
                        }
                    }
                }
            }
            @if self.has_client {
                section.card aria-labelledby="browser" {
                    h2 id="browser" { "Without an app" }
                    p { a.button href=(self.client_link()) { "Chat in the browser" } }
                }
            }
        }
    }

    fn authority_card(&self) -> Html {
        authority::card(self.context, &self.domain, &self.root, self.platform)
    }

    fn organization(&self) -> String {
        page::organization(&self.context.applied.router(), &self.domain)
    }

    fn page(&self, status: StatusCode, title: &str, content: Html) -> Response<String> {
        let head = html! {
            meta name="color-scheme" content="light dark";
            link rel="stylesheet" href={ (self.root) "invite/style.css" };
            // The script blocks rendering, so the form cannot be sent before it has run.
            script src={ (self.root) "invite/form.js" } {}
        };
        let body = html! {
            body.invitation {
                header { strong { (self.organization()) } }
                main.form { h1 { (title) } (content) }
            }
        };
        page::document(status, title, head, body)
    }
}

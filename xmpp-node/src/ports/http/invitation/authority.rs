//! Offers a private CA for installation. Only a CA that is limited to the cluster's names is
//! offered: with any other, its holder could impersonate every site on the visitor's device.

use hyper::{Response, StatusCode};
use maud::{Html, html};
use rustls::pki_types::CertificateDer;
use xmpp_base::security::tls::fingerprint;

use super::platform::{self, Platform};
use crate::connection::StreamContext;
use crate::ports::page;

/// Answers a request for `<domain>.crt`.
pub(super) fn download(context: &StreamContext, file: &str) -> Response<String> {
    let Some(ca) = file
        .strip_suffix(".crt")
        .and_then(|it| offered(context, it))
    else {
        return page::not_found();
    };

    let pem = xmpp_files::pem::of_certificate(&ca);
    page::respond(StatusCode::OK, "application/x-x509-ca-cert", pem)
}

/// The instructions, or nothing if no CA is offered.
pub(super) fn card(
    context: &StreamContext,
    domain: &str,
    root: &str,
    platform: Option<Platform>,
) -> Html {
    let Some(ca) = offered(context, domain) else {
        return html! {};
    };

    html! {
        section.card aria-labelledby="certificate" {
            h2 id="certificate" { "Trust this server" }
            p {
                "Apps and browsers warn about this server until you install its certificate. "
                "The certificate is valid only for the domains of this server."
            }
            ol.steps {
                li { a href={ (root) "invite/ca/" (domain) ".crt" } { "Download the certificate" } }
                li {
                    "Compare the SHA-256 fingerprint in its details with the one that you received "
                    "with your invitation. If they differ, do not install it."
                    pre { code { (fingerprint(&ca)) } }
                }
                li { "Install it." (platform::for_each(platform, installation)) }
            }
        }
    }
}

fn offered(context: &StreamContext, domain: &str) -> Option<CertificateDer<'static>> {
    let router = context.applied.router();
    router
        .is_local(domain)
        .then(|| context.domains.limited_ca(&router, domain))?
}

fn installation(platform: Platform) -> Html {
    match platform {
        Platform::Android => html! {
            "In Settings, search for “CA certificate”, and select the file."
        },
        Platform::Ios => html! {
            "In Settings, install the downloaded profile. Then turn it on under General, About, "
            "Certificate Trust Settings."
        },
        Platform::Windows => html! {
            "Open the file, choose Install Certificate, and select the store “Trusted Root "
            "Certification Authorities”."
        },
        Platform::MacOs => html! {
            "Open the file in Keychain Access, and set it to Always Trust."
        },
        Platform::Linux => html! {
            "On Debian and Ubuntu, copy the file to " code { "/usr/local/share/ca-certificates" }
            " and run " code { "sudo update-ca-certificates" } ". Elsewhere, run "
            code { "sudo trust anchor FILE" } ". Also import it in the settings of your browser."
        },
    }
}

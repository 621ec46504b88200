//! The `pki` command: see [`xmpp_cli::pki`].

use std::process::ExitCode;

fn main() -> ExitCode {
    xmpp_base::security::tls::install_provider();
    xmpp_cli::pki::main()
}

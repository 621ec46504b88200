//! The `xmpp` command: see [`xmpp_cli`].

use std::process::ExitCode;

fn main() -> ExitCode {
    xmpp_base::security::tls::install_provider();
    xmpp_cli::main()
}

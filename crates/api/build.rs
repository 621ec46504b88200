//! Finds the commit that the programs are built from, for `src/version.rs`.
//!
//! The variable `XMPP_COMMIT` names it, for builds without a repository. Otherwise git is asked,
//! but only for release and dist builds: a development build would compile almost everything again
//! after each commit.

use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=XMPP_COMMIT");
    // The profile dist inherits from release, and cargo calls both `release` here.
    let release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let given = std::env::var("XMPP_COMMIT").ok();
    let commit = given.filter(|commit| !commit.is_empty());
    let commit = commit.or_else(|| release.then(head).flatten());
    let commit = commit.as_deref().unwrap_or("dev");
    println!("cargo::rustc-env=XMPP_BUILT_FROM={commit}");
}

/// The commit of the repository, if there is one.
fn head() -> Option<String> {
    // This file grows with each commit and each checkout.
    let log = git(&["rev-parse", "--git-path", "logs/HEAD"])?;
    println!("cargo::rerun-if-changed={log}");
    git(&["rev-parse", "--short=7", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    (output.status.success()).then(|| text.trim().to_owned())
}

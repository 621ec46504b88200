//! A cluster whose members run the previous release and this build: they apply alike, the level
//! rises only when all are upgraded, and then no released node can join.

use anyhow::{Result, ensure};
use xmpp_core::router::Level;
use xmpp_node_api::version::Release;
use xmpp_operator::model::release::max_level;

use super::node::soon;
use super::site::Site;
use super::{PREVIOUS, PREVIOUS_LEVEL, programs_of, this_build};

/// Otherwise the operator would refuse this release for the clusters that it has made.
#[test]
fn the_operator_knows_the_highest_level_of_this_release() {
    let known = Release::of_version(env!("CARGO_PKG_VERSION")).and_then(max_level);
    assert_eq!(known, Some(Level::NEWEST.0.into()));
}

#[test]
#[ignore = "needs the programs of the previous release: make test-all"]
fn members_of_two_releases_decide_alike_until_all_are_upgraded() -> Result<()> {
    let (old, new) = (programs_of(PREVIOUS)?, &this_build()?);
    let site = Site::new(|programs| match programs.ends_with(PREVIOUS) {
        true => "",
        false => "[timing]\nraise_level_after = \"1s\"\n",
    })?;

    // A released node is the first member, so the cluster has its level. It takes in a node of this
    // build.
    let mut first = site.start(1, &old)?;
    soon(|| first.ask("cluster initialize --id mixed"))?;
    let mut second = site.start(2, new)?;
    second.join(&first)?;
    let mut third = site.start(3, &old)?;
    third.join(&first)?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;
    site.traffic(&first, &second, "cb1")?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;

    // A node of this build leads, and would raise the level by itself.
    soon(|| {
        first.ask("cluster transfer-leader --to xmpp2")?;
        ensure!(second.ask("status")?["role"] == "leader");
        Ok(())
    })?;
    site.traffic(&second, &third, "cb2")?;
    let old_ones = ["xmpp1 runs 0.8.0", "xmpp3 runs 0.8.0"];
    second.refuses("cluster level raise --yes", &old_ones)?;

    // One member is upgraded, and goes back.
    third.stop()?;
    third = site.start(3, new)?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;
    third.stop()?;
    third = site.start(3, &old)?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;
    site.traffic(&third, &first, "cb3")?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;

    // The level rises once the last released member is upgraded.
    third.stop()?;
    third = site.start(3, new)?;
    site.alike(&[&first, &second, &third], PREVIOUS_LEVEL)?;
    first.stop()?;
    first = site.start(1, new)?;
    let newest = Level::NEWEST.0.into();
    site.alike(&[&first, &second, &third], newest)?;
    site.traffic(&first, &third, "cb4")?;

    // A released node cannot join any more, and learns why.
    let fourth = site.start(4, &old)?;
    let join = format!("cluster join {}", first.peer());
    let level = format!("cluster has level {newest}");
    let reasons = ["xmpp4 runs 0.8.0", &level];
    fourth.refuses(&join, &reasons)?;
    second.stop()?;
    second = site.start(2, new)?;
    site.alike(&[&first, &second, &third], newest)
}

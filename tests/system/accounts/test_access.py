"""Compares a real node with the model of docs/concepts/access.md. `access/__init__.py` explains how.

| Variable | Effect |
|---|---|
| `XMPP_SEEDS=0..100` | plays these seeds |
| `XMPP_ACCESS_STEPS='connect ann d1; disable ann'` | plays these steps instead, as a failure prints them |
"""

import os

import pytest

from access.play import play, shorten
from access.sequences import APPLICATION, DEFAULTS, FEATURES, generate
from access.world import World
from harness import Harness
from seeds import seeded

LENGTH = 30
#: Together, they take every kind of step, and use every kind of directory.
USUAL_SEEDS = [4, 74, 160, 354]
#: Steps after which release 0.4.0 gave wrong access.
FAULTS = {
    "reused name": "set_service board owners bob; remove bob; add bob another",
    "excluded user": "connect ann d1; set_service board senders bob",
    "former holder": "connect ann d1; use_directory oidc; log_in ann",
    "older export": "import_change password/ann newer unconfirmed; import_again 1 unconfirmed",
    "next tenant": "set_list readers cyd; replace_tenant; add cyd another",
    "inherited ban": (
        "remove bob; add bob another; toggle hall members_only app; "
        "import_change hall/bob outcast confirmed; import_change hall/bob member confirmed"
    ),
    "locked entry": "set_entry bob closed; use_directory ldap; import_change password/bob newer unconfirmed",
}


@pytest.mark.ceiling(300)
@seeded([None] if "XMPP_ACCESS_STEPS" in os.environ else USUAL_SEEDS)
def test_a_random_sequence_gives_the_access_of_the_model(harness: Harness, seed: int | None) -> None:
    steps = os.environ["XMPP_ACCESS_STEPS"].split("; ") if seed is None else generate(seed, LENGTH)

    if failure := play(harness.binaries, steps):
        print(f"before shortening: {failure}")
        pytest.fail(f"seed {seed}: {shorten(harness.binaries, failure, seconds=90)}", pytrace=False)


def test_a_group_opens_its_room_only_to_its_present_members(harness: Harness) -> None:
    steps = (
        "affiliate board ann none command; give_board team add; set_group team ann add hand; set_group team bob add hand; "
        "rename ann cyd; connect cyd d1; back_up; set_group team cyd remove hand; restore; set_group team bob remove hand; "
        "remove cyd; add cyd another"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_each_source_changes_only_its_own_memberships(harness: Harness) -> None:
    steps = (
        "affiliate board ann none command; give_board team add; invite_to_group team l1; redeem l1 cyd long-enough; "
        "import_change team/ann yes unconfirmed; set_group team ann add manifest; import_change team/ann no unconfirmed; "
        "set_directory_group ann add; use_directory ldap; set_group team ann remove manifest; give_board team_2 add; "
        "rename_group team crew; recreate_directory_group second; set_directory_group ann add; set_everyone crew yes; remove_group crew"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_a_closed_domain_follows_names_and_restores_and_can_be_reverted(harness: Harness) -> None:
    steps = (
        "connect ann d1; set_reach contacts nobody; befriend ann bob f1; set_reach contacts bob; rename bob cyd; back_up; remove cyd; "
        "add cyd another; give_board team add; set_group team ann add hand; set_group team cyd add hand; put_application cyd send t1; "
        "set_reach all nobody; restore"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_a_pubsub_node_follows_memberships_names_and_restores(harness: Harness) -> None:
    steps = (
        "switch_feed on; affiliate_feed ann publisher app; subscribe ann; publish ann i1; rename ann cyd; connect cyd d1; back_up; "
        "affiliate_feed cyd none command; set_feed_access open; restore; connect cyd d2; set_reach domain nobody; set_reach all nobody; "
        "switch_feed off; remove cyd; add cyd another; switch_feed on"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_read_only_rooms_links_and_keys_follow_their_reasons(harness: Harness) -> None:
    steps = (
        "connect ann d1; toggle board read_only command; affiliate board bob admin app; set_reach contacts nobody; "
        "put_application ann users t1; link_by_application bob l1; offer_reset ann l2; rotate_token t2; retire_token; retire_with_links; "
        "link_by_application cyd l3; remove_application; toggle board read_only command; affiliate board bob none command"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_what_is_made_with_default_settings_is_only_for_the_named_people(harness: Harness) -> None:
    steps = (
        "make_circle c1 command ann; make_circle c2 later bob; make_circle c3 application ann; make_circle c4 user bob; switch_feed on; "
        "make_circle c5 node ann; set_group team bob add hand; make_circle_of_group c6 team; rename ann cyd; add ann another; "
        "connect bob d1; repeat_password bob; set_password bob newer; set_group team bob remove hand"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_an_imported_ban_applies_once_the_ownership_of_all_rooms_ends(harness: Harness) -> None:
    steps = "set_service hall owners ann; import_change hall/ann outcast unconfirmed; set_service hall owners unset"

    assert play(harness.binaries, steps.split("; ")) is None


def test_a_new_reader_needs_a_confirmation_once_the_readers_were_changed_here(harness: Harness) -> None:
    steps = (
        "remove ann; add ann another; import_change team/bob yes unconfirmed; import_change reader/bob yes unconfirmed; "
        "import_again 0 confirmed"
    )

    assert play(harness.binaries, steps.split("; ")) is None


def test_the_usual_seeds_take_every_kind_of_step() -> None:
    taken = {step.split()[0] for seed in USUAL_SEEDS for step in generate(seed, LENGTH)}

    assert {step.split()[0] for steps in (*FEATURES.values(), APPLICATION, DEFAULTS) for step in steps} <= taken


@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_of_release_0_4_does_not_return(harness: Harness, fault: str) -> None:
    assert play(harness.binaries, FAULTS[fault].split("; "), only_at_end=True) is None


def test_the_model_finds_a_fault_and_shortening_keeps_only_its_cause(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    take = World.take
    monkeypatch.setattr(World, "take", lambda world, step: None if step == "disable cyd" else take(world, step))
    cause = ["add cyd another", "disable cyd"]

    failure = play(harness.binaries, ["disable ann", cause[0], "enable ann", cause[1]])
    assert "unexpected: cyd logs in with another" in failure.differences
    assert shorten(harness.binaries, failure, seconds=200).steps == cause


def test_only_administrators_erase_history_and_an_export_has_one_holder_of_a_name(harness: Harness) -> None:
    steps = (
        "connect ann d1; put_application ann users t1; administer_by_application ann; put_application ann rooms t1; "
        "administer_by_application ann; put_application ann history t1; administer_by_application ann; set_retention board 1; "
        "expire_offline 30; clear_room board; rename ann cyd; add ann another; connect ann d2; export_person cyd; "
        "remove_with_messages cyd; export_person ann"
    )

    assert play(harness.binaries, steps.split("; ")) is None

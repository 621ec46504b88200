"""vCards and avatars, of users and in rooms."""

import base64
import hashlib

from .client import Client, Site, case, expect, outcome, refused
from .pep import items, publication
from .rooms import enter, meeting

DATA, METADATA = "urn:xmpp:avatar:data", "urn:xmpp:avatar:metadata"
PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg=="
HASH = hashlib.sha1(base64.b64decode(PIXEL)).hexdigest()
ASK = "<vCard xmlns='vcard-temp'/>"
CARD = f"<vCard xmlns='vcard-temp'><FN>Ann</FN><PHOTO><TYPE>image/png</TYPE><BINVAL>{PIXEL}</BINVAL></PHOTO></vCard>"
UPDATE = "{vcard-temp:x:update}x/{*}photo"


def photo(client: Client, of: str) -> str:
    return "".join(client.ask("get", ASK, of).findtext(".//{*}BINVAL", "").split())


def publish_avatar(client: Client, access_model: str) -> None:
    client.set(publication(HASH, DATA, f"<data xmlns='{DATA}'>{PIXEL}</data>", access_model=access_model))
    info = f"<info id='{HASH}' type='image/png' bytes='{len(base64.b64decode(PIXEL))}'/>"
    client.set(publication(HASH, METADATA, f"<metadata xmlns='{METADATA}'>{info}</metadata>", access_model=access_model))


@case("XEP-0054, 3.1", "MUST")
def a_new_user_has_an_empty_vCard_or_none(site: Site) -> None:
    answer = site.people(1)[0].ask("get", ASK)
    expect(outcome(answer) == "item-not-found" or answer.find("{vcard-temp}vCard") is not None, outcome(answer))


@case("XEP-0054, 3.2", "MUST")
def any_user_can_read_a_vCard_but_cannot_change_it(site: Site) -> None:
    ann, bob = site.people(2)
    ann.set(CARD)
    answer = bob.ask("set", ASK, ann.bare)
    expect((bob.get(ASK, ann.bare).findtext(".//{*}FN"), photo(bob, ann.bare)) == ("Ann", PIXEL), "another vCard")
    expect(answer.get("type") == "error", "no error, and no change")


@case("XEP-0054, 3.2", "care")
def a_vCard_keeps_all_its_fields(site: Site) -> None:
    (ann,) = site.people(1)
    fields = {"FN": "Ann", "BDAY": "2001-02-03", "DESC": "Hello", "MAILER": "mutt", "TZ": "+01:00", "ROLE": "Cook"}
    ann.set(f"<vCard xmlns='vcard-temp'>{''.join(f'<{name}>{text}</{name}>' for name, text in fields.items())}</vCard>")
    card = ann.get(ASK)
    expect(not (lost := [name for name, text in fields.items() if card.findtext(f".//{{*}}{name}") != text]), f"not {', '.join(lost)}")


@case("XEP-0054, 3.3", "MUST")
def a_missing_vCard_and_a_missing_user_are_both_unavailable(site: Site) -> None:
    ann, bob = site.people(2)
    found = [outcome(ann.ask("get", ASK, it)) for it in (bob.bare, f"nobody@{site.domain}")]
    expect(found == ["service-unavailable"] * 2, "both give a result" if found == ["result"] * 2 else " and ".join(found))


@case("XEP-0398, 3.2", "MUST")
def the_photo_of_a_vCard_becomes_the_avatar(site: Site) -> None:
    ann, bob = site.contacts()
    expect("urn:xmpp:pep-vcard-conversion:0" in ann.features(ann.bare), "not offered")
    ann.set(CARD)
    expect([list(items(bob, ann.bare, node)) for node in (DATA, METADATA)] == [[HASH]] * 2, "other items")


@case("XEP-0398, 3.1", "MUST")
def an_open_avatar_becomes_the_photo_of_the_vCard(site: Site) -> None:
    ann, bob = site.people(2)
    publish_avatar(ann, "open")
    expect(photo(bob, ann.bare) == PIXEL, "no")


@case("XEP-0398, 7", "SHOULD")
def a_restricted_avatar_is_not_exposed_through_the_vCard(site: Site) -> None:
    ann, bob = site.people(2)
    publish_avatar(ann, "presence")
    expect(not photo(bob, ann.bare), "it is")


@case("XEP-0398, 4", "MUST")
def presences_to_contacts_and_rooms_get_the_hash_of_the_avatar(site: Site) -> None:
    ann, bob = site.contacts()
    publish_avatar(ann, "open")
    ann.send("<presence><status>new</status></presence>")
    expect(bob.take("{*}status[.='new']").findtext(UPDATE) == HASH, "not to contacts")
    expect(enter(ann, meeting(site)[0], "cat").findtext(UPDATE) == HASH, "not to rooms")


@case("XEP-0398, 4", "MUST")
def the_hash_is_added_to_an_empty_update_but_not_to_an_empty_photo_element(site: Site) -> None:
    ann, bob = site.contacts()
    publish_avatar(ann, "open")
    for name, given, wanted in ("update", "", HASH), ("photo", "<photo/>", ""):
        ann.send(f"<presence><status>{name}</status><x xmlns='vcard-temp:x:update'>{given}</x></presence>")
        expect(bob.take(f"{{*}}status[.='{name}']").findtext(UPDATE) == wanted, f"not the empty {name}")


@case("XEP-0054, 3.3", "care")
def an_occupant_can_fetch_the_vCard_of_another_occupant_by_nickname(site: Site) -> None:
    room, ann, bob = meeting(site)
    ann.set(CARD)
    expect(photo(bob, f"{room}/ann") == PIXEL, "no")


@case("XEP-0486, 3", "MAY")
def only_the_owner_can_set_a_room_avatar(site: Site) -> None:
    room, ann, bob = meeting(site)
    refused(bob.ask("set", CARD, room))
    ann.set(CARD, room)
    expect(photo(bob, room) == PIXEL, "another photo")

"""The archives of users."""

from dataclasses import dataclass

from .client import Client, Element, Site, case, expect, form, outcome, refused

MAM = "urn:xmpp:mam:2"
OMEMO = "<encrypted xmlns='eu.siacs.conversations.axolotl'><header sid='1'><key rid='2'>AA==</key><iv>AA==</iv></header>{}</encrypted>"
STORE = "<store xmlns='urn:xmpp:hints'/>"


@dataclass
class Page:
    results: list[Element]
    fin: Element

    @property
    def ids(self) -> list[str]:
        return [it.get("id") for it in self.results]

    @property
    def messages(self) -> list[Element]:
        return [it.find("{*}forwarded/{*}message") for it in self.results]

    @property
    def text(self) -> str:
        """The bodies, one after the other."""
        return "".join(it.findtext("{*}body", "") for it in self.messages)

    @property
    def is_complete(self) -> bool:
        return self.fin.get("complete") == "true"


def query(fields: dict | None = None, paging: str = "", more: str = "") -> str:
    paging = paging and f"<set xmlns='http://jabber.org/protocol/rsm'>{paging}</set>"
    return f"<query xmlns='{MAM}' queryid='mine'>{form(MAM, fields) if fields else ''}{paging}{more}</query>"


def page(client: Client, fields: dict | None = None, paging: str = "", more: str = "", of: str = "") -> Page:
    client.inbox.clear()
    fin = client.set(query(fields, paging, more), of).find("{*}fin")
    return Page([result for it in client.inbox for result in it.iterfind(f"{{{MAM}}}result[@queryid='mine']")], fin)


def stamps(message: Element, by: str) -> list[str]:
    return [it.get("id") for it in message.iterfind(f"{{urn:xmpp:sid:0}}stanza-id[@by='{by}']")]


def history(site: Site) -> tuple[Client, list[str]]:
    """A user who has got the messages a to e, and their ids."""
    ann, bob = site.people(2)
    ids = [one for it in ann.tell(bob, *"abcde") for one in stamps(it, bob.bare)]
    expect(len(ids) == 5, "no stanza-id")
    return bob, ids


def is_archived(site: Site, content: str, kind: str = "chat") -> bool:
    ann, bob = site.people(2)
    ann.write(bob.bare, content, kind)
    ann.tell(bob, "last")
    return len(page(bob).ids) > 1


def extended(client: Client) -> None:
    expect(f"{MAM}#extended" in client.features(client.bare), "not offered")


@case("XEP-0313, 7", "MUST")
def an_account_advertises_its_archive_and_stanza_IDs(site: Site) -> None:
    (ann,) = site.people(1)
    expect(not (missing := {MAM, "urn:xmpp:sid:0"} - set(ann.features(ann.bare))), f"without {' '.join(missing)}")


@case("XEP-0313, 3.5", "MUST")
def a_message_is_in_both_archives_and_the_recipient_sees_only_its_own_archive_ID(site: Site) -> None:
    ann, bob = site.people(2)
    (message,) = ann.tell(bob, "a")
    expect(page(ann).text == "a", "not in the sender's archive")
    expect(page(bob).ids == stamps(message, bob.bare) != [], "another id")
    expect(not stamps(message, ann.bare), "the sender's id too")


@case("XEP-0313, 3.5", "SHOULD")
def carbons_have_the_ids_of_the_archive(site: Site) -> None:
    ann, bob = site.people(2)
    tablet = Client(site, ann.bare).available()
    tablet.set("<enable xmlns='urn:xmpp:carbons:2'/>")
    ann.tell(bob, "a")
    bob.write(ann.jid, "<body>b</body>")
    copies = [tablet.take(f"{{*}}{way}").find(".//{*}forwarded/{*}message") for way in ("sent", "received")]
    expect([one for it in copies for one in stamps(it, ann.bare)] == page(ann).ids, "other ids")


@case("XEP-0313, 6.1.1", "MUST")
def an_offline_message_is_archived_once_under_its_ID(site: Site) -> None:
    (ann,), absent = site.people(1), site.user()
    ann.write(absent, "<body>a</body>")
    bob = Client(site, absent).available()
    ids = stamps(bob.take("{*}body"), absent)
    expect(page(bob).ids == ids != [], "another id")


@case("XEP-0359, 3", "MUST")
def an_id_that_the_sender_has_forged_is_removed(site: Site) -> None:
    ann, bob = site.people(2)
    ann.write(bob.bare, f"<body>a</body><stanza-id xmlns='urn:xmpp:sid:0' by='{bob.bare}' id='forged'/>")
    expect("forged" not in stamps(bob.take("{*}body"), bob.bare), "is delivered")
    expect("forged" not in stamps(page(bob).messages[0], bob.bare), "is archived")


@case("XEP-0313, 3", "MUST")
def ids_cannot_be_predicted(site: Site) -> None:
    _, ids = history(site)
    expect(len({it[:6] for it in ids}) > 2 or not ids[0].isdigit(), "they are the time")
    expect(len({it[:-3] for it in ids}) == len(ids), "they count")


@case("XEP-0313, 4.1.1", "MUST")
def a_query_can_filter_by_bare_JID_or_full_JID_or_own_JID(site: Site) -> None:
    ann, bob, cat = site.people(3)
    for sender, body in (ann, "a"), (cat, "c"), (Client(site, ann.bare), "t"), (bob, "b"):
        sender.tell(bob, body)
    expect(page(bob, {"with": ann.bare}).text == "at", "not a partner")
    expect(page(bob, {"with": ann.jid}).text == "a", "not a client")
    expect((found := page(bob, {"with": bob.bare}).text) == "b", "each note twice" if found == "bb" else "not the notes")


@case("XEP-0313, 4.1.2", "MUST")
def start_and_end_times_are_inclusive(site: Site) -> None:
    bob, ids = history(site)
    time = page(bob).results[2].find(".//{urn:xmpp:delay}delay").get("stamp")
    expect(ids[2] in page(bob, {"start": time, "end": time}).ids, "it is missing")
    expect(not page(bob, {"end": "2001-01-01T00:00:00Z"}).ids and not page(bob, {"start": "2101-01-01T02:00:00+02:00"}).ids, "no filter")


@case("XEP-0313, 4.3.2", "MUST")
def forward_paging_ends_with_a_complete_page(site: Site) -> None:
    bob, ids = history(site)
    pages = [page(bob, paging=f"<max>2</max>{after}") for after in ("", f"<after>{ids[1]}</after>", f"<after>{ids[3]}</after>")]
    expect((found := [(it.text, it.is_complete) for it in pages]) == [("ab", False), ("cd", False), ("e", True)], found)
    expect([pages[1].fin.findtext(f".//{{*}}{end}") for end in ("first", "last")] == ids[2:4], "other first and last")


@case("XEP-0313, 4.3.3", "MUST")
def backward_paging_starts_at_the_last_page(site: Site) -> None:
    bob, ids = history(site)
    pages = [page(bob, paging=f"<max>2</max><before>{before}</before>") for before in ("", ids[3], ids[1])]
    expect((found := [(it.text, it.is_complete) for it in pages]) == [("de", False), ("bc", False), ("a", True)], found)


@case("XEP-0313, 4.3.2", "MUST")
def a_page_after_an_unknown_id_is_not_found(site: Site) -> None:
    bob, _ = history(site)
    refused(bob.ask("set", query(paging="<after>1234</after>")), "item-not-found")


@case("XEP-0313, 4.3.1", "choice")
def a_page_includes_the_total_message_count(site: Site) -> str:
    bob, _ = history(site)
    some, none = (page(bob, paging=f"<max>{size}</max>").fin.findtext(".//{*}count") == "5" for size in (2, 0))
    return "yes" if some else "only a page of 0" if none else "no"


@case("XEP-0313, 4.1.5", "MUST")
def the_query_form_lists_its_fields_and_unknown_fields_are_rejected(site: Site) -> None:
    (ann,) = site.people(1)
    fields = {it.get("var") for it in ann.get(f"<query xmlns='{MAM}'/>").iterfind(".//{*}field")}
    expect(fields >= {"with", "start", "end"}, "fields are missing")
    refused(ann.ask("set", query({"{urn:example}colour": "red"})), "feature-not-implemented")


@case("XEP-0313, 4.1.3", "MAY")
def a_query_selects_by_ids(site: Site) -> None:
    bob, ids = history(site)
    extended(bob)
    expect((found := page(bob, {"after-id": ids[0], "before-id": ids[3]}).text) == "bc", f"{found} for bc")
    expect((found := page(bob, {"ids": [ids[3], ids[1]]}).text) == "bd", f"{found} for bd")
    expect(outcome(bob.ask("set", query({"ids": [ids[0], "1234"]}))) == "item-not-found", "an unknown id is no error")


@case("XEP-0313, 4.3.4", "MAY")
def a_page_can_be_flipped(site: Site) -> None:
    bob, _ = history(site)
    extended(bob)
    expect((found := page(bob, paging="<max>2</max><before/>", more="<flip-page/>").text) == "ed", f"{found} for ed")


@case("XEP-0313, 5", "MAY")
def metadata_names_the_first_and_the_last_message(site: Site) -> None:
    bob, ids = history(site)
    extended(bob)
    expect([it.get("id") for it in bob.get(f"<metadata xmlns='{MAM}'/>")[0]] == [ids[0], ids[-1]], "other ids")


@case("XEP-0313, 8.1", "SHOULD")
def the_archive_of_a_contact_is_forbidden(site: Site) -> None:
    ann, bob = site.contacts()
    site.people(1)[0].tell(bob, "secret")
    answer = ann.ask("set", query(), bob.bare)
    expect(not ann.gets(f"{{{MAM}}}result"), "it is read")
    expect(answer.get("type") == "error", "no error, and no messages")
    refused(answer, "forbidden")


@case("XEP-0313, 6.1.1", "MAY")
def chat_states_and_headlines_are_not_archived(site: Site) -> None:
    expect(not is_archived(site, "<composing xmlns='http://jabber.org/protocol/chatstates'/>"), "a chat state is")
    expect(not is_archived(site, "<body>a</body>", "headline"), "a headline is")


@case("XEP-0313, 6.1.1", "choice")
def message_types_that_are_archived_without_a_body_or_a_hint(site: Site) -> str:
    contents = {
        "reaction": "<reactions xmlns='urn:xmpp:reactions:0' id='1'><reaction>x</reaction></reactions>",
        "receipt": "<received xmlns='urn:xmpp:receipts' id='1'/>",
        "marker": "<displayed xmlns='urn:xmpp:chat-markers:0' id='1'/>",
        "OMEMO": OMEMO.format("<payload>AA==</payload>"),
        "empty OMEMO": OMEMO.format(""),
    }
    return ", ".join(name for name, content in contents.items() if is_archived(site, content)) or "none"


@case("XEP-0334, 4.4", "SHOULD")
def an_empty_OMEMO_message_with_the_hint_store_is_archived(site: Site) -> None:
    expect(is_archived(site, OMEMO.format("") + STORE, "normal"), "no")


@case("XEP-0334, 4.1", "SHOULD")
def hints_keep_a_message_out_of_the_archive(site: Site) -> None:
    for hint in "no-store", "no-permanent-store":
        expect(not is_archived(site, f"<body>a</body><{hint} xmlns='urn:xmpp:hints'/>"), f"not {hint}")


@case("XEP-0441, 2.1", "MAY")
def archive_preferences_can_exclude_a_contact(site: Site) -> None:
    ann, bob, cat = site.people(3)
    bob.set(f"<prefs xmlns='{MAM}' default='always'><always/><never><jid>{ann.bare}</jid></never></prefs>")
    (message,) = ann.tell(bob, "a")
    cat.tell(bob, "c")
    expect((page(bob).text, page(ann).text) == ("c", "a"), "no")
    expect(not stamps(message, bob.bare), "its messages still get ids")


@case("XEP-0431, 2.2", "MAY")
def a_search_finds_a_word(site: Site) -> None:
    ann, bob = site.people(2)
    name = "{urn:xmpp:fulltext:0}fulltext"
    expect(bob.get(f"<query xmlns='{MAM}'/>").find(f".//{{*}}field[@var='{name}']") is not None, "not offered")
    ann.tell(bob, "Wherefore art thou", "Good night")
    expect(page(bob, {name: "wherefore"}).text == "Wherefore art thou", "other messages")

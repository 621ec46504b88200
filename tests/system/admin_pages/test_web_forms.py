"""What holds for every form of the administration. The test finds the forms by following links, and learns from their errors what to type."""

import asyncio
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from admin_api import PASSWORD, call
from conftest import binaries
from forms import Field, Page, Visitor
from harness import DOMAIN, TOLERANT, Cluster, Node, eventually
from test_abuse import enter, until_answer, write
from test_sasl2 import log_in
from uploads import Web

PAGES = Path(__file__).parents[3] / "xmpp-node/src/admin_pages/admin"
SECRET = "a secret of the form"
#: No name, address, number or list may be this.
WRONG = "a b@@/" + "x" * 5000
SPAM = "<block xmlns='urn:xmpp:blocking'><item jid='eve@b.test'><report xmlns='urn:xmpp:reporting:1' reason='urn:xmpp:reporting:spam'/></item></block>"


class World:
    """One object of each kind. `replace` removes them all, and makes new ones with the same names."""

    def __init__(self, node: Node) -> None:
        self.node, self.generation, self.file, self.replaced_at = node, 0, "", -1
        self.admin = Visitor.of(node)
        call(node, "set_chat", archive=True, upload={"url": "https://{}:{}".format(*node.websocket)})
        call(node, "serve_rooms")

    def changes(self) -> list[str]:
        """The changes that the pages have made, by the audit log."""
        done = re.findall(r'admin request done request="(\w+)" caller=web:boss', self.node.log.read_text())
        return [it for it in done if not it.startswith(("find_", "list_", "show_", "check_", "measure_", "export", "preview"))]

    async def restore(self) -> None:
        if self.replaced_at != len(self.changes()):
            await self.replace()

    async def replace(self) -> None:
        node = self.node
        self.generation += 1
        for it in call(node, "list_user_invitations")["invitations"]:
            call(node, "revoke_user_invitation", id=it["id"])
        for it in call(node, "list_spam_reports"):
            call(node, "dismiss_spam_reports", ids=[it["id"]])
        for it in call(node, "list_rooms")["rooms"]:
            call(node, "destroy_room", name=it["jid"])
        for it in call(node, "list_groups"):
            call(node, "remove_group", name=it["name"], domain=it["domain"])
        for it in call(node, "list_users"):
            call(node, "remove_user", name=it["jid"])

        for name in DOMAIN, "other.test":
            call(node, "put_domain", domain={"name": name, "passwords": True})
        colleague = f"dan{self.generation}"
        for name in "ann", "bob", "cat", colleague, "eve@other.test":
            call(node, "put_user", name=name, password=PASSWORD)
        call(node, "disable_user", name="cat")
        call(node, "create_room", name="hall", settings={"title": "Hall"}, affiliations={f"bob@{DOMAIN}": "member"})
        call(node, "set_group", name="Sales", add_members=["ann", colleague], add_rooms=["hall"])
        call(node, "invite_user", name="guest")
        call(node, "block_domains", domains=["blocked.test"])

        self.phone, _ = await log_in(node, "ann", "phone")
        await write(self.phone, f"bob@{DOMAIN}", "hello")
        await enter(self.phone, f"private{self.generation}@conference.{DOMAIN}", "Ann")
        await until_answer(self.phone, SPAM)
        self.file = await Web(node).upload(self.phone, b"picture")
        self.replaced_at = len(self.changes())

    def candidates(self) -> list[str]:
        """What an administrator might type into a field."""
        return [f"zed{self.generation}", f"zed{self.generation}.test", "ann", "hall", "other.test", self.file, "7", f"ann@{DOMAIN}"]


@dataclass
class Form:
    world: World
    path: str
    #: The page that links to it.
    parent: str
    #: For each field that needs a value, the index of a candidate.
    choices: dict[str, int] = field(default_factory=dict)
    #: The pages that come before the last one, such as a confirmation.
    earlier_steps: set[int] = field(default_factory=set)
    is_replicated: bool = False

    def open(self) -> Page:
        admin = self.world.admin
        return admin.open(next((it for it in admin.open(self.parent).links if urlsplit(it).path == self.path), self.path))

    def last_step(self) -> Page:
        page = self.open()
        for _ in self.earlier_steps:
            page = self.world.admin.send(page, self.typed(page))
        return page

    def typed(self, page: Page) -> dict[str, str | bool]:
        has_secret = any(it.kind == "password" and it.name in self.choices for it in page.fields)
        typed = {}
        for name, it in page.visible.items():
            if it.kind == "password" and has_secret:
                typed[name] = SECRET
            elif it.kind == "checkbox" and name in {*self.choices, "accepted"}:
                typed[name] = True
            elif name in self.choices:
                typed[name] = self.world.candidates()[self.choices[name]]
        return typed


def find_forms(world: World) -> list[Form]:
    forms, seen, waiting = {}, set(), [("/status", it) for it in (*menu(world), "/abuse/messages?owner=bob")]
    while waiting:
        parent, url = waiting.pop(0)
        path = urlsplit(url).path
        if url in seen or path in forms or not url.startswith("/"):
            continue
        seen.add(url)
        page = world.admin.open(url)
        assert page.status == 200, f"{parent} links to {url}: {page.text}"
        if page.action:
            forms[path] = Form(world, path, parent)
        else:
            waiting += [(url, it) for it in page.links]
    return list(forms.values())


def menu(world: World) -> list[str]:
    return re.findall(r'href="([^"]+)"', re.search(r"<nav.*</nav>", world.admin.open("/status").source)[0])


def without_log(page: Page) -> str:
    return page.text.split("Logging level")[0]


async def acts_once(form: Form) -> None:
    """Taps twice at each step, and reloads. A browser drops the request of the first tap."""
    world, admin = form.world, form.world.admin
    page = form.open()
    for _ in range(20):
        before, body = len(world.changes()), page.body(form.typed(page))
        if form.path != "/backups":
            admin.begin(page.action, body).close()
        result = admin.open(page.action, body)

        if result.invalid:
            form.choices[result.invalid.name] = form.choices.get(result.invalid.name, -1) + 1
        elif result.action == form.path:
            form.earlier_steps.add(result.status)
        else:
            assert result.status == 200, result.text
            again = result if result.is_download else admin.open(page.action, body)
            assert (again.status, without_log(again)) == (200, without_log(result))
            changes = world.changes()[before:]
            assert len(changes) == len(set(changes)), changes
            form.is_replicated = bool(changes) and not result.is_download
            return

        assert world.changes()[before:] == [], result.text
        page = result
    pytest.fail(f"no candidate is accepted: {page.text}")


async def refuses_a_replaced_object(form: Form) -> None:
    world, page = form.world, form.last_step()
    if "name=" not in form.open().url and not {"id", "identity"} & {it.name for it in page.fields}:
        return
    typed = form.typed(page)
    await world.replace()

    before = world.changes()
    result = world.admin.send(page, typed)
    assert result.status in {404, 409} and world.changes() == before, result.text


async def changes_only_what_was_edited(form: Form) -> None:
    """Somebody edits each field in turn, and somebody else then sends an older copy of the form."""
    world, admin = form.world, form.world.admin

    def states() -> dict[str, str]:
        return {name: it.state for name, it in form.open().visible.items()}

    for name, it in form.open().visible.items():
        if it.kind == "password" or form.choices:
            continue
        old, shown = form.open(), states()
        result = admin.send(old, {name: other_value(it)})
        if "accepted" in result.visible:
            admin.send(result, accepted=True)

        if result.status == 200 and not admin.open(old.url).action:
            # The edit has renamed or removed the object.
            await world.replace()
        elif (edited := states()) != shown:
            admin.send(old)
            assert states() == edited, name


def other_value(shown: Field) -> str | bool:
    if shown.kind == "select":
        return next(it for it in shown.options if it != shown.value)
    return {"checkbox": not shown.is_checked, "number": "7"}.get(shown.kind, "edited")


async def keeps_all_fields_after_an_error(form: Form) -> None:
    world = form.world
    for name in [name for name, it in form.open().visible.items() if it.kind in {"text", "textarea", "number"}]:
        await world.restore()
        page, before = form.open(), world.changes()
        secrets = {it.name: SECRET for it in page.fields if it.kind == "password"}
        typed = form.typed(page) | secrets
        result = world.admin.send(page, typed | {name: WRONG})
        if result.status == 200:
            continue

        assert result.status < 500 and world.changes() == before and SECRET not in result.source, result.text
        for other, it in page.visible.items():
            if it.kind != "password" and other not in {name, "accepted"}:
                assert result.visible[other].state == typed.get(other, it.state), f"{other} after an error in {name}"
        if secrets:
            corrected = world.admin.send(result, {name: typed.get(name, page.visible[name].state)})
            assert corrected.invalid.kind == "password" and world.changes() == before


async def need_a_quorum(cluster: Cluster, forms: list[Form]) -> None:
    world = forms[0].world
    await world.restore()
    pages = {form.path: (page := form.last_step(), form.typed(page)) for form in forms if form.is_replicated}
    before = world.changes()
    for other in cluster.nodes[1:]:
        other.kill()
    await eventually(lambda: not world.node.status()["ready"]["ok"], "the node knows that it has no quorum")

    with ThreadPoolExecutor(len(pages)) as pool:
        results = dict(zip(pages, pool.map(lambda it: world.admin.send(*it), pages.values()), strict=True))
    assert {path: it.text for path, it in results.items() if it.status != 503} == {}

    await cluster.whole()
    call(world.node, "put_user", name="later", password=PASSWORD)
    assert world.changes() == before
    # A refusal is not the form's final answer.
    assert "was added" in world.admin.send(*pages["/users/add"]).text


@pytest.mark.ceiling(900)
async def test_every_form_acts_once_on_its_object_and_tells_the_outcome() -> None:
    rules: list[Callable] = [acts_once, refuses_a_replaced_object, keeps_all_fields_after_an_error, changes_only_what_was_edited]
    with Cluster.temporary(binaries(), settings=[TOLERANT]) as cluster:
        await asyncio.to_thread(cluster.form)
        world = World(cluster.nodes[0])
        await world.replace()

        forms = find_forms(world)
        handlers = sum(it.read_text().count(".post(") for it in PAGES.rglob("*.rs"))
        assert len([it for it in forms if it.path != "/logs"]) == handlers, sorted(it.path for it in forms)

        for form in forms:
            for rule in rules:
                await world.restore()
                try:
                    await rule(form)
                except Exception as error:
                    error.add_note(f"{form.path} {rule.__name__}")
                    raise
        await need_a_quorum(cluster, forms)

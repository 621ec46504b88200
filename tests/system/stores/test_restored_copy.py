"""A restored cluster reaches nothing outside, and resumes no request, until it takes over (docs/reference/backups.md)."""

import asyncio
import select
import socket
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

import buckets
from admin_api import PASSWORD, call, populate
from approving import YES, Hook, approving
from harness import DOMAIN, Cluster, Harness, Node, Stream, eventually
from installation import last_release
from issuers import doctor
from node import Json
from receivers import Receiver, receiving
from uploads import Web, person, slot

pytestmark = pytest.mark.harms

ANN, PARTNER, GONE = f"ann@{DOMAIN}", "sales@partner.test", "gone.test"
REMOVAL = f"remove_domain {GONE}"
#: On a slow disk, their removal lasts longer than a backup.
USERS = [f"user{number}@{GONE}" for number in range(640)]
#: A node looks for background work at least once a second.
QUIET = 2


class Mute:
    """A port that answers nobody, so the work for it stays pending."""

    def __init__(self, listener: socket.socket) -> None:
        self.listener, self.address = listener, "%s:%d" % listener.getsockname()

    def is_called(self) -> bool:
        return bool(select.select([self.listener], [], [], 0)[0])

    def forget_calls(self) -> None:
        while self.is_called():
            self.listener.accept()[0].close()


@dataclass
class Outside:
    """A listener for each kind of output."""

    server: Mute
    ca: Mute
    webhook: Receiver
    hook: Hook
    bucket: buckets.Bucket

    def reached(self) -> set[str]:
        """The bucket starts with one file."""
        signs = {
            "server": self.server.is_called(),
            "ca": self.ca.is_called(),
            "webhook": self.webhook.posts,
            "hook": self.hook.questions,
            "bucket": len(self.bucket.objects) != 1,
        }
        return {name for name, sign in signs.items() if sign}

    def forget(self) -> None:
        self.server.forget_calls()
        self.ca.forget_calls()
        self.webhook.posts.clear()
        self.hook.questions.clear()

    def removed_users(self) -> str:
        return str([it for it in self.webhook.events() if it["type"] == "user.removed"])


async def approve(_: Json) -> Json:
    return YES


async def write(sender: Stream, to: str) -> None:
    sender.send(f"<message type='chat' to='{to}'><body>an order</body></message>")
    await sender.fence(f"{ANN}/desk", DOMAIN)


def doomed(node: Node) -> int:
    return sum(it["jid"].endswith(GONE) for it in node.ask("list_users", {}))


def order_certificates(node: Node, ca: Mute) -> None:
    """Also ends the pause after a former attempt."""
    places = {"directory": f"https://{ca.address}/directory", "port": node.cluster.port + 20}
    call(node, "set_acme", enabled=True, terms_accepted=True, skip_check=True, **places)


async def begin_work(node: Node, outside: Outside) -> None:
    """Gives the original a file of bob in the bucket, and pending work for the other server, the CA and the webhook."""
    call(node, "set_chat", upload={"url": "https://%s:%d" % node.websocket, "bucket": outside.bucket.settings()})
    await Web(node).upload(await person(node, "bob"), b"contract")
    populate(node, [ANN])

    node.printed("federation enable --mode list --allow partner.test --direct-address", f"partner.test={outside.server.address}")
    order_certificates(node, outside.ca)
    outside.webhook.status = 503
    node.printed("app add audit --events user.* --webhook", outside.webhook.url)
    node.printed("app add shop --scopes history --approve-fallback allow --approve", outside.hook.url)

    await write(await Stream.user(node, ANN, PASSWORD, "desk"), PARTNER)
    node.user("eve", PASSWORD)
    node.printed("user remove eve --yes")
    await eventually(lambda: outside.reached() == {"server", "ca", "webhook", "hook"}, "the original reaches all listeners")


def back_up(node: Node, backup: Path, key: Path) -> None:
    node.printed("backup --recipient", node.printed("backup key", key).strip(), backup)
    node.kill()


async def back_up_during_removal(node: Node, backup: Path, key: Path) -> None:
    call(node, "put_domain", domain={"name": GONE, "passwords": True})
    populate(node, USERS)
    node.machine(sync=300)
    words = "--socket", node.socket, "domain", "remove", GONE, "--users", "--yes"
    with node.running(node.binaries / "xmpp", *words, log=node.directory / "removal.log"):
        await eventually(lambda: doomed(node) < len(USERS), "the removal has begun")
        back_up(node, backup, key)
    node.machine()


@asynccontextmanager
async def restored(harness: Harness, original: Path, *, removing: bool) -> AsyncIterator[tuple[Node, Outside, str]]:
    """The copy of a node that ran the programs in `original`, its listeners, and the output of `xmpp restore`."""
    backup, key = harness.directory / "backup", harness.directory / "key"
    with ExitStack() as stack:
        server, ca = (Mute(stack.enter_context(socket.create_server(("127.0.0.1", 0)))) for _ in range(2))
        webhook, bucket = stack.enter_context(receiving()), stack.enter_context(buckets.mock(harness.port + 50))
        ports = f'[federation]\nlisten = "127.0.0.1:{harness.port + 21}"\ndirect_listen = "127.0.0.1:{harness.port + 22}"'
        cluster = stack.enter_context(Cluster(harness.directory, original, harness.port, size=1, settings=[ports], off=["web"]))
        cluster.fake_machines()
        (node,) = cluster.form().nodes

        async with approving(approve) as hook:
            outside = Outside(server, ca, webhook, hook, bucket)
            await begin_work(node, outside)
            if removing:
                await back_up_during_removal(node, backup, key)
            else:
                back_up(node, backup, key)
            outside.forget()
            webhook.status = 200

            node.forget()
            node.binaries = harness.binaries
            node.start()
            words = "--socket", node.socket, "restore", backup, "--identity", key
            done = node.run(node.binaries / "xmpp", *words)
            assert done.returncode == 0, done
            cluster.settled()
            yield node, outside, done.stdout + done.stderr


@pytest.mark.parametrize("maker", ["this build", "last release"])
async def test_a_copy_is_silent_until_it_takes_over_and_then_all_moves(harness: Harness, maker: str) -> None:
    async with restored(harness, harness.binaries if maker == "this build" else last_release(), removing=False) as (node, outside, report):
        node.restart()
        node.cluster.settled()
        ann = await Stream.user(node, ANN, PASSWORD, "desk")
        await write(ann, PARTNER)
        assert node.ask("measure_erasure", {"targets": [{"user": {"name": "bob"}}]})["deletions_wait"]
        node.printed("user remove bob --yes")
        order_certificates(node, outside.ca)
        upload = asyncio.create_task(slot(await Stream.user(node, ANN, PASSWORD), 1))
        finding = str(doctor(node).one("takeover_awaited", f"cluster {node.status()['cluster_id']}"))

        await asyncio.wait([upload], timeout=QUIET)
        assert outside.reached() == set()
        assert not upload.done(), "nobody may get a URL that writes to the bucket"
        upload.cancel()

        assert node.status()["awaits_takeover"]["stanzas"] == 2 and "waiting deletions" in finding
        for text in report, finding, node.printed("status"):
            assert "take-over" in text and "drop-held federation" in text and "drop-held webhooks" in text

        node.printed("cluster take-over")
        await eventually(lambda: outside.reached() == {"server", "ca", "webhook", "bucket"}, "all that has waited moves")
        await write(ann, PARTNER)
        assert "hook" in outside.reached()
        await eventually(lambda: "eve@" in outside.removed_users() and "bob@" in outside.removed_users(), "no event is lost")
        await Web(node).upload(ann, b"another contract")
        assert "awaits_takeover" not in node.status() and not doctor(node).has("takeover_awaited")


async def test_a_removal_from_the_backup_waits_and_nothing_overtakes_it(harness: Harness) -> None:
    async with restored(harness, last_release(), removing=True) as (node, _, report):
        left = doomed(node)
        with pytest.raises(ValueError, match="nothing was changed: a request was under way"):
            node.user(f"fresh@{GONE}", PASSWORD)
        await asyncio.sleep(QUIET)
        assert doomed(node) == left > 0 and "requests_under_way" not in node.status()
        for text in report, str(doctor(node).findings), node.printed("cluster status"):
            assert REMOVAL in text and "drop-held requests" in text

        node.printed("cluster take-over")
        await eventually(lambda: GONE not in node.printed("domain list"), "the removal ends")


async def test_dropped_work_does_not_go_on_after_the_take_over(harness: Harness) -> None:
    async with restored(harness, harness.binaries, removing=True) as (node, outside, _):
        left = doomed(node)
        ann = await Stream.user(node, ANN, PASSWORD, "desk")
        await write(ann, PARTNER)

        for work in "requests", "federation", "webhooks":
            node.printed("cluster drop-held", work)
        returned = await ann.next()
        assert (returned.get("type"), returned.get("from")) == ("error", PARTNER)
        assert not {"requests", "stanzas"} & node.status()["awaits_takeover"].keys()

        node.printed("cluster take-over")
        node.printed("user remove bob --yes")
        await eventually(lambda: "bob@" in outside.removed_users(), "a new event is posted")
        await asyncio.to_thread(select.select, [outside.server.listener], [], [], QUIET)
        assert not outside.server.is_called() and "eve@" not in outside.removed_users() and doomed(node) == left > 0

        with pytest.raises(ValueError, match="does not await a take-over"):
            node.printed("cluster drop-held webhooks")

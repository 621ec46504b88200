"""The API for applications: tokens, limits, the audit log, and the requests for users and history."""

import json
import ssl
from contextlib import ExitStack, suppress
from datetime import datetime

import pytest

from admin_api import PASSWORD, call
from application_api import SCOPES, BackEnd
from directories import SECRET, Hook, password
from harness import DOMAIN, SASL, Authority, Cluster, Harness, Stream, wait_until
from uploads import Web


@pytest.fixture
def shop(cluster: Cluster, request: pytest.FixtureRequest) -> BackEnd:
    """The only application, with all scopes."""
    node = cluster.nodes[0]
    call(node, "set_chat")
    call(node, "serve_rooms")
    request.addfinalizer(lambda: [call(node, "remove_application", name=it["application"]["name"]) for it in call(node, "list_applications")])
    return BackEnd.add(node, "shop", scopes=SCOPES)


def test_the_api_is_off_without_an_application(cluster: Cluster) -> None:
    nobody = BackEnd(cluster.nodes[0], "x" * 32)

    assert nobody.status("find_users") == nobody.raw("openapi.json", None, "GET").status == 404


def test_a_token_begins_and_ends_on_all_nodes_at_once_and_is_stored_nowhere(cluster: Cluster, shop: BackEnd) -> None:
    def statuses(token: str) -> set[int]:
        callers = [BackEnd(it, token) for it in reversed(cluster.nodes)]
        return {it.status("send_message", to="shop", text="Hello") for it in callers} | {it.status("find_users") for it in callers}

    node, first, third = shop.node, shop.token, "chosen-" + "x" * 32
    BackEnd.add(node, "bystander")
    second = call(node, "rotate_application", name="shop")["token"]
    assert statuses(second) == statuses(first) == {200}
    assert node.exchange("rotate_application", {"name": "shop"})[0] == 409

    call(node, "retire_application_token", name="shop")
    assert (statuses(first), statuses(second)) == ({401}, {200})

    for _ in range(2):
        call(node, "put_application", application=call(node, "list_applications")[1]["application"], tokens=[third], keep_previous=True)
    assert statuses(third) == statuses(second) == {200}

    call(node, "remove_application", name="shop")
    assert statuses(second) == statuses(third) == {401}

    search = node.run("grep", "-rlsF", "-D", "skip", "-e", first, "-e", second, "-e", third, cluster.directory)
    assert search.stdout == ""


def test_bad_requests_get_clear_errors(shop: BackEnd) -> None:
    for body, status, text in (
        (b"{", 400, "not JSON"),
        (b"\xff", 400, "not JSON"),
        (b'{"name": ' + b"[" * 30_000 + b"]" * 30_000 + b"}", 400, "name: invalid type"),
        (b'{"nmae": "ann"}', 400, "nmae: unknown field"),
        (b'{"name": "shop"}'.ljust(65_536), 200, "shop@"),
        (b" " * 65_537, 413, "65536 bytes"),
        (iter([b" " * 40_000] * 3), 413, "65536 bytes"),
    ):
        answer = shop.raw("show_user", body)
        assert answer.status == status and text in answer.body.decode(), answer

    assert "send_message" in shop.exchange("send")[1]["fix"]
    assert shop.raw("show_user", None, "GET").headers["Allow"] == "POST"
    assert BackEnd(shop.node, "").raw("show_user", b"{}").headers["WWW-Authenticate"] == "Bearer"


async def test_a_flood_is_refused_and_affects_nobody_else_at_its_address(cluster: Cluster, shop: BackEnd) -> None:
    node = cluster.nodes[1]
    for flooder in BackEnd.add(node, "eager", scopes=["users"], requests_per_second=1), BackEnd(node, "wrong"):
        answers = (flooder.raw("find_users", b"{}") for _ in range(1000))
        refusal = next(it for it in answers if it.status == 429)
        assert (refusal.headers["Retry-After"], json.loads(refusal.body)["code"]) == ("1", "too_many_requests")

    assert BackEnd(node, shop.token).status("find_users") == 200
    await Stream.user(node, node.user("neighbour", PASSWORD), PASSWORD)
    assert node.samples()['xmpp_api_requests_total{application="eager",request="find_users",code="429"}'] == 1


def test_the_audit_log_names_the_application_and_has_no_text_or_password(shop: BackEnd) -> None:
    shop.ask("put_user", name="audited", password=PASSWORD)
    shop.ask("send_message", to="audited", text="confidential")
    assert shop.status("list_bridges") == 403

    wait_until(lambda: 'refused request="list_bridges" caller=application:shop' in shop.node.log.read_text(), "the refusal is logged")
    log = shop.node.log.read_text()
    assert f'done request="put_user" caller=application:shop object="audited@{DOMAIN}"' in log
    assert not [it for it in (PASSWORD, "confidential", "send_message") if it in log]


def test_a_hook_cuts_a_huge_alert_and_every_node_knows_its_last_refusal(cluster: Cluster, shop: BackEnd) -> None:
    hook, other = BackEnd.add(shop.node, "alerts", post_to="ops"), cluster.nodes[1]
    storm = json.dumps({"attachments": [{"title": "Outage", "text": "A pod is down.\n" * 200_000}]}).encode()

    def post() -> int:
        return Web(hook.node).ask_now("POST", f"{hook.url}/api/hook/{hook.token}", body=storm).status

    assert post() == 404
    assert "there is no room ops@" in other.printed("app show alerts")
    assert [it["recovered"] for it in other.status()["hook_refusals"]] == [False]

    shop.ask("create_room", name="ops")
    assert post() == 200
    (message,) = shop.ask("find_messages", owner=f"ops@conference.{DOMAIN}", full=True)["messages"]
    assert message["text"].startswith("Outage\nA pod") and message["text"].endswith("[truncated]")
    assert "a later post was accepted" in other.printed("app show alerts")


async def test_a_back_end_reads_the_profile_the_rooms_and_the_last_visit_of_a_user(shop: BackEnd) -> None:
    seller = shop.node.user("seller", PASSWORD)
    for affiliation in "admin", "member", "none", "outcast":
        shop.ask("create_room", name=f"as-{affiliation}", affiliations={seller: affiliation})
    first = shop.ask("find_rooms", member="seller", limit=1)
    second = shop.ask("find_rooms", member="seller", after=first["next"])
    assert [it["name"] for it in first["rooms"] + second["rooms"]] == ["as-admin", "as-member"]

    shop.ask("set_profile", name="seller", nickname="Tea & Co", avatar="iVBORw0K" + "A" * 60_000)
    user = shop.ask("show_user", name="seller")
    assert (user["nickname"], len(user["avatar_hash"]), user.get("last_seen")) == ("Tea & Co", 40, None)

    phone = await Stream.user(shop.node, seller, PASSWORD, "phone")
    for presence, field in ("<presence/>", "available"), ("<presence type='unavailable'/>", "last_seen"):
        phone.send(presence)
        await phone.fence(f"{seller}/phone", DOMAIN)
        assert shop.ask("show_user", name="seller").keys() & {"available", "last_seen"} == {field}


def test_a_removed_user_can_be_restored_with_the_roster_for_a_week(shop: BackEnd) -> None:
    for name in "ann", "bob":
        shop.ask("put_user", name=name, password=PASSWORD)
    shop.ask("put_roster_item", name="ann", contact="Bob", display_name="Bob & Co", groups=["Work", "Work"], mutual=True)

    shop.ask("remove_user", name="ann")
    (erasure,) = call(shop.node, "list_erasures")
    assert (datetime.fromisoformat(erasure["due"]) - datetime.fromisoformat(erasure["since"])).days == 7
    status, refusal = shop.exchange("put_user", name="ann", password=PASSWORD, replace=True)
    assert status == 409 and "enable_user" in refusal["fix"]

    shop.ask("enable_user", name="ann")
    assert call(shop.node, "list_erasures") == []
    item = {"contact": f"bob@{DOMAIN}", "display_name": "Bob & Co", "groups": ["Work"], "subscription": "both", "pending": False}
    assert shop.ask("show_roster", name="ann") == {"items": [item]}


@pytest.mark.parametrize("kind", ["user", "archived", "unarchived"])
def test_history_has_whole_texts_in_pages_in_both_directions(shop: BackEnd, kind: str) -> None:
    if kind == "user":
        BackEnd.add(shop.node, "bot")
        owner = "bot"
    else:
        owner = f"{kind}@conference.{DOMAIN}"
        shop.ask("create_room", name=owner)
        # Without an archive, a room still has its recent history in memory.
        call(shop.node, "set_chat", archive=kind == "archived")
    for number in range(7):
        shop.ask("send_message", to=owner, text=str(number) * 600)

    def page(**cursors: str) -> tuple[str, bool]:
        found = shop.ask("find_messages", owner=owner, limit=3, **cursors)
        assert all(len(it["text"]) == 600 for it in found["messages"])
        return "".join(it["text"][0] for it in found["messages"]), found["more"]

    messages = shop.ask("find_messages", owner=owner, full=True)["messages"]
    assert [it["text"] for it in messages] == [str(it) * 600 for it in range(7)]

    ids = [it["id"] for it in messages]
    assert [page(), page(before=ids[4]), page(before=ids[1])] == [("456", True), ("123", True), ("0", False)]
    assert [page(after=ids[0]), page(after=ids[3]), page(after=ids[6])] == [("123", True), ("456", False), ("", False)]
    assert page(after=ids[1], before=ids[4]) == ("23", False)
    assert shop.exchange("find_messages", owner=owner, before="none")[1]["message"].startswith("before: ")


async def test_a_provisioned_user_gets_messages_from_before_the_first_login(shop: BackEnd, harness: Harness) -> None:
    authority, domain = Authority(harness.directory, "hooks"), "hooked.test"
    with Hook(authority, harness.port + 10) as hook, ExitStack() as stack:
        stack.callback(hook.shutdown)
        settings = {"url": hook.url, "secret": SECRET, "ca": authority.certificate.read_text()}
        call(shop.node, "put_domain", domain={"name": domain, "directory": {"hook": settings}})
        site = BackEnd.add(shop.node, "site", scopes=["users", "send"], domains=[domain])
        assert "provision_user" in site.exchange("put_user", name="ann", password=PASSWORD)[1]["fix"]

        # The provisioned ID, the hook's, and whether the person gets the account.
        for name, given, reported, is_owner in ("ann", "1", 1, True), ("bob", None, 2, True), ("cyd", "3", 4, False):
            site.ask("provision_user", name=name, user_id=given)
            site.ask("send_message", to=name, text="Welcome")
            hook.answers[name] = {"result": "yes", "user_id": reported}

            stream = await Stream.dial(shop.node)
            stream.domain = domain
            await stream.begin()
            stream.auth("PLAIN", f"\0{name}\0{password(name)}")
            assert ((await stream.next()).tag == f"{{{SASL}}}success") == is_owner, name
            assert site.ask("show_user", name=name)["waiting"] == 1

        assert site.exchange("provision_user", name="ann", user_id="9")[1]["code"] == "user_exists"
        assert site.exchange("provision_user", name="anna", user_id="1")[1]["code"] == "conflict"


def test_removing_a_domain_names_the_applications_that_end_with_it(shop: BackEnd) -> None:
    node = shop.node
    call(node, "put_domain", domain={"name": "gone.test", "passwords": True})
    tenant = BackEnd.add(node, "tenant", scopes=["users"], domains=["gone.test"])

    done = node.run(node.binaries / "xmpp", "--socket", node.socket, "domain", "remove", "gone.test", "--users", "--yes")
    assert "application tenant" in done.stderr and "shop" not in done.stderr
    assert tenant.status("find_users") == 401


@pytest.mark.slow
def test_a_node_without_a_quorum_answers_that_the_caller_should_retry_and_then_refuses_connections(cluster: Cluster, shop: BackEnd) -> None:
    def status() -> int | None:
        """None if the node has closed the connection or its port."""
        with suppress(ConnectionError, ssl.SSLEOFError):
            return shop.status("send_message", to="shop", text="Hello")

    def is_refused() -> bool:
        assert (found := status()) in (503, None)
        return found is None

    with cluster.nodes[1].frozen(), cluster.nodes[2].frozen():
        assert status() in (503, 504)
        wait_until(is_refused, "the node sends its callers away")
    wait_until(lambda: status() == 200, "the node serves again")
    cluster.settled()

"""Wrong edits of the manifest are applied and reverted, and nothing is missing; a restore undoes no edit.

Further edits name an issuer, a proxy, a database and a bucket, and the members and Jobs reach each of them.
"""

import base64
import http.client
import json
import socket
import ssl
import urllib.parse
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

import pytest
from chart import Operator
from chatting import DIRECT, DOMAIN, STEP, connect, exchange
from clusters import CHANGE, Cluster
from dependencies import TARGET, Bucket, Issuer, Proxy, Server, host_of, postgresql, service
from pki import Authority
from raw_client.blocking import Connection
from raw_client.protocol import Refused, Unexpected, auth, client_header, condition_of, local_name
from websockets.sync.client import connect as open_websocket

from bed import Bed, eventually

PASSWORD = "correct horse battery"
ROOMS = [f"team@conference.{DOMAIN}", f"board@rooms.{DOMAIN}"]
SPEC = {
    "domain": DOMAIN,
    "replicas": 1,
    "drainSeconds": 1,
    "clients": {"enabled": True, "plain": True, "usersFrom": {"secretRef": {"name": "users"}}},
    "chat": {"archiveDays": 36500},
    "roomServices": [{"domain": f"rooms.{DOMAIN}"}],
}
OLD_HISTORY = f"""<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'><user name='ann' password='{PASSWORD}'>
<query xmlns='jabber:iq:roster'><item jid='bob@{DOMAIN}' subscription='none'/></query>
<archive xmlns='urn:xmpp:pie:0#mam'><result xmlns='urn:xmpp:mam:2' id='first'><forwarded xmlns='urn:xmpp:forward:0'>
<delay xmlns='urn:xmpp:delay' stamp='2020-01-01T00:00:00Z'/>
<message xmlns='jabber:client' type='chat' from='bob@{DOMAIN}/a' to='ann@{DOMAIN}'><body>long ago</body></message>
</forwarded></result></archive></user></host></server-data>"""
EVERYTHING = {"roster": [f"bob@{DOMAIN}"], f"ann@{DOMAIN}": ["long ago"]} | {room: [f"minutes of {room}"] for room in ROOMS}


def put_secret(cluster: Cluster, name: str, **keys: str) -> None:
    """Gives a Secret exactly these keys."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": cluster.namespace}}
    cluster.bed.apply(secret)
    patch = [{"op": "add", "path": "/data", "value": {}}, {"op": "add", "path": "/stringData", "value": keys}]
    cluster.bed.kubectl("patch", "secret", name, "--namespace", cluster.namespace, "--type=json", "--patch", json.dumps(patch))


@contextmanager
def session(cluster: Cluster, name: str = "ann", password: str = PASSWORD) -> Iterator[Connection]:
    trusted = cluster.bed.read("configmap", "xmpp-trust", namespace=cluster.namespace)["data"]["ca.crt"]
    with cluster.bed.port(cluster.namespace, "pod/xmpp-0", DIRECT) as port, closing(connect(port, DOMAIN, trusted)) as client:
        client.authenticate("PLAIN", f"\0{name}\0{password}")
        client.bind()
        yield client


def readable(cluster: Cluster) -> dict[str, list[str]]:
    """The roster and the archives that ann can read; nothing if she cannot log in."""
    try:
        with session(cluster) as ann:
            roster = exchange(ann, "type='get'", "<query xmlns='jabber:iq:roster'/>")
            found = {"roster": [item.get("jid") for item in roster.iterfind(".//{*}item")]}
            for owner in (f"ann@{DOMAIN}", *ROOMS):
                archive = exchange(ann, f"type='set' to='{owner}'", "<query xmlns='urn:xmpp:mam:2'/>")
                found[owner] = [body.text for body in archive.iterfind(".//{*}body")]
            return found
    except Refused:
        return {}


def pending(cluster: Cluster) -> set[str]:
    """The names or days of the pending erasures."""
    targets = (next(iter(one["target"].values())) for one in cluster.xmpp("erasure", "list"))
    return {str(value) for target in targets for value in target.values()}


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    """It has a proxy in its variables, as platforms inject one, and must not use it."""
    values = {"watchNamespaces": [namespace], "crds": {"create": False}}
    proxy = {"name": "HTTPS_PROXY", "value": "http://127.0.0.1:1"}
    release = Operator(bed, "xmpp-operator-edits", replicas=1, extraEnv=[proxy], **values)
    release.install()
    yield release
    release.uninstall()


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    return populate(Cluster(bed, served))


def populate(cluster: Cluster, **more: object) -> Cluster:
    """Creates a cluster with a user of a Secret who has a roster and old history, and with two persistent rooms for members only."""
    put_secret(cluster, "users", ann=PASSWORD, bob=PASSWORD)
    put_secret(cluster, "database", password="of something else")
    cluster.create(**SPEC, **more).becomes_whole(1)
    eventually(lambda: cluster.condition("UsersReady")["status"] == "True", "there are users", within=CHANGE)
    cluster.xmpp("data", "import", "--temp-dir", "/var/lib/xmpp", "-", given=OLD_HISTORY)
    with session(cluster) as ann:
        for room in ROOMS:
            ann.send(f"<presence to='{room}/ann'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
            fields = "".join(f"<field var='muc#roomconfig_{it}'><value>1</value></field>" for it in ("persistentroom", "membersonly"))
            form = f"<query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'>{fields}</x></query>"
            assert exchange(ann, f"type='set' to='{room}'", form)[-1].get("type") == "result"
            ann.send(f"<message type='groupchat' to='{room}'><body>minutes of {room}</body></message>")
        exchange(ann, "type='get'", "<ping xmlns='urn:xmpp:ping'/>")
    assert readable(cluster) == EVERYTHING
    return cluster


def recreate_without_room_service(cluster: Cluster) -> None:
    spec = cluster.read()["spec"]
    cluster.bed.kubectl("delete", "xmc", cluster.name, "--namespace", cluster.namespace, "--cascade=foreground", within=CHANGE)
    cluster.create(**(spec | {"roomServices": []})).becomes_whole(1)


EDITS = {
    "rooms.domain": (lambda it: it.change(rooms={"enabled": True, "domain": f"conferense.{DOMAIN}"}), f"conference.{DOMAIN}"),
    "roomServices.domain": (lambda it: it.change(roomServices=[{"domain": f"roms.{DOMAIN}"}]), f"rooms.{DOMAIN}"),
    "rooms.enabled": (lambda it: it.change(rooms={"enabled": False}), f"conference.{DOMAIN}"),
    "new resource": (recreate_without_room_service, f"rooms.{DOMAIN}"),
    "another Secret": (lambda it: it.change(clients={"usersFrom": {"secretRef": {"name": "database"}}}), "ann"),
    "empty Secret": (lambda it: put_secret(it, "users"), "ann"),
    "archiveDays": (lambda it: it.change(chat={"archiveDays": 3}), "3"),
}


@pytest.mark.parametrize(("edit", "target"), EDITS.values(), ids=EDITS)
def test_a_reverted_edit_loses_nothing(cluster: Cluster, edit: Callable[[Cluster], object], target: str) -> None:
    edit(cluster)
    eventually(lambda: target in pending(cluster), "the erasure is pending", within=CHANGE)
    assert readable(cluster) != EVERYTHING

    def is_announced() -> bool:
        found = cluster.condition("ErasurePending")
        return f" {target} " in found["message"] and found["message"] in cluster.told("ErasureScheduled")

    eventually(is_announced, "the condition and an Event name it", within=CHANGE)

    put_secret(cluster, "users", ann=PASSWORD, bob=PASSWORD)
    cluster.change(rooms=None, **SPEC)
    eventually(lambda: target not in pending(cluster), "the erasure is cancelled", within=CHANGE)
    cluster.becomes_whole(1)
    # What the typo has made goes, and must take nothing else along.
    if pending(cluster):
        cluster.xmpp("erasure", "now", "--all")
    assert readable(cluster) == EVERYTHING


def test_the_hook_in_an_applications_secret_survives_a_reverted_typo(cluster: Cluster) -> None:
    def declare(name: str) -> None:
        cluster.change(applications=[{"name": name, "postTo": f"bob@{DOMAIN}"}])
        eventually(lambda: [it["application"]["name"] for it in cluster.xmpp("app", "list")] == [name], f"{name} exists", within=CHANGE)

    declare("alerts")
    secret = cluster.bed.read("secret", "xmpp-app-alerts", namespace=cluster.namespace)["data"]
    url = urllib.parse.urlsplit(base64.b64decode(secret["url"]).decode())
    trust = ssl.create_default_context(cadata=base64.b64decode(secret["ca.crt"]).decode())

    for name, status in (("alrets", 401), ("alerts", 200)):
        declare(name)
        with cluster.bed.port(cluster.namespace, "pod/xmpp-0", url.port) as port, closing(http.client.HTTPConnection(url.netloc)) as web:
            web.sock = trust.wrap_socket(socket.create_connection(("127.0.0.1", port), STEP), server_hostname=url.hostname)
            web.request("POST", url.path, '{"text": "Disk full"}')
            assert web.getresponse().status == status
    cluster.change(applications=None)


def test_reach_search_and_private_rooms_follow_the_manifest_and_can_be_reverted(cluster: Cluster) -> None:
    def allowed() -> list[bool]:
        with session(cluster) as ann:
            requests = {f"search.{DOMAIN}": "jabber:iq:search", "shop.test": "http://jabber.org/protocol/disco#info"}
            answers = [exchange(ann, f"type='get' to='{to}'", f"<query xmlns='{namespace}'/>")[-1] for to, namespace in requests.items()]
        return [it.get("type") == "result" for it in answers]

    def private_rooms() -> list[bool]:
        return [it["application"].get("private_rooms", False) for it in cluster.xmpp("app", "list")]

    for is_on in (True, False):
        settings = {"reach": "Domain", "search": True} if is_on else {}
        shop = {"name": "shop", "scopes": ["rooms"]} | ({} if is_on else {"privateRooms": False})
        cluster.change(domains=[{"name": DOMAIN, **settings}, {"name": "shop.test"}], applications=[shop])
        cluster.becomes_whole(1)
        assert allowed() == [is_on, not is_on]
        assert private_rooms() == [is_on]

    cluster.change(domains=None, applications=None)
    cluster.becomes_whole(1)
    cluster.xmpp("erasure", "now", "domain/shop.test")


def test_a_manifest_ends_only_its_own_memberships(cluster: Cluster) -> None:
    def declare(*members: str) -> list[str]:
        cluster.change(groups=[{"name": "Sales", "members": members}])
        cluster.becomes_whole(1)
        return [it["jid"] for it in cluster.xmpp("group", "show", "Sales")["members"]]

    assert declare("ann", "bob") == [f"ann@{DOMAIN}", f"bob@{DOMAIN}"]
    cluster.xmpp("group", "set", "Sales", "--add-member", "bob")
    assert declare() == [f"bob@{DOMAIN}"]

    cluster.xmpp("group", "set", "Sales", "--remove-member", "bob")
    cluster.change(groups=None)


def test_limits_and_budgets_follow_the_manifest_and_a_faulty_directory_is_not_applied(cluster: Cluster) -> None:
    def budget() -> int:
        return cluster.xmpp("cluster", "limits")["budgets"]["roster"]["limit"]

    before, pods = budget(), cluster.uids()
    cluster.change(limits={"budgets": {"roster": "100Mi"}})
    eventually(lambda: budget() == 100 << 20, "the budget is in force", within=CHANGE)
    cluster.change(limits={"budgets": {"roster": "2Gi"}})
    eventually(lambda: cluster.condition("Ready")["reason"] == "ExceedsMemory", "it does not fit", within=CHANGE)
    assert budget() == 100 << 20
    # Nothing listens at this port of the member's own loopback.
    directory = {"ldap": {"urls": ["ldaps://127.0.0.1:1636"], "base": "dc=example,dc=test"}}
    cluster.change(limits=None, domains=[{"name": DOMAIN, "passwords": False, "directory": directory}])
    eventually(lambda: cluster.condition("DomainsReady")["reason"] == "DirectoryRefused", "the trial fails", within=CHANGE)
    assert readable(cluster) == EVERYTHING
    cluster.change(domains=None)
    cluster.becomes_whole(1)
    assert (budget(), cluster.uids()) == (before, pods)


@pytest.fixture(scope="module")
def company(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Authority, Server]]:
    """The company's CA and its proxy. From now on, the member trusts the first, and uses the second for all but Services."""
    authority = Authority(tmp_path_factory.mktemp("company"), "company-ca")
    put_secret(cluster, "company-ca", **{"ca.crt": authority.certificate.read_text()})

    with Server(Proxy) as proxy, service(cluster.bed, "proxy", 3128, proxy.server_port):
        variables = {"HTTPS_PROXY": f"http://{host_of('proxy')}:3128", "NO_PROXY": ".svc,10.0.0.0/8"}
        member = {"name": "xmpp-node", "env": [{"name": name, "value": value} for name, value in variables.items()]}
        cluster.change(trustedCA={"secretRef": {"name": "company-ca"}}, podTemplate={"spec": {"containers": [member]}})
        eventually(lambda: "HTTPS_PROXY" in json.dumps(cluster.pods()) and cluster.whole(1), "the member has the proxy", within=CHANGE)
        yield authority, proxy


@pytest.fixture(scope="module")
def bucket(cluster: Cluster, company: tuple[Authority, Server]) -> Iterator[tuple[dict, dict[str, bytes]]]:
    """A bucket as a spec names it, and its objects."""
    put_secret(cluster, "bucket", AWS_ACCESS_KEY_ID="xmpp", AWS_SECRET_ACCESS_KEY=PASSWORD, secret=PASSWORD)
    with Server(Bucket) as server, service(cluster.bed, "bucket", 443, server.server_port):
        server.certify(company[0], f"DNS:{host_of('bucket')}")
        yield {"bucket": "chat", "endpoint": f"https://{host_of('bucket')}", "credentialsRef": {"name": "bucket"}}, server.objects


def is_applied(cluster: Cluster, kind: str) -> bool:
    found = cluster.condition(kind)
    assert found["status"] == "True", found["message"]
    return found["observedGeneration"] == cluster.read()["metadata"]["generation"]


def back_up(cluster: Cluster, s3: dict, name: str) -> dict:
    """Makes a backup with Jobs that may reach only what the manifest names. Returns the value for `restoreFrom`."""
    place = {"s3": s3 | {"prefix": name}, "passphraseRef": {"name": "bucket"}}
    cluster.change(backup=place | {"schedule": "0 3 29 2 *"}, networkPolicy={"jobEgress": []})
    cluster.becomes_whole(1)

    where = ["--namespace", cluster.namespace]
    cluster.bed.kubectl("create", "job", name, "--from=cronjob/xmpp-backup", *where)
    cluster.bed.kubectl("wait", f"job/{name}", "--for=condition=Complete", f"--timeout={CHANGE}s", *where, within=2 * CHANGE)
    cluster.change(backup=None)
    return place


def test_an_issuer_is_reached_by_a_rule_by_its_service_and_through_the_proxy(cluster: Cluster, company: tuple[Authority, Server]) -> None:
    def log_in_at(host: str, **more: object) -> None:
        directory = {"oidc": {"issuer": f"https://{host}", "audiences": ["xmpp"]}}
        cluster.change(domains=[{"name": "staff.test", "directory": directory}], **more)

    authority, proxy = company
    with Server(Issuer) as issuer, service(cluster.bed, "issuer", 443, issuer.server_port) as address:
        issuer.certify(authority, f"IP:{address},DNS:{host_of('issuer')},DNS:login.example.test")

        # An address does not show that it belongs to a Service.
        log_in_at(address)
        eventually(lambda: "NetworkPolicy xmpp" in cluster.condition("DomainsReady")["message"], "the policy is named", within=CHANGE)
        cluster.change(networkPolicy={"egress": [{"to": [{"namespaceSelector": {}}], "ports": [{"port": TARGET}]}]})
        eventually(lambda: is_applied(cluster, "DomainsReady"), "the owner's rule opens the way", within=CHANGE)

        log_in_at(host_of("issuer"), networkPolicy=None)
        eventually(lambda: is_applied(cluster, "DomainsReady"), "the name of the Service needs no rule", within=CHANGE)

        # Only the proxy knows this name.
        proxy.routes["login.example.test:443"] = issuer.server_port
        log_in_at("login.example.test")
        eventually(lambda: is_applied(cluster, "DomainsReady"), "the proxy needs no rule", within=CHANGE)

        cluster.change(domains=None)
        cluster.becomes_whole(1)
    if pending(cluster):
        cluster.xmpp("erasure", "now", "--all")


@pytest.mark.slow
def test_a_blocked_key_set_for_clients_is_a_warning_that_names_the_policy(cluster: Cluster, company: tuple[Authority, Server]) -> None:
    def after_a_login() -> dict | None:
        """A member fetches keys only when a token needs them."""
        token = ".".join(base64.urlsafe_b64encode(it).decode().rstrip("=") for it in (b'{"alg":"EdDSA","kid":"1"}', b"{}", bytes(64)))
        url = f"wss://{DOMAIN}/xmpp-websocket?token={token}"
        with cluster.bed.port(cluster.namespace, "pod/xmpp-0", 5443) as port:
            plain = socket.create_connection(("127.0.0.1", port), STEP)
            with open_websocket(url, sock=plain, ssl=ssl.create_default_context(cadata=trusted), subprotocols=["xmpp"]) as stream:
                stream.send(f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{DOMAIN}' version='1.0'/>")
                stream.send(auth("ANONYMOUS", ""))
                _header, _features, _refusal = (stream.recv(STEP) for _ in range(3))
        return next((it for it in cluster.status()["conditions"] if it["type"] == "DomainsReady"), None)

    trusted = cluster.bed.read("configmap", "xmpp-trust", namespace=cluster.namespace)["data"]["ca.crt"]
    with Server(Issuer) as issuer, service(cluster.bed, "keys", 443, issuer.server_port) as address:
        issuer.certify(company[0], f"IP:{address}")
        guests = {"webSocket": {"enabled": True}, "anonymous": {"enabled": True}, "token": {"jwksUrl": f"https://{address}/keys"}}
        cluster.change(clients=guests)
        cluster.becomes_whole(1)

        message = eventually(after_a_login, "the timeout is reported", within=CHANGE)["message"]
        assert message.startswith("spec.clients.token:") and "NetworkPolicy xmpp" in message
        assert cluster.condition("Ready")["status"] == "True"

        cluster.change(networkPolicy={"egress": [{"to": [{"namespaceSelector": {}}], "ports": [{"port": TARGET}]}]})
        eventually(lambda: not after_a_login(), "the warning ends", within=CHANGE)

    cluster.change(clients=dict.fromkeys(guests), networkPolicy=None)
    cluster.becomes_whole(1)


def test_the_store_moves_to_a_database_and_a_bucket_and_is_backed_up(cluster: Cluster, bucket: tuple[dict, dict[str, bytes]]) -> None:
    def moves_to(backend: str) -> None:
        def has_moved() -> bool:
            store = cluster.xmpp("store", "show")["store"]
            return is_applied(cluster, "ChatReady") and store["backend"] == backend and not store.get("moving")

        eventually(has_moved, f"the store is in {backend}", within=CHANGE)
        assert readable(cluster) == EVERYTHING

    s3, objects = bucket
    with postgresql("dummy-password") as port, service(cluster.bed, "database", 5432, port):
        put_secret(cluster, "postgresql", uri=f"postgresql://postgres:dummy-password@{host_of('database')}/postgres")
        # The member tries a bucket before it accepts it.
        cluster.change(chat={"postgresql": {"secretName": "postgresql"}, "upload": {"s3": s3 | {"prefix": "files"}}})
        moves_to("postgresql")

        back_up(cluster, s3, "first")
        assert any(key.startswith("first/") and key.endswith(".backup") for key in objects), list(objects)

        # The manifest no longer names the database, but the member must still read and empty it.
        cluster.change(chat={"postgresql": None, "upload": None})
        moves_to("sqlite")


def attempt(cluster: Cluster, password: str) -> str:
    """What ends a login of ann at the pod itself: `success`, `failure`, the condition of a stream error, or `unreachable`."""
    trusted = cluster.bed.read("configmap", "xmpp-trust", namespace=cluster.namespace)["data"]["ca.crt"]
    try:
        with cluster.bed.port(cluster.namespace, "pod/xmpp-0", DIRECT) as port:
            with closing(Connection(socket.create_connection(("127.0.0.1", port), STEP), DOMAIN, STEP)) as client:
                client.secure(ssl.create_default_context(cadata=trusted))
                client.restart(client_header(DOMAIN))
                if local_name(answer := client.element()) == "features":
                    client.send(auth("PLAIN", f"\0ann\0{password}"))
                    answer = client.element()
    except (OSError, ValueError, Unexpected):
        return "unreachable"
    return condition_of(answer) if local_name(answer) == "error" else local_name(answer)


@pytest.mark.slow
def test_a_restore_brings_back_no_old_password_and_no_removed_user(bed: Bed, cluster: Cluster, bucket: tuple[dict, dict]) -> None:
    cluster.change(domains=[{"name": "guests.test", "anonymous": True}])
    cluster.becomes_whole(1)
    cluster.change(restoreFrom=back_up(cluster, bucket[0], "second"), domains=None)
    put_secret(cluster, "users", ann="a new password")
    eventually(lambda: pending(cluster) == {"bob", "guests.test"}, "both are out of service", within=CHANGE)
    cluster.xmpp("erasure", "now", "--all")

    where, former = ["--namespace", cluster.namespace], cluster.status()["clusterId"]
    bed.kubectl("delete", "pvc/data-xmpp-0", "pod/xmpp-0", *where, "--wait=false")
    eventually(lambda: cluster.condition("Degraded")["reason"] == "AllVolumesEmpty", "the data is lost", within=CHANGE)
    bed.kubectl("annotate", "xmc", cluster.name, f"xmppcluster.dev/start-empty={former}", *where)
    old, new = set(), set()

    def is_open() -> bool:
        old.add(attempt(cluster, PASSWORD))
        new.add(attempt(cluster, "a new password"))
        return "success" in new

    eventually(is_open, "ann logs in", within=2 * CHANGE)
    # After a SASL failure, an app would stop trying.
    assert "success" not in old and "failure" not in new, (old, new)

    cluster.becomes_whole(1)
    assert cluster.condition("Restored")["status"] == "True"
    eventually(lambda: pending(cluster) == {"bob", "guests.test"}, "both are out of service again", within=CHANGE)
    with session(cluster, password="a new password"):
        pass
    for name in ("ann", "bob"):
        with pytest.raises(Refused), session(cluster, name):
            pass

"""Users of a Secret: they come, change and go with it, and keep their history and files; and CAs of what clients show, in a ConfigMap."""

import base64
import json
import socket
import ssl
from contextlib import closing

import pytest
from chart import Operator
from chatting import DIRECT, DOMAIN, JULIET, ask, connect, juliet_at, transfer
from raw_client.protocol import Refused
from clusters import Cluster
from deadlines import MissedDeadline, with_second_try
from pki import Authority

from bed import Bed, eventually

#: Ceiling of what a change of a Secret brings about, seconds.
CHANGE = 60
#: The kubelet refreshes a volume within about a minute, a member looks every ten seconds.
REFRESHED = 180


@pytest.fixture(scope="module")
def cluster(bed, served, examples):
    """The example for clients, where passwords may be sent as they are, with browsers, chat rooms, and the services for chat."""
    cluster = Cluster(bed, served)
    text = (examples / "clients.yaml").read_text()
    browsers = "webSocket: {enabled: true, ingress: {className: nginx}}"
    text = text.replace("enabled: true", f"enabled: true\n    plain: true\n    {browsers}")
    text += "  rooms: {enabled: true, owners: [juliet@example.test]}\n  chat: {}\n  drainSeconds: 1\n"
    # With the default timing, a busy machine causes elections, and so writes of the status.
    text += "  config: {timing: {silence: 4s, election_min: 600ms, election_max: 1200ms}}\n"
    bed.create(served, "-f", "-", given=text)
    cluster.becomes_whole(3)
    return cluster


def login(cluster, name, password):
    """Whether the user gets in with that password, at the member that leads."""
    trusted = cluster.binding("cb1")["ca.crt"]
    with cluster.bed.port(cluster.namespace, f"pod/{cluster.status()['leader']}", DIRECT) as port:
        with closing(connect(port, DOMAIN, trusted)) as client:
            try:
                client.authenticate("PLAIN", f"\0{name}\0{password}")
            except Refused as refused:
                assert refused.condition in ("not-authorized", "account-disabled")
                return False
            return True


def set_users(cluster, **users):
    """Changes keys of the Secret; those without a value go."""
    encoded = {name: value and base64.b64encode(value.encode()).decode() for name, value in users.items()}
    where = ["--namespace", cluster.namespace, "--type=merge", "--patch", json.dumps({"data": encoded})]
    cluster.bed.kubectl("patch", "secret", "users", *where)


def names(cluster):
    return {user["name"] for user in cluster.xmpp("user", "list")}


def told(cluster, reason, name):
    """Waits for an Event; tries with a wrong password would make this machine wait."""
    eventually(lambda: any(name in note for note in cluster.told(reason)), f"{reason} names {name}", within=CHANGE)


def users_are(cluster, status, reason, *words):
    def so():
        found = cluster.condition("UsersReady")
        assert (found["status"], found["reason"]) == (status, reason), found
        assert all(word in found["message"] for word in words), found
        return True

    eventually(so, f"UsersReady is {status} for {reason}", within=CHANGE)


def test_the_users_of_the_secret_log_in(cluster):
    users_are(cluster, "True", "Accepted", "Secret users: 2")
    assert names(cluster) == {"juliet", "romeo"}
    assert login(cluster, "juliet", JULIET)
    assert login(cluster, "romeo", "correct horse staple")
    assert not login(cluster, "juliet", "correct horse staple")


def test_browsers_find_the_stream_and_there_are_rooms(bed, cluster):
    trust = ssl.create_default_context(cadata=cluster.binding("cb1")["ca.crt"])
    where = {"namespace": cluster.namespace}
    rule = bed.read("ingress", "xmpp-websocket", **where)["spec"]["rules"][0]
    paths = {path["path"]: path["backend"]["service"] for path in rule["http"]["paths"]}
    service = paths["/xmpp-websocket"]
    assert rule["host"] == DOMAIN and "/.well-known/host-meta" in paths and paths["/http-bind"] == service
    assert bed.read("service", service["name"], **where)["spec"]["ports"][0]["port"] == service["port"]["number"]

    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
    upgrade |= {"Sec-WebSocket-Key": base64.b64encode(bytes(16)).decode(), "Sec-WebSocket-Protocol": "xmpp"}
    with bed.port(cluster.namespace, f"pod/{cluster.status()['leader']}", service["port"]["number"]) as port:
        with socket.create_connection(("127.0.0.1", port)) as plain:
            with trust.wrap_socket(plain, server_hostname=DOMAIN) as stream:
                head = "".join(f"{name}: {value}\r\n" for name, value in ({"Host": DOMAIN} | upgrade).items())
                stream.sendall(f"GET /xmpp-websocket HTTP/1.1\r\n{head}\r\n".encode())
                assert stream.recv(100).startswith(b"HTTP/1.1 101 ")

    eventually(lambda: cluster.condition("RoomsReady")["status"] == "True", "there are rooms", within=CHANGE)
    rooms = cluster.xmpp("room", "list")
    assert (rooms["domain"], rooms["owners"]) == (f"conference.{DOMAIN}", [f"juliet@{DOMAIN}"])


def test_a_changed_value_is_a_new_password(cluster):
    set_users(cluster, romeo="a new one")
    told(cluster, "PasswordsChanged", "romeo")
    assert login(cluster, "romeo", "a new one")
    assert not login(cluster, "romeo", "correct horse staple")
    assert login(cluster, "juliet", JULIET)


def test_who_is_taken_out_is_removed_and_who_was_made_by_hand_stays(cluster):
    cluster.xmpp("user", "add", "nurse", given="angelica")
    set_users(cluster, romeo=None)
    told(cluster, "ErasureScheduled", "xmpp erasure now user/romeo")
    assert "romeo" in names(cluster) and not login(cluster, "romeo", "a new one")
    cluster.xmpp("erasure", "now", "user/romeo")
    assert names(cluster) == {"juliet", "nurse"}
    # Adopted, and let go again: the operator did not make that user.
    set_users(cluster, nurse="peter")
    told(cluster, "PasswordsChanged", "nurse")
    assert login(cluster, "nurse", "peter")
    set_users(cluster, nurse=None)
    users_are(cluster, "True", "Accepted", "Secret users: 1")
    assert names(cluster) == {"juliet", "nurse"}


def test_what_is_wrong_is_named_and_harms_nobody(bed, cluster):
    set_users(cluster, Juliet="another one")
    users_are(cluster, "False", "UserFaulty", "Secret users", "juliet", "another key")
    assert login(cluster, "juliet", JULIET)
    set_users(cluster, Juliet=None)
    users_are(cluster, "True", "Accepted")
    bed.kubectl("delete", "secret", "users", "--namespace", cluster.namespace)
    users_are(cluster, "False", "SecretMissing", "Secret users", "create it")
    eventually(lambda: cluster.told("SecretMissing"), "an Event says so", within=CHANGE)
    assert names(cluster) == {"juliet", "nurse"} and login(cluster, "juliet", JULIET)
    named = {"name": "users", "namespace": cluster.namespace}
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": named, "stringData": {"juliet": JULIET}})
    users_are(cluster, "True", "Accepted")


def writes_after_a_restart(bed: Bed, operator: Operator, cluster: Cluster) -> list[str]:
    """Kills the operator, and returns what the next one writes in its first pass."""
    _, start = bed.requests(operator.account)
    operator.kill()

    def asked(verbs):
        entries, _ = bed.requests(operator.account, since=start)
        here = (entry for entry in entries if entry.get("objectRef", {}).get("namespace") == cluster.namespace)
        return [entry["requestURI"] for entry in here if entry["verb"] in verbs]

    def passes():
        return sum(uri.endswith("/secrets/users") for uri in asked(["get"]))

    eventually(passes, "a pass read the users", within=CHANGE)
    # It has ended once another one has begun.
    before = passes()
    cluster.wake_operator()
    eventually(lambda: passes() > before, "another pass read them", within=CHANGE)
    return asked(["create", "patch", "update", "delete"])


def test_an_operator_that_begins_anew_finds_all_as_it_should_be_and_writes_nothing(bed, operator, cluster, record_property):
    def members() -> tuple[str | None, dict]:
        return cluster.status().get("leader"), cluster.condition("Ready")

    def scenario() -> None:
        cluster.becomes_whole(3)
        before = members()
        writes = writes_after_a_restart(bed, operator, cluster)
        if not writes:
            return

        # On a busy machine members elect, or answer late, and the status must tell of that.
        assert all("/status" in uri or "/events" in uri for uri in writes), writes
        assert members() != before, f"written without a cause: {writes}"
        raise MissedDeadline("a member answered too late, so the leader or the readiness changed")

    cluster.becomes_published()
    with_second_try(scenario, record_property)


def test_history_and_files_reach_a_member_with_a_new_volume(bed: Bed, cluster: Cluster) -> None:
    assert [cluster.condition(kind)["reason"] for kind in ("ChatReady", "StoreReady")] == ["Served", "Complete"]
    paths = bed.read("ingress", "xmpp-websocket", namespace=cluster.namespace)["spec"]["rules"][0]["http"]["paths"]
    assert ("/upload", "Prefix") in {(path["path"], path["pathType"]) for path in paths}
    leader, content = cluster.status()["leader"], bytes(range(256)) * 400
    with juliet_at(cluster, leader) as juliet:
        juliet.send(f"<message type='chat' to='nurse@{DOMAIN}'><body>wherefore</body></message>")
        request = f"<request xmlns='urn:xmpp:http:upload:0' filename='rose.bin' size='{len(content)}'/>"
        slot = ask(juliet, f"type='get' to='upload.{DOMAIN}'", request)
    assert transfer(cluster, leader, "PUT", slot.find(".//{*}put"), content)[0] == 201

    before = cluster.identities()
    other = next(name for name in before if name != leader)
    bed.kubectl("annotate", "pod", other, "xmppcluster.dev/replace=volume", "--namespace", cluster.namespace)
    eventually(lambda: cluster.members()[other]["id"] != before[other], f"{other} is a new member", within=CHANGE)
    cluster.becomes_whole(3)
    # Otherwise another member would answer for it.
    eventually(lambda: cluster.xmpp("store", "status", pod=other)["store"]["state"] == "complete", "its store is filled", CHANGE)
    with juliet_at(cluster, other) as juliet:
        assert ask(juliet, "type='set'", "<query xmlns='urn:xmpp:mam:2'/>").findtext(".//{*}body") == "wherefore"
    assert transfer(cluster, other, "GET", slot.find(".//{*}get")) == (200, content)


def test_no_password_is_in_status_events_logs_or_the_record(bed, operator, cluster):
    said = json.dumps(cluster.read()) + json.dumps(bed.read("events.events.k8s.io", namespace=cluster.namespace))
    said += operator.logs()
    for name in cluster.members():
        said += bed.kubectl("logs", "--namespace", cluster.namespace, name)
    record = bed.read("secret", "xmpp-user-record", namespace=cluster.namespace)["data"]
    said += base64.b64decode(record["users"]).decode()
    assert "juliet" in said and not any(word in said for word in (JULIET, "angelica", "prince of cats", "wherefore"))


@pytest.mark.slow
def test_a_ca_that_is_missing_leaves_members_alone_and_another_one_needs_no_restart(bed, cluster, tmp_path):
    before = cluster.uids()
    cluster.change(clients={"clientCA": {"configMapRef": {"name": "people-ca"}}})

    def missing():
        found = cluster.condition("CertificatesReady")
        return found["reason"] == "ConfigMapMissing" and "ConfigMap people-ca" in found["message"]

    eventually(missing, "the condition names the ConfigMap", within=CHANGE)
    assert cluster.uids() == before
    first, second = Authority(tmp_path, "first"), Authority(tmp_path, "second")

    def give(authority):
        named = {"name": "people-ca", "namespace": cluster.namespace}
        data = {"ca.crt": authority.certificate.read_text()}
        bed.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": named, "data": data})

    for authority in (first, second):
        authority.issue(f"of-{authority.certificate.stem}", "otherName:1.3.6.1.5.5.7.8.5;UTF8:juliet@example.test")

    def shows(authority):
        files = [tmp_path / f"of-{authority.certificate.stem}.{end}" for end in ("crt", "key")]
        trusted = cluster.binding("cb1")["ca.crt"]
        with bed.port(cluster.namespace, f"pod/{cluster.status()['leader']}", DIRECT) as port:
            with closing(connect(port, DOMAIN, trusted, files)) as client:
                client.authenticate("EXTERNAL", "")
                return True

    give(first)
    eventually(lambda: "clients-ca.crt" in config(bed, cluster), "members are given the CA", within=CHANGE)
    cluster.becomes_whole(3)
    eventually(lambda: shows(first), "juliet needs no password", within=CHANGE)
    before = cluster.uids()
    give(second)
    eventually(lambda: shows(second), "a certificate of the new CA is taken", within=REFRESHED)
    assert cluster.uids() == before


def config(bed, cluster):
    return bed.read("configmap", f"{cluster.name}-config", namespace=cluster.namespace)["data"]

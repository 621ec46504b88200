"""The operator among real neighbours: cert-manager, ExternalDNS, Traefik as Ingress and as Gateway, and SeaweedFS as S3.

They are processes of this machine, which ../neighbours/build gets.
"""

import json
import os
import re
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest
from clusters import Cluster
from dependencies import host_of, service
from outside import MACHINE, OUTSIDER, Zone, callbridge
from pki import Authority
from websockets.sync.client import connect

from bed import MANUAL, SCRIPTS, Bed, eventually, example, run

# Another file of stories has other versions of the same CRDs.
pytestmark = [
    pytest.mark.slow,
    pytest.mark.alone,
    pytest.mark.own("the programs run on this machine, and need a route to pods"),
    pytest.mark.no_label_rule("cert-manager does not label the Secret of its next key"),
]

#: Ceiling of what a change brings about, seconds.
EFFECT = 120
#: The domain of the manual's ServersTransport.
DOMAIN = "meet.example.test"
#: Ports of Traefik, and of the S3 of SeaweedFS.
PROXY, STORE = 18443, 8333
SPEC = {
    "domain": DOMAIN,
    "replicas": 1,
    "bridges": [{"name": "cb1"}],
    "tls": {"issuerRef": {"name": "own"}},
    "expose": {"type": "nodePort", "dnsEndpoint": True},
    "clients": {
        "enabled": True,
        "anonymous": {"enabled": True},
        "webSocket": {"enabled": True, "ingress": {"tlsSecretName": "xmpp-issued"}},
    },
    "rooms": {"enabled": True},
}


@pytest.fixture(scope="module")
def programs(bed: Bed) -> Iterator[Path]:
    """The folder of the programs. The API server knows their kinds."""
    folder = Path(run(SCRIPTS / "neighbours/build").strip())
    bed.kubectl("apply", "--server-side", "-f", folder / "kinds")
    bed.kubectl("wait", "--for=condition=Established", "-f", folder / "kinds")
    yield folder / "bin"
    bed.kubectl("delete", "-f", folder / "kinds", within=120)


@contextmanager
def running(*command: str | Path) -> Iterator[None]:
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.kill()


def thing(version: str, kind: str, namespace: str, name: str, **fields: object) -> dict:
    return {"apiVersion": version, "kind": kind, "metadata": {"namespace": namespace, "name": name}} | fields


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"), "authority")


@pytest.fixture(scope="module")
def cluster(bed: Bed, programs: Path, served: str, authority: Authority) -> Iterator[Cluster]:
    """A cluster whose certificate cert-manager has issued."""
    pair = {"tls.crt": authority.certificate.read_text(), "tls.key": authority.key.read_text()}
    bed.apply(
        thing("v1", "Secret", served, "authority", stringData=pair),
        thing("cert-manager.io/v1", "Issuer", served, "own", spec={"ca": {"secretName": "authority"}}),
    )
    with running(programs / "cert-manager"):
        cluster = Cluster(bed, served).create(**SPEC)
        cluster.becomes_whole(1)
        yield cluster


def secured(authority: Authority, host: str, port: int | str) -> ssl.SSLSocket:
    trust = ssl.create_default_context(cafile=authority.certificate)
    return trust.wrap_socket(socket.create_connection((host, int(port)), timeout=20), server_hostname=DOMAIN)


def test_members_take_each_certificate_of_cert_manager_without_a_restart(
    bed: Bed, cluster: Cluster, authority: Authority
) -> None:
    def shown() -> bytes:
        with secured(authority, *cluster.members()["xmpp-0"]["address"].split(":")) as stream:
            return stream.getpeercert(binary_form=True)

    first, pods = eventually(shown, "the member has a certificate of the issuer", EFFECT), cluster.uids()
    bed.kubectl("delete", "secret", "xmpp-issued", "--namespace", cluster.namespace)
    eventually(lambda: shown() != first, "the member has the next one", within=EFFECT)
    cluster.becomes_whole(1)

    rooms = f"conference.{DOMAIN}"
    cluster.change(federation={"mode": "List", "allow": ["other.test"], "roomServices": [rooms]})
    try:
        eventually(lambda: cluster.condition("FederationReady")["status"] == "True", "the cluster federates", within=2 * EFFECT)
        eventually(lambda: rooms.encode() in shown(), "the certificate names the room service", within=EFFECT)
    finally:
        cluster.change(federation=None)
    cluster.becomes_whole(1, within=2 * EFFECT)
    assert cluster.uids() == pods


def test_a_bridge_outside_registers_by_what_external_dns_publishes(
    programs: Path, cluster: Cluster, tmp_path: Path
) -> None:
    flags = re.search("`(--source=crd .+?)`", MANUAL)[1].split()
    flags += ["--provider=inmemory", f"--inmemory-zone={DOMAIN}", "--policy=sync"]
    published = run(programs / "external-dns", *flags, "--kubeconfig", os.environ["KUBECONFIG"]).splitlines()
    assert {line for line in published if " TXT " not in line} == set(cluster.status()["dns"]["zone"])
    with (
        closing(Zone(lambda: published, MACHINE)) as zone,
        callbridge(tmp_path / "cb1", cluster.binding("cb1"), zone.address, "--probe", within=OUTSIDER) as bridge,
    ):
        assert bridge.process.wait(EFFECT) == 0, bridge.log.read_text()


def a_guest_enters_a_room(programs: Path, cluster: Cluster, authority: Authority, *providers: str) -> None:
    """Does what a browser does, by way of a Traefik with these providers."""
    flags = ["--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
    flags += [f"--entryPoints.secure.address=127.0.0.1:{PROXY}", "--entryPoints.secure.http.tls=true"]

    def discovered() -> str:
        with closing(HTTPConnection(DOMAIN)) as page:
            page.sock = secured(authority, "127.0.0.1", PROXY)
            page.request("GET", "/.well-known/host-meta.json")
            answer = page.getresponse()
            assert answer.status == 200
            return json.load(answer)["links"][0]["href"]

    opening = f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{DOMAIN}' version='1.0'/>"
    room = f"{providers[0]}@conference.{DOMAIN}"
    dialogue = [
        (opening, "ANONYMOUS"),
        ("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='ANONYMOUS'/>", "<success"),
        (opening, "xmpp-bind"),
        ("<iq xmlns='jabber:client' type='set' id='1'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>", "<jid>"),
        (f"<presence xmlns='jabber:client' to='{room}/ana'><x xmlns='http://jabber.org/protocol/muc'/></presence>", "muc#user"),
    ]
    eventually(lambda: cluster.condition("RoomsReady")["status"] == "True", "there are rooms", within=EFFECT)
    with running(programs / "traefik", *flags, *(f"--providers.{name}=true" for name in providers)):
        address = eventually(discovered, "Traefik leads to the member", within=60)
        assert address == f"wss://{DOMAIN}/xmpp-websocket"
        plain = socket.create_connection(("127.0.0.1", PROXY))
        trust = ssl.create_default_context(cafile=authority.certificate)
        with connect(address, sock=plain, ssl=trust, subprotocols=["xmpp"]) as stream:
            for said, awaited in dialogue:
                stream.send(said)
                while awaited not in stream.recv(timeout=20):
                    pass
            assert providers[0] in json.dumps(cluster.xmpp("room", "list"))


def test_a_guest_enters_a_room_by_the_ingress(bed: Bed, programs: Path, cluster: Cluster, authority: Authority) -> None:
    bed.create(cluster.namespace, "-f", "-", given=example("kind: ServersTransport"))
    a_guest_enters_a_room(programs, cluster, authority, "kubernetesingress", "kubernetescrd")


def test_a_guest_enters_a_room_by_a_gateway(bed: Bed, programs: Path, cluster: Cluster, authority: Authority) -> None:
    version, namespace = "gateway.networking.k8s.io/v1", cluster.namespace
    listener = {"name": "secure", "protocol": "HTTPS", "port": PROXY, "tls": {"certificateRefs": [{"name": "xmpp-issued"}]}}
    bed.apply(
        thing(version, "GatewayClass", "", "traefik", spec={"controllerName": "traefik.io/gateway-controller"}),
        thing(version, "Gateway", namespace, "public", spec={"gatewayClassName": "traefik", "listeners": [listener]}),
    )
    cluster.change(clients={"webSocket": {"ingress": None, "httpRoute": {"parentRefs": [{"name": "public"}]}}})
    cluster.becomes_whole(1)
    a_guest_enters_a_room(programs, cluster, authority, "kubernetesgateway")


@pytest.fixture
def bucket(bed: Bed, programs: Path, authority: Authority, tmp_path: Path) -> Iterator[dict]:
    """A bucket of SeaweedFS behind TLS, as a spec names it. Its key is `xmpp`, with the secret `right`."""
    authority.issue("store", f"DNS:{host_of('seaweedfs')}")
    pair = authority.certificate.with_name("store")
    user = {"name": "xmpp", "credentials": [{"accessKey": "xmpp", "secretKey": "right"}], "actions": ["Admin"]}
    (tmp_path / "users").write_text(json.dumps({"identities": [user]}))
    flags = [f"-dir={tmp_path}", f"-ip={MACHINE}", f"-ip.bind={MACHINE}", "-master.telemetry=false"]
    flags += ["-master.volumeSizeLimitMB=16", "-volume.max=32", "-s3", f"-s3.port={STORE}", f"-s3.config={tmp_path}/users"]
    flags += [f"-s3.cert.file={pair}.crt", f"-s3.key.file={pair}.key"]
    endpoint = f"https://{host_of('seaweedfs')}"
    with running(programs / "weed", "server", *flags), service(bed, "seaweedfs", 443, STORE):
        eventually(lambda: socket.create_connection((MACHINE, STORE)), "SeaweedFS listens", within=EFFECT).close()
        run(programs / "weed", "shell", f"-master={MACHINE}:9333", given="s3.bucket.create -name backups\n")
        trust = {"configMapRef": {"name": "xmpp-trust"}}
        yield {"bucket": "backups", "prefix": "calls", "endpoint": endpoint, "ca": trust, "credentialsRef": {"name": "store"}}


def test_a_backup_in_a_bucket_begins_a_new_cluster(bed: Bed, cluster: Cluster, bucket: dict) -> None:
    def give(secret: str) -> None:
        keys = {"AWS_ACCESS_KEY_ID": "xmpp", "AWS_SECRET_ACCESS_KEY": secret, "secret": "correct horse battery staple"}
        bed.apply(thing("v1", "Secret", cluster.namespace, "store", stringData=keys))

    give("right")
    cluster.xmpp("user", "add", "juliet", given="correct horse 1\n")
    place = {"s3": bucket, "passphraseRef": {"name": "store"}}
    cluster.change(backup=place | {"schedule": "* * * * *"})
    eventually(lambda: cluster.status()["backup"]["lastSuccessTime"], "a backup was made", within=EFFECT)
    cluster.change(backup=None)

    give("wrong")
    restored = Cluster(bed, cluster.namespace, "restored").create(domain=DOMAIN, replicas=1, restoreFrom=place)
    eventually(lambda: "AWS_SECRET_ACCESS_KEY" in restored.condition("Restored")["message"], "the key is named", EFFECT)
    give("right")
    restored.becomes_whole(1)
    assert [user["name"] for user in restored.xmpp("user", "list")] == ["juliet"]

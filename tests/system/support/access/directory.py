"""Serves the entries of the model by OpenLDAP, a hook or an OpenID Connect issuer, on loopback."""

import json
import threading
from contextlib import ExitStack
from functools import cached_property
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count

from directories import BASE, SEARCHER, SECRET, Slapd, dn, group, person
from harness import Cluster
from issuers import MockIssuer

from .model import Model
from .model_directory import Entry
from .model_groups import TEAM


class Directories:
    """Each server starts at its first use, and ends with `stack`."""

    def __init__(self, cluster: Cluster, model: Model, stack: ExitStack) -> None:
        self.cluster, self.model, self.entries, self.stack = cluster, model, model.entries, stack
        self.ldap_group: str | None = None
        self.ldap_members: list[str] = []
        self.in_ldap: dict[str, Entry] = {}
        self.intervals = count(3600)

    def settings(self, kind: str) -> dict:
        """Those of LDAP differ each time, which makes the node synchronise at once."""
        if kind == "oidc":
            return {"oidc": {"issuer": self.issuer.url, "audiences": ["xmpp"], "shared_groups": ["*"]}}
        if kind != "ldap":
            return {"hook": {"url": f"http://localhost:{self.hook.server_port}/{kind}", "secret": SECRET}}

        self.update_ldap()
        server = {"urls": [self.slapd.url], "tls": "off", "base": BASE, "bind_dn": SEARCHER, "bind_password": SECRET}
        return {"ldap": server | {"id_attribute": "employeeNumber", "shared_groups": f"(cn={TEAM})", "sync_seconds": next(self.intervals)}}

    def token(self, name: str, secret: str) -> str:
        """The issuer's token for the right secret, or else the secret itself."""
        entry = self.entries.get(name)
        return self.issuer.token(name, sub=secret, groups=_groups(entry)) if entry == Entry(secret) else secret

    def update_ldap(self) -> None:
        self._update_people()
        self._update_group()

    def _update_group(self) -> None:
        entry = f"dn: cn={TEAM},ou=groups,{BASE}\n"
        # A group needs a member, who need not exist.
        members = ["nobody", *(name for name, it in self.entries.items() if it.group)]
        if self.ldap_group != self.model.directory_group:
            removal = f"{entry}changetype: delete\n\n" if self.ldap_group else ""
            self.slapd.change(removal + group(TEAM, "member", *members))
        elif members != self.ldap_members:
            self.slapd.change(f"{entry}changetype: modify\nreplace: member\n" + "".join(f"member: {dn(it)}\n" for it in members))
        self.ldap_group, self.ldap_members = self.model.directory_group, members

    def _update_people(self) -> None:
        wanted = {name: it for name, it in self.entries.items() if it.status != "deleted"}
        if wanted == self.in_ldap:
            return

        changes = [f"dn: {dn(name)}\nchangetype: delete\n\n" for name in self.in_ldap]
        for name, entry in wanted.items():
            expiry = f"objectClass: shadowAccount\nshadowExpire: {int(entry.status == 'closed')}\n"
            changes.append(person(name, f"{expiry}employeeNumber: {entry.person}\nuserPassword: {entry.person}\n"))
        self.slapd.change("".join(changes))
        self.in_ldap = wanted

    @cached_property
    def slapd(self) -> Slapd:
        # The node's clock runs ahead, so it must not compare it with the times of entries.
        hidden = "access to attrs=modifyTimestamp by * none\n"
        bystander = person("bystander", "employeeNumber: 0\n")
        server = Slapd(self.cluster.directory / "ldap", self.cluster.port + 20, self.cluster.authority, bystander, hidden)
        self.stack.callback(server.kill)
        return server

    @cached_property
    def issuer(self) -> MockIssuer:
        return self.stack.enter_context(MockIssuer(self.cluster.port + 22))

    @cached_property
    def hook(self) -> HTTPServer:
        server = self.stack.enter_context(HTTPServer(("127.0.0.1", self.cluster.port + 23), _Hook))
        server.entries = self.entries
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.stack.callback(server.shutdown)
        return server


def _groups(entry: Entry) -> list[str]:
    return [TEAM] if entry.group else []


class _Hook(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        asked = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if self.headers["authorization"] != f"Bearer {SECRET}":
            return self.send_error(401)

        entry = self.server.entries.get(asked["user"])
        if entry == Entry(asked["password"]):
            answer = {"result": "yes", "groups": _groups(entry)} | ({"user_id": entry.person} if self.path == "/hook" else {})
        else:
            answer = {"result": "gone" if entry and entry.status != "open" else "no"}

        body = json.dumps(answer).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass

"""Requests to the admin API at a node's socket, as any HTTP client makes them, and many users by the request `import`."""

import base64
import hashlib
import hmac
from typing import Any

from harness import Node

#: The password of all users that `populate` makes.
PASSWORD = "correct horse"


def call(node: Node, request: str, /, **fields: object) -> dict[str, Any]:
    """The answer to a request that must succeed."""
    status, answer = node.exchange(request, fields)
    assert status == 200, answer
    return answer


def scram_keys(digest: str) -> dict[str, object]:
    """The keys of `PASSWORD`, as `import` takes them."""
    salt, iterations = b"the salt of all users", 4096
    salted = hashlib.pbkdf2_hmac(digest, PASSWORD.encode(), salt, iterations)
    stored, server = hashlib.new(digest, hmac.digest(salted, b"Client Key", digest)).digest(), hmac.digest(salted, b"Server Key", digest)
    keys = {name: base64.b64encode(value).decode() for name, value in (("salt", salt), ("stored_key", stored), ("server_key", server))}
    return {"iterations": iterations, **keys}


def populate(node: Node, addresses: list[str]) -> None:
    """Imports users that have keys for SCRAM-SHA-256 only."""
    data = {"user": {"scram_sha_256": scram_keys("sha256")}}
    for first in range(0, len(addresses), 2000):
        records = [{"owner": address, "data": data} for address in addresses[first : first + 2000]]
        assert not call(node, "import", records=records)["left_out"]


def pages(node: Node, kind: str, **search: object) -> list[list[str]]:
    """The names on each page of a search for `users` or `rooms`."""
    found = []
    while True:
        page = call(node, f"find_{kind}", **search)
        found.append([it["name"] for it in page[kind]])
        if "next" not in page:
            return found
        search["after"] = page["next"]

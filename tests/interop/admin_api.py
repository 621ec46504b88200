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


def populate(node: Node, addresses: list[str]) -> None:
    """Imports users that have keys for SCRAM-SHA-256 only."""
    salt = b"the salt of all users"
    salted = hashlib.pbkdf2_hmac("sha256", PASSWORD.encode(), salt, 4096)
    stored, server = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest(), hmac.digest(salted, b"Server Key", "sha256")
    keys = {name: base64.b64encode(value).decode() for name, value in (("salt", salt), ("stored_key", stored), ("server_key", server))}
    data = {"user": {"scram_sha_256": {"iterations": 4096, **keys}}}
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

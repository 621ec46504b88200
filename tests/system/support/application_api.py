"""A back end that makes requests with the token of an application."""

import json
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from foreign import made, run
from harness import Node
from node import Json
from uploads import Answer, Web

OPENAPI = Path(__file__).parents[3] / "docs/application-openapi.json"
SCOPES = ["users", "rooms", "send", "send_as", "history", "events", "erase"]


def python_with_judges() -> Path:
    """A Python that has the third-party tools for the OpenAPI file."""

    def make(place: Path) -> None:
        run(sys.executable, "-m", "venv", "venv", cwd=place)
        run(place / "venv/bin/python", "-m", "pip", "install", "--quiet", "-r", "requirements.txt", cwd=place, tries=3)

    return made("openapi", [Path(__file__).parents[1] / "interop/bots/openapi/requirements.txt"], make) / "venv/bin/python"


@dataclass(frozen=True)
class BackEnd:
    node: Node
    token: str

    @classmethod
    def add(cls, node: Node, name: str, **settings: object) -> Self:
        """A new application, by default with a rate limit that no test reaches."""
        application = {"name": name, "requests_per_second": 100_000} | settings
        return cls(node, node.ask("put_application", {"application": application})["token"])

    @property
    def url(self) -> str:
        return "https://%s:%d" % self.node.websocket

    def raw(self, request: str, body: object, method: str = "POST") -> Answer:
        return Web(self.node).ask_now(method, f"{self.url}/api/v1/{request}", body=body, Authorization=f"Bearer {self.token}")

    def exchange(self, request: str, **fields: object) -> tuple[int, Json]:
        answer = self.raw(request, json.dumps(fields).encode())
        return answer.status, json.loads(answer.body)

    def status(self, request: str, **fields: object) -> int:
        return self.exchange(request, **fields)[0]

    def ask(self, request: str, **fields: object) -> Json:
        """The answer to a request that must succeed."""
        status, answer = self.exchange(request, **fields)
        assert status == 200, (request, answer)
        return answer

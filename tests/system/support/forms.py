"""A browser without JavaScript, which reads pages and sends their forms as HTML prescribes."""

import http.client
import re
import ssl
from contextlib import closing
from dataclasses import dataclass
from html.parser import HTMLParser
from urllib.parse import urlencode

from harness import CEILING, Node
from web import log_in, passwd


@dataclass
class Field:
    name: str
    #: The type of an input, or the name of another element.
    kind: str
    value: str
    is_checked: bool
    is_invalid: bool
    options: list[str]

    @property
    def state(self) -> str:
        return "" if self.kind == "checkbox" and not self.is_checked else self.value


class Page(HTMLParser):
    """The text and the links of `main`, and its form that posts."""

    def __init__(self, url: str, status: int, source: str, is_download: bool = False) -> None:
        super().__init__()
        self.url, self.status, self.source, self.is_download = url, status, source, is_download
        self.links, self.fields, self.action, self.words = [], [], None, []
        self.is_in_form = self.is_in_textarea = False
        main = re.search(r"<main.*</main>", source, re.DOTALL)
        self.feed(main[0] if main else "")
        self.text = " ".join("".join(self.words).split())

    def handle_starttag(self, tag: str, attributes: list) -> None:
        at = dict(attributes)
        if tag not in {"a", "bdi", "code", "strong"}:
            self.words.append(" ")

        if tag == "a":
            self.links.append(at["href"])
        elif tag == "form" and at.get("method") == "post":
            assert self.action is None, f"{self.url} has two forms"
            self.action, self.is_in_form = at.get("action", self.url), True
        elif self.is_in_form and tag == "option":
            select = self.fields[-1]
            select.options.append(at["value"])
            select.value = at["value"] if "selected" in at else select.value or select.options[0]
        elif self.is_in_form and tag in {"input", "select", "textarea"}:
            kind = at.get("type", tag)
            value = at.get("value", "on" if kind == "checkbox" else "")
            self.fields.append(Field(at["name"], kind, value, "checked" in at, at.get("aria-invalid") == "true", []))
            self.is_in_textarea = tag == "textarea"

    def handle_endtag(self, tag: str) -> None:
        self.is_in_form &= tag != "form"
        self.is_in_textarea = False

    def handle_data(self, data: str) -> None:
        if self.is_in_textarea:
            self.fields[-1].value += data
        else:
            self.words.append(data)

    @property
    def visible(self) -> dict[str, Field]:
        return {it.name: it for it in self.fields if it.kind != "hidden"}

    @property
    def invalid(self) -> Field | None:
        return next((it for it in self.fields if it.is_invalid), None)

    def body(self, typed: dict[str, str | bool]) -> str:
        """What the form sends after these fields were typed into, checked or cleared."""
        assert set(typed) <= set(self.visible), f"{self.url} has the fields {list(self.visible)}: {self.text}"
        pairs = []
        for it in self.fields:
            value = it.state if it.kind == "hidden" else typed.get(it.name, it.state)
            if it.kind != "checkbox":
                pairs.append((it.name, re.sub(r"\r?\n", "\r\n", value)))
            elif value:
                pairs.append((it.name, it.value))
        return urlencode(pairs)


class Visitor:
    def __init__(self, address: tuple[str, int], cookie: str = "") -> None:
        self.address, self.cookie = address, cookie
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    @classmethod
    def of(cls, node: Node, name: str = "boss", role: str = "admin") -> "Visitor":
        passwd(node.binaries, node.socket.parent, name=name, role=role)
        return cls(node.web, log_in(node.web, name))

    def begin(self, url: str, body: str | None = None) -> http.client.HTTPSConnection:
        connection = http.client.HTTPSConnection(*self.address, context=self.tls, timeout=12 * CEILING)
        headers = {"cookie": self.cookie, "content-type": "application/x-www-form-urlencoded"}
        connection.request("GET" if body is None else "POST", url, body, headers)
        return connection

    def open(self, url: str, body: str | None = None) -> Page:
        with closing(self.begin(url, body)) as connection:
            answer = connection.getresponse()
            content = answer.read()
        if answer.status == 303:
            return self.open(answer.headers["location"])
        is_download = "content-disposition" in answer.headers
        return Page(url, answer.status, "" if is_download else content.decode(), is_download)

    def send(self, page: Page | str, typed: dict[str, str | bool] | None = None, /, **more: str | bool) -> Page:
        page = self.open(page) if isinstance(page, str) else page
        assert page.action, f"{page.url} has no form: {page.text}"
        return self.open(page.action, page.body((typed or {}) | more))

"""HTTP File Upload."""

import http.client
import ipaddress
import ssl
import urllib.parse
from contextlib import closing
from dataclasses import dataclass

from .client import INFO, ITEMS, PATIENCE, Client, Element, Site, case, expect, refused

UPLOAD = "urn:xmpp:http:upload:0"
CONTENT = b"<script>alert(1)</script>"


def ask(client: Client, size: int, name: str = "a.txt", kind: str = "text/plain") -> Element:
    request = f"<request xmlns='{UPLOAD}' filename='{name}' size='{size}' content-type='{kind}'/>"
    return client.ask("get", request, f"upload.{client.site.domain}")


@dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes


class Slot:
    """A slot for `CONTENT`."""

    def __init__(self, site: Site, name: str = "a.txt", kind: str = "text/plain") -> None:
        self.site, self.kind = site, kind
        granted = Client.result(ask(site.people(1)[0], len(CONTENT), name, kind))
        self.put_url, self.url = (granted.find(f".//{{*}}{it}").get("url") for it in ("put", "get"))
        self.headers = {it.get("name"): it.text for it in granted.iterfind(".//{*}header")}

    def request(self, method: str, url: str, headers: dict[str, str], body: bytes | None = None) -> Answer:
        parts, trust = urllib.parse.urlsplit(url), ssl.create_default_context(cafile=self.site.clients.ca)
        expect(parts.scheme == "https" and ipaddress.ip_address(parts.hostname).is_loopback, f"a URL at {parts.scheme}://{parts.hostname}")
        with closing(http.client.HTTPSConnection(parts.netloc, context=trust, timeout=PATIENCE)) as connection:
            connection.request(method, url.partition(parts.netloc)[2], body, headers)
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())

    def put(self, content: bytes = CONTENT, kind: str = "") -> int:
        return self.request("PUT", self.put_url, self.headers | {"Content-Type": kind or self.kind}, content).status

    def get(self, **headers: str) -> Answer:
        return self.request("GET", self.url, headers)

    def filled(self) -> "Slot":
        expect((status := self.put()) == 201, f"status {status}")
        return self


@case("XEP-0363, 3", "SHOULD")
def discovery_and_errors_report_the_maximum_file_size(site: Site) -> None:
    (ann,), service = site.people(1), f"upload.{site.domain}"
    expect(ann.get(f"<query xmlns='{ITEMS}'/>", site.domain).find(f".//{{*}}item[@jid='{service}']") is not None, "not listed")
    limit = ann.get(f"<query xmlns='{INFO}'/>", service).findtext(".//{*}field[@var='max-file-size']/{*}value")
    expect(limit, "no limit")
    refused(answer := ask(ann, int(limit) + 1), "not-acceptable")
    expect(answer.findtext(".//{*}file-too-large/{*}max-file-size") == limit, "no file-too-large")


@case("XEP-0363, 7", "MUST")
def a_file_is_served_after_its_upload_and_not_before(site: Site) -> None:
    slot = Slot(site)
    expect((status := slot.get().status) >= 400, f"status {status} before")
    expect(slot.filled().get().body == CONTENT, "other content")


@case("XEP-0363, 4", "SHOULD")
def the_URL_keeps_the_name_of_a_file(site: Site) -> None:
    slot = Slot(site, "très cool.txt").filled()
    expect(slot.url.endswith("/tr%C3%A8s%20cool.txt"), slot.url.rpartition("/")[2])


@case("XEP-0363, 4", "care")
def a_negative_size_is_refused(site: Site) -> None:
    refused(ask(site.people(1)[0], -1))


@case("XEP-0363, 7", "MUST")
def an_upload_with_the_wrong_length_is_rejected(site: Site) -> None:
    for content in CONTENT + b"x", CONTENT[1:]:
        expect((status := Slot(site).put(content)) >= 400, f"status {status}")


@case("XEP-0363, 7", "SHOULD")
def an_upload_with_the_wrong_content_type_is_rejected(site: Site) -> None:
    expect((status := Slot(site).put(kind="text/html")) >= 400, f"status {status}")


@case("XEP-0363, 7", "care")
def a_file_cannot_be_replaced(site: Site) -> None:
    slot = Slot(site).filled()
    slot.put(CONTENT[::-1])
    expect(slot.get().body == CONTENT, "it is replaced")


@case("XEP-0363, 8", "SHOULD")
def web_pages_from_other_origins_can_upload_and_download(site: Site) -> None:
    slot, origin = Slot(site), "https://chat.example.test"
    allowed = slot.request("OPTIONS", slot.put_url, {"Origin": origin, "Access-Control-Request-Method": "PUT"}).headers
    expect("PUT" in allowed.get("Access-Control-Allow-Methods", ""), "no CORS")
    expect(slot.filled().get(Origin=origin).headers["Access-Control-Allow-Origin"] in ("*", origin), "no CORS for downloads")


@case("XEP-0363, 9.1", "care")
def an_uploaded_file_cannot_run_as_a_web_page(site: Site) -> None:
    headers = Slot(site, "a.html", "text/html").filled().get().headers
    expect("attachment" in headers.get("Content-Disposition", "") or "'none'" in headers.get("Content-Security-Policy", ""), "it does")


@case("XEP-0363, 7", "care")
def range_requests_are_supported(site: Site) -> None:
    answer = Slot(site).filled().get(Range="bytes=2-5")
    expect((answer.status, answer.body) == (206, CONTENT[2:6]), f"status {answer.status}")

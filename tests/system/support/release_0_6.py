"""Nodes of release 0.6.0: adds the state of level 8 to the data of `release_0_5`, and reads it back with any release."""

import http.client
import json
import ssl
import time
from contextlib import closing
from typing import Any, ClassVar

import belongings
from former_servers import DOMAIN, ROOMS, Client
from harness import CEILING, Node, wait_until
from release_0_5 import Level7Cluster

from chat.pep import publication  # isort: skip

PUBSUB = f"pubsub.{DOMAIN}"
NOTE = "<note xmlns='urn:example:note'>{}</note>"
#: Seconds for which a node surely keeps an invitation.
INVITATION = 29 * 86400


class Level8Cluster(Level7Cluster):
    version, commit, level, database_port = "0.6.0", "617a120", 8, 14993
    after_restore: ClassVar[dict[str, object]] = {"invitations": []}

    def add_numbered_state(self, number: int) -> None:
        super().add_numbered_state(number)
        host = self.nodes[0]
        for name in "editor", "trainee":
            self.add_user(f"{name}{number}")
        editor = Client(self.site(host), f"editor{number}@{DOMAIN}")

        self.add_feed(editor, number)
        self.add_conversation(editor, number)
        editor.end()

        self.add_closed_domain(number)
        self.add_refused_hook(number)
        host.printed(f"app add desk{number} --scopes rooms --private-rooms")
        host.printed(f"group add crew{number} --member editor{number}")
        host.printed(f"group rename crew{number} team{number}")
        host.ask("set_profile", {"name": f"editor{number}", "nickname": f"Édith {number}", "avatar": belongings.PHOTO})
        host.ask("put_operator_record", {"name": f"record{number}", "value": f"Grüße {number}"})

    def add_feed(self, editor: Client, number: int) -> None:
        """A node of the publish-subscribe service has a whitelist, a subscriber, and items of its owner and of an administrator."""
        host, node = self.nodes[0], f"news{number}"
        host.printed(f"chat set --with pubsub --pubsub-creator editor{number}@{DOMAIN}")
        people = f"--owner editor{number} --member mate{number} --subscribe mate{number} --outcast trainee{number}"
        host.printed(f"pubsub add {node} --title News --access whitelist --max-items 5 {people}")

        for name in "first", "retracted":
            host.printed(f"pubsub publish {node} --id {name}", NOTE.format(name))
        editor.set(publication("own", node, NOTE.format(belongings.TEXT)), PUBSUB)
        host.printed(f"pubsub retract {node} retracted")

    def add_conversation(self, editor: Client, number: int) -> None:
        """Of its three messages, one is read and one is deleted for everyone. Then their recipient is renamed."""
        host, trainee = self.nodes[0], Client(self.site(self.nodes[0]), f"trainee{number}@{DOMAIN}").available()
        editor.tell(trainee, "read", "deleted", "unread")
        trainee.end()

        ids = {body: name for name, _, _, body, _ in belongings.archive(editor)}
        own = host.ask("find_messages", {"owner": trainee.bare})["messages"]
        host.ask("mark_read", {"name": trainee.bare, "with": editor.bare, "id": next(it["id"] for it in own if it["text"] == "read")})
        host.ask("delete_message", {"owner": editor.bare, "id": ids["deleted"], "for_everyone": True})
        host.printed(f"user rename trainee{number} author{number} --yes")

    def add_closed_domain(self, number: int) -> None:
        """It has all switches of self-service, and an invitation for several people."""
        host, domain = self.nodes[0], f"closed{number}.test"
        switches = "--search --self-removal --multi-use-invitations"
        host.printed(f"domain add {domain} --passwords --reach contacts --reach-also editor{number}@{DOMAIN} {switches}")
        self.add_user(f"inmate@{domain}")
        host.printed(f"user invite --domain {domain} --uses {number + 2} --valid-for 30d")

    def add_refused_hook(self, number: int) -> None:
        host = self.nodes[0]
        hook = host.xmpp("app", "add", f"alerts{number}", "--post-to", f"office{number}@{ROOMS}")

        trust = ssl.create_default_context(cafile=self.ca)
        with closing(http.client.HTTPSConnection(*host.websocket, context=trust, timeout=CEILING)) as connection:
            connection.request("POST", f"/api/hook/{hook['token']}", "{}")
            assert connection.getresponse().status == 400
        wait_until(lambda: "refusal" in host.printed(f"-o json app show alerts{number}"), "the refusal is recorded")

    def seen(self, host: Node, file: str) -> dict[str, object]:
        found = super().seen(host, file) | {
            "pubsub": host.ask("show_pubsub", {}),
            "operator records": host.ask("list_operator_records", {}),
            "invitations": host.xmpp("user", "invitation", "list")["invitations"],
        }
        return json.loads(json.dumps(found, default=str))

    def numbered_state(self, host: Node, number: int) -> dict[str, object]:
        mate, author = (Client(self.site(host), f"{name}{number}@{DOMAIN}") for name in ("mate", "author"))
        card = mate.get("<vCard xmlns='vcard-temp'/>", f"editor{number}@{DOMAIN}")
        refusal = mate.ask("get", "<vCard xmlns='vcard-temp'/>", f"inmate@closed{number}.test")

        found = {
            "feeds": (host.xmpp("pubsub", "show", f"news{number}"), belongings.node(mate, f"news{number}", PUBSUB)),
            "conversations": [host.ask("list_conversations", {"name": f"{name}{number}"}) for name in ("editor", "author")],
            "history after a rename": host.ask("find_messages", {"owner": f"editor{number}@{DOMAIN}", "with": author.bare}),
            "deletions": belongings.archive(author),
            "profiles": [card.findtext(f".//{{*}}{name}") for name in ("NICKNAME", "BINVAL")],
            "closed domains": refusal.find("{*}error")[0].tag,
            "memberships": host.xmpp("group", "show", f"team{number}"),
            "hook refusals": host.xmpp("app", "show", f"alerts{number}")["last_refusal"],
        }
        for client in mate, author:
            client.end()
        return super().numbered_state(host, number) | found

    def unexpired(self, expected: dict[str, Any]) -> dict[str, object]:
        has_expired = time.time() > expected["began"] + INVITATION
        return {name: it for name, it in super().unexpired(expected).items() if not (has_expired and name == "invitations")}

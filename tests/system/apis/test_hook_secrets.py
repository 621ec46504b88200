"""The URL of a hook is a secret apart from its origin. Only administrators read it."""

import json

import web
from harness import DOMAIN, Harness, eventually
from issuers import doctor
from receivers import receiving
from test_support_bundle import unpacked
from uploads import person

SECRET = "dummy-secret-of-the-path"


async def test_the_path_of_a_hook_reaches_no_log_bundle_or_read_only_account(harness: Harness) -> None:
    with receiving() as receiver:
        async with harness.node(web=True, admin=f"127.0.0.1:{harness.port + 7}") as node:
            origin, url = receiver.url.removesuffix("/api"), f"{receiver.url}/{SECRET}"
            # The texts of failed requests tend to quote their URL.
            receiver.status = None
            node.printed(f"app add shop --scopes history,events --events user.* --webhook {url} --approve {url}")
            node.printed(f"app set shop --webhook {url}/2")
            assert url in node.printed("app show shop")

            ann = await person(node, resource="desk")
            ann.send(f"<message type='chat' to='{node.user('bob', 'a dummy password')}'><body>hello</body></message>")
            await ann.fence(f"ann@{DOMAIN}/desk", DOMAIN)
            await eventually(lambda: len({it.path for it in receiver.posts}) == 2, "both hooks are called")
            findings = await eventually(lambda: [it for it in doctor(node).findings if "shop" in it["object"]], "the doctor knows")

            node.printed("web add viewer --role read-only", given=web.PASSWORD + "\n")
            cookie = {"cookie": await eventually(lambda: web.log_in(node.web, "viewer"), "the viewer logs in")}
            certificate, key = node.cluster.internal.issue("backup", "URI:xmpp-cluster:backup")
            reader = "--admin", "%s:%d" % node.admin, "--certificate", certificate, "--key", key, "--ca", node.peer_ca
            node.printed("support-bundle --log", node.log, "--file", harness.directory / "bundle")

            outputs = {
                "log": node.log.read_text(),
                "bundle": str(unpacked(harness.directory / "bundle")),
                "page of logs": web.ask(node.web, "/logs", headers=cookie)[2],
                "exported logs": web.ask(node.web, "/logs/export", headers=cookie)[2],
                "read-only role": node.run(node.binaries / "xmpp", *reader, "-o", "json", "app", "list").stdout,
            }
            assert [name for name, text in outputs.items() if origin not in text] == []
            outputs |= {"status": json.dumps(node.status()), "doctor": str(findings), "metrics": str(node.samples())}
            assert [name for name, text in outputs.items() if SECRET in text] == []

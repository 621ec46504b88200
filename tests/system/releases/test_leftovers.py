"""A cluster that an earlier release has set up is like a new one, once its level has risen and the doctor's advice is followed."""

import re
import shutil
from typing import Any

import pytest

from harness import Harness, wait_until
from installation import Installation
from recorded import RELEASES, released_installation
from release_0_3 import ChatCluster

VIEWS = ["chat show", "chat push-timeout", "cluster limits", "cluster contacts", "domain list", "room service list", "web list"]


def settings(node: Installation) -> dict[str, Any]:
    found = {view: node.shown(view) for view in VIEWS}
    del found["cluster limits"]["size"]["memory_bytes"]
    # The default quota follows the free space.
    del found["chat show"]["limits"]["upload"]["total_bytes"]
    configuration = node.configuration()
    # `released_installation` moves this port.
    del configuration["clients"]["http_listen"]
    return found | {"node.toml": configuration, "jitsi": node.ask("reveal_settings", domain="meet.test")}


def leftovers(node: Installation) -> dict[str, dict[str, Any]]:
    findings = node.shown("doctor --dns 127.0.0.1:1")["findings"]
    return {it["code"]: it for it in findings if it["code"].startswith("leftover_")}


@pytest.mark.parametrize("release", [it for it in RELEASES if it.has_chat], ids=lambda it: it.version)
def test_an_upgraded_cluster_is_like_a_new_one(release: type[ChatCluster], harness: Harness, port_offset: int) -> None:
    directory = harness.directory / "node"
    with Installation(harness.binaries, directory, port_offset, name="xmpp1") as node:
        node.set_up_jitsi()
        new = settings(node)
        assert not leftovers(node)
        assert "64.0 MiB per file, 640.0 MiB per user per day" in node.printed("chat show")
    shutil.rmtree(directory)

    with released_installation(release, harness, port_offset) as node:
        # Release 0.3.0 stored its lower default, and `chat show` must not hide that.
        assert node.shown("chat show")["limits"]["upload"]["file_bytes"] == (10 if release.level == 5 else 64) << 20
        wait_until(lambda: node.printed("cluster level raise --yes"), "the level rises")

        # Jitsi's privacy comes with the level, and its newer features by an option.
        if release.level < 9:
            codes = {it["code"] for it in node.shown("doctor --dns 127.0.0.1:1")["findings"]}
            assert not codes & {"jitsi_chat_archived", "jitsi_claims_shown"}
            setup = "jitsi setup --domain meet.test --without presence-identity,store-messages"
            assert "--with message-moderation" in node.printed(setup)
            node.printed(f"{setup},async-transcription --with message-moderation,filter-direct-messages")

        found = leftovers(node)
        assert found.keys() == ({"leftover_detach_timeout", "leftover_web_account"} if release.level == 5 else set())
        assert all(it["severity"] == "notice" for it in found.values()), "an administrator may have chosen the same"
        if found:
            node.printed(re.search("`xmpp (web set .+?)`", found["leftover_web_account"]["fix"])[1])
            assert "remove detach_timeout from the section [clients]" in found["leftover_detach_timeout"]["fix"]
            file = directory / "node.toml"
            file.write_text(re.sub(r"(?m)^detach_timeout = .*\n", "", file.read_text()))
            node.restart()
            assert not leftovers(node)

        wait_until(lambda: settings(node)["chat show"] == new["chat show"], "the limits follow the level")
        assert settings(node) == new

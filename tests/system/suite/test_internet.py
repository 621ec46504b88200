"""The closed network of internet.py loses no packets by itself."""

from pathlib import Path

from internet import Internet


def test_the_hub_keeps_its_mac_address_when_a_host_joins(tmp_path: Path) -> None:
    with Internet.closed(tmp_path) as internet:

        def address() -> str:
            return internet.hub.run("ip", "-brief", "link", "show", "dev", "bridge").stdout.split()[2]

        before = address()
        internet.host("new")
        assert address() == before

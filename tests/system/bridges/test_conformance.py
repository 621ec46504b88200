"""The cases of tests/conformance, which try any server's component streams, find nothing at a node."""

import asyncio
import json
import sys
from pathlib import Path

from harness import CEILING

SUITE = Path(__file__).resolve().parents[2] / "conformance/conformance.py"


async def test_component_streams_do_what_is_asked_of_them(harness):
    # What is sent to a component that is away is answered after this time, for which a case waits.
    away = "[timing]\ndetach_timeout = '5s'"
    async with harness.node(clients=away) as node:
        host, port = node.component
        where = ["--host", host, "--port", str(port), "--domain", node.domain, "--ca", node.ca]
        names = [f"--{name}={name}.{node.domain}={node.bridge(name).secret}" for name in ("one", "two")]
        said = await judged(*where, *names)
    found = json.loads(said)
    assert [case for case in found if case["fault"]] == [] and len(found) > 40


async def judged(*arguments):
    process = await asyncio.create_subprocess_exec(
        sys.executable, str(SUITE), *arguments, "-o", "json", stdout=asyncio.subprocess.PIPE
    )
    said, _ = await asyncio.wait_for(process.communicate(), 9 * CEILING)
    return said

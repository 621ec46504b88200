"""Runs Debian's Firefox for Playwright, and relays WebDriver BiDi between them. The arguments are those of Firefox.

Playwright always sets the colour scheme, with a command that Firefox ESR 153 lacks. The relay answers that one itself.
"""

import asyncio
import json
import sys
from functools import partial

from websockets.asyncio.client import connect
from websockets.asyncio.server import ServerConnection, serve

MISSING = "emulation.setMediaFeaturesOverride"
ANNOUNCEMENT = "WebDriver BiDi listening on "


async def relay(url: str, playwright: ServerConnection) -> None:
    async with connect(f"{url}/session", max_size=None, proxy=None, ping_interval=None) as firefox:

        async def forward_commands() -> None:
            async for text in playwright:
                command = json.loads(text)
                if command["method"] == MISSING:
                    await playwright.send(json.dumps({"type": "success", "id": command["id"], "result": {}}))
                else:
                    await firefox.send(text)

        async def forward_answers() -> None:
            async for text in firefox:
                await playwright.send(text)

        directions = [asyncio.create_task(it()) for it in (forward_commands, forward_answers)]
        await asyncio.wait(directions, return_when=asyncio.FIRST_COMPLETED)


async def main() -> int:
    firefox = await asyncio.create_subprocess_exec("firefox-esr", *sys.argv[1:], stderr=asyncio.subprocess.PIPE)
    async for raw in firefox.stderr:
        line = raw.decode().rstrip()
        if line.startswith(ANNOUNCEMENT):
            server = await serve(partial(relay, line.removeprefix(ANNOUNCEMENT)), "127.0.0.1", 0, max_size=None, ping_interval=None)
            line = f"{ANNOUNCEMENT}ws://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        print(line, file=sys.stderr, flush=True)
    return await firefox.wait()


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))

#!/usr/bin/env python3
"""Replays the daily flows against Prosody and ejabberd, and writes what the devices received into flows/recorded.

It needs what compare.py needs. tests/system/interop/test_daily_flows.py compares this server with the recordings.
"""

import tempfile
from pathlib import Path

import chat_servers
import flows
from compare import version
from flows import differences, transcript

#: Seconds to wait for stanzas that these servers deliver asynchronously.
QUIET = 0.1


def main() -> None:
    for peer in differences.PEERS:
        with tempfile.TemporaryDirectory() as directory, getattr(chat_servers, peer)(Path(directory), Path()) as site:
            transcript.write(flows.replay(site, QUIET), differences.RECORDED / f"{peer}.txt", f"{peer} {version(peer)}")


if __name__ == "__main__":
    main()

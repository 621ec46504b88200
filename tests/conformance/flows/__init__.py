"""A differential test: replays the daily flows of chat apps, and compares what each device receives with Prosody and ejabberd.

| File | Contents |
|---|---|
| `apps.py` | what Conversations, Monal, Dino and Gajim send |
| `people.py`, `rooms.py` | the flows |
| `stage.py` | the devices, and the division of a flow into steps |
| `transcript.py` | normalisation, and the file format of `recorded/` |
| `differences.py` | the comparison, and the reasons in tests/conformance/README.md |
"""

from chat.client import Site
from wire import end_all

from . import people, rooms  # noqa: F401
from .stage import FLOWS, Stage
from .transcript import Transcript


def replay(site: Site, quiet: float = 0.0) -> Transcript:
    """Runs all flows. `quiet` is the number of seconds to wait after each step, for servers that deliver asynchronously."""
    transcript = {}
    for name, flow in FLOWS:
        try:
            flow(Stage(site, name, quiet, transcript))
        finally:
            end_all()
    return transcript

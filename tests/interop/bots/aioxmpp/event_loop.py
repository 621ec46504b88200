"""A plugin for pytest. aioxmpp expects a current event loop, which Python no longer creates by itself."""

import asyncio

asyncio.set_event_loop(asyncio.new_event_loop())

"""A plugin for pytest with what aioxmpp expects, and Python no longer has: a current event loop, and a check of host names."""

import asyncio
import ssl

from urllib3.util.ssl_match_hostname import match_hostname

asyncio.set_event_loop(asyncio.new_event_loop())
ssl.match_hostname = match_hostname

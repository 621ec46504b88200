"""The XMPP client of all Python suites. It sends whatever a test wants, however wrong, and needs only the standard library.

| Module | Contents |
|---|---|
| `protocol` | namespaces, headers, the stream parser, SCRAM and the exceptions, without I/O |
| `stream` | `Stream`, for coroutines: it reads in the background, so a test can have many streams that answer pings |
| `blocking` | `Connection`, for plain functions and threads: it reads only while it waits |
"""

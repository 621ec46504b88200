"""The benchmark of how the cost of each request grows with the data. test_growth.py runs it, and tests/bench/README.md explains it.

| Module | Contents |
|---|---|
| `data` | the users, rooms and messages of a company, from a seed |
| `peers` | a client or a bridge whose requests must succeed |
| `company` | a node with that data, and its interfaces |
| `flows` | work that takes several requests |
| `cases` | the table of what is measured |
| `measure` | the CPU time of a case |
"""

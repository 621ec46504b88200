"""What a server must do for people who chat, a case each. Importing a module adds its cases to `CASES`.

A case raises `Unexpected` with what it saw. Where the XEP leaves a choice, the case returns what the server has chosen.
"""

from wire import Unexpected, end_all

from . import accounts, archive, files, pep, rooms, vcards  # noqa: F401
from .client import CASES, Site


def judged(site: Site) -> list[dict]:
    """Every case with its fault, which is None if it passed, and with the server's choice."""
    found = []
    for name, clause, level, run in CASES:
        fault = choice = None
        try:
            choice = run(site)
        except (Unexpected, OSError) as error:
            fault = str(error) or type(error).__name__
        end_all()
        found.append({"case": name, "clause": clause, "level": level, "fault": fault, "choice": choice})
    return sorted(found, key=lambda one: one["clause"].partition(",")[0])

"""The model of imports. An export maps keys such as `password/ann` to values."""

from . import model_groups
from .state import Account, Origin, State

Export = dict[str, str]

USERS = "ann", "bob"
FIRST: Export = {
    "password/ann": "first-of-ann", "account/ann": "enabled", "hall/ann": "member", "reader/ann": "yes",
    "password/bob": "first-of-bob", "account/bob": "enabled", "hall/bob": "none", "reader/bob": "no",
    "members_only": "no", "team/ann": "no", "team/bob": "no",
}


def merge(state: State, export: Export, is_confirmed: bool) -> None:
    for name in USERS:
        _account(state, name, export, is_confirmed)
        _groups(state, name, export, is_confirmed)
        _affiliation(state, name, export[f"hall/{name}"], is_confirmed)
    _members_only(state, export["members_only"] == "yes", is_confirmed)
    _readers(state, {it for it in USERS if export[f"reader/{it}"] == "yes"}, is_confirmed)


def _is_theirs(state: State, name: str) -> bool:
    """Whether the account of this name belongs to the source's user of that name."""
    account = state.accounts.get(name)
    return bool(account and account.origin and account.origin.name == name)


def _account(state: State, name: str, export: Export, is_confirmed: bool) -> None:
    password, status = export[f"password/{name}"], export[f"account/{name}"]
    if name not in state.accounts and status != "deleted":
        account = state.accounts[name] = Account(password)
        account.origin = Origin(name, False, {password})
        if name in state.freed:
            account.disable("administrator")
    if not _is_theirs(state, name):
        return

    account = state.accounts[name]
    origin = account.origin
    follows = not origin.is_changed_here and not account.owner
    if status == "deleted" and (not follows or "administrator" in account.reasons):
        return

    if status != "enabled":
        if not origin.was_disabled:
            account.disable("import")
        origin.was_disabled = True
    elif "import" not in account.reasons or account.reasons & {"administrator", "erasure"}:
        origin.was_disabled = False
    elif is_confirmed and origin.was_disabled:
        account.reasons.discard("import")
        origin.was_disabled = False

    if follows and status != "deleted" and password != account.password and (is_confirmed or password not in origin.passwords):
        account.replace_password(password, is_imported=True)
        origin.passwords.add(password)


def _groups(state: State, name: str, export: Export, is_confirmed: bool) -> None:
    if not _is_theirs(state, name) or export[f"account/{name}"] == "deleted":
        return

    account = state.accounts[name]
    origin = account.origin
    here = {group for group, sources in account.groups.items() if "import" in sources}
    source = {model_groups.TEAM} if export[f"team/{name}"] == "yes" else set()
    origin.has_lost_group |= bool(origin.groups - (here & source))

    if here == origin.groups:
        if source - here and origin.has_lost_group and not is_confirmed:
            return
        model_groups.replace(state, account, "import", source)
    origin.groups = source


def _follows(state: State, key: str, here: object, source: object, is_held: bool) -> bool:
    """An entry follows the source unless it was changed here. A held one waits for a confirmation."""
    is_due = here == state.imported.get(key, here) and here != source
    if not (is_due and is_held):
        state.imported[key] = source
    return is_due and not is_held


def _affiliation(state: State, name: str, source: str, is_confirmed: bool) -> None:
    hall, key = state.rooms["hall"], f"hall/{name}"
    here = hall.affiliations.get(name, "none")
    would_gain = here == "none" or here == state.imported.get(key) == "outcast"
    if source == "member" and would_gain and not _is_theirs(state, name):
        source = "none"

    gives_back = here == "outcast" or source == "member" and key in state.withdrawn
    if _follows(state, key, here, source, gives_back and not is_confirmed):
        hall.affiliate(name, source)
        if here == "member":
            state.withdrawn.add(key)


def _members_only(state: State, source: bool, is_confirmed: bool) -> None:
    hall, key = state.rooms["hall"], "members_only"
    gives_back = not source and key in state.withdrawn
    if _follows(state, key, key in hall.settings, source, gives_back and not is_confirmed):
        hall.settings ^= {key}
    # Also if the room was closed here first, the import remembers that its source has closed it.
    if source and key in hall.settings:
        state.withdrawn.add(key)


def _readers(state: State, source: set[str], is_confirmed: bool) -> None:
    here = state.lists["readers"]
    source = {it for it in source if it in here or _is_theirs(state, it)}

    # The cluster has one fingerprint for the whole list, so after a change here it cannot tell who has lost access.
    if here != state.imported.get("readers", here):
        state.withdrawn |= {f"reader/{it}" for it in USERS}

    gives_back = any(f"reader/{it}" in state.withdrawn for it in source - here)
    if _follows(state, "readers", here, source, gives_back and not is_confirmed):
        state.withdrawn |= {f"reader/{it}" for it in here - source}
        state.lists["readers"] = set(source)

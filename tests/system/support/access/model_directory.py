"""The model of logins and of a directory's answers."""

from dataclasses import dataclass, field

from .model_groups import follow_directory
from .state import Account, State

KINDS = "ldap", "hook", "hook-without-ids", "oidc"


@dataclass(frozen=True)
class Entry:
    """`person` is both the ID and the password. `status` is `open`, `closed` or `deleted`."""

    person: str
    status: str = "open"
    #: The ID of the directory's group, if the person is in it.
    group: str | None = field(default=None, compare=False)


def log_in(state: State, entries: dict[str, Entry], name: str, secret: str) -> bool:
    account, entry = state.accounts.get(name), entries.get(name)
    if account and not account.owner and account.password == secret:
        return not account.reasons
    if not state.directory or not entry:
        return False

    if entry.status == "open":
        return secret == entry.person and admit(state, name, entry) and not state.accounts[name].reasons

    # Only a hook reports a departure at a login.
    if account and state.directory.startswith("hook"):
        if account.owner:
            account.disable("directory")
            follow_directory(state, account, None)
        else:
            account.open_to = "nobody"
    return False


def has_other_account(state: State, name: str, person: str) -> bool:
    owned = {key: it for key, it in state.accounts.items() if it.owner == person}
    return name not in owned and any("erasure" not in it.reasons for it in owned.values())


def admit(state: State, name: str, entry: Entry) -> bool:
    """Gives the person the account of this name, unless it may be somebody else's."""
    person = entry.person
    if has_other_account(state, name, person):
        return False
    if name in state.freed and name not in state.accounts and any(name in it for it in state.service_lists()):
        return False

    account = state.accounts.setdefault(name, Account())
    match account.owner:
        case None:
            is_theirs = not account.reasons and account.open_to in ("anybody", person)
        case "unknown" | "next":
            is_theirs = "directory" not in account.reasons
        case owner:
            is_theirs = owner == person

    if is_theirs:
        account.link("unknown" if state.directory == "hook-without-ids" else person)
        follow_directory(state, account, entry.group)
    return is_theirs


def synchronise(state: State, entries: dict[str, Entry]) -> None:
    # The members of a group get their accounts before they log in.
    for name, entry in entries.items():
        if entry.group and entry.status == "open" and name not in state.accounts:
            admit(state, name, entry)

    for name, account in state.accounts.items():
        entry = entries.get(name, Entry("nobody", "deleted"))
        if entry.status == "open" and admit(state, name, entry):
            continue

        if account.owner:
            account.disable("directory")
            follow_directory(state, account, None)
        elif entry.status != "open":
            is_first = account.open_to == "anybody"
            if is_first:
                account.open_to = entry.person if entry.status == "closed" else "nobody"
            if entry.status == "closed" and account.open_to == entry.person and (is_first or not account.is_exempt):
                account.disable("directory")


def new_local_account(state: State, password: str) -> Account:
    """With LDAP, the next synchronisation decides whose it is."""
    return Account(password, open_to="anybody" if state.directory in (None, "ldap") else "nobody")

"""The model of groups. A membership has sources, each of which changes only its own."""

from .state import Account, Group, State

#: The name of the one group of the directory and of the import, so that it meets those made by hand.
TEAM = "team"


def shown(group: str) -> str:
    """A step has no spaces in its arguments, so `team_2` stands for `team (2)`."""
    name, _, number = group.partition("_")
    return f"{name} ({number})" if number else name


def members(state: State, group: str) -> list[Account]:
    return [it for it in state.accounts.values() if group in it.groups]


def define(state: State, group: str) -> Group:
    found = state.groups.setdefault(group, Group())
    found.has_settings = True
    return found


def grant(state: State, account: Account, group: str, source: str) -> None:
    state.groups.setdefault(group, Group())
    account.groups.setdefault(group, set()).add(source)


def revoke(account: Account, group: str, sources: set[str]) -> None:
    if rest := account.groups.pop(group, set()) - sources:
        account.groups[group] = rest


def replace(state: State, account: Account, source: str, groups: set[str]) -> None:
    for group in set(account.groups) - groups:
        revoke(account, group, {source})
    for group in groups:
        grant(state, account, group, source)
    drop_empty(state)


def drop_empty(state: State) -> None:
    state.groups = {key: it for key, it in state.groups.items() if it.has_settings or members(state, key)}


def fixed_sources(state: State, account: Account, group: str) -> set[str]:
    """Those that an administrator cannot lift, because the directory would give them again."""
    return account.groups.get(group, set()) & {"ldap"} & {account.owner and state.directory}


def shown_sources(state: State, account: Account, group: str) -> set[str]:
    """A directory counts as a former one if it does not set the account's groups now."""
    present = account.owner and state.directory and state.directory.split("-")[0]
    former = {"ldap", "oidc", "hook"} - {present}
    return {"former_directory" if it in former else it for it in account.groups.get(group, ["everyone"])}


def rename(state: State, old: str, new: str) -> None:
    state.groups[new] = state.groups.pop(old)
    for account in members(state, old):
        account.groups[new] = account.groups.pop(old)


def follow_directory(state: State, account: Account, entry_id: str | None) -> None:
    """`entry_id` is that of the directory's group, if the user is in it. Only LDAP tells it."""
    source = state.directory.split("-")[0]
    groups = {_identified(state, entry_id if source == "ldap" else TEAM)} if entry_id else set()
    replace(state, account, source, groups)


def _identified(state: State, group_id: str) -> str:
    if known := next((key for key, it in state.groups.items() if it.id == group_id), None):
        if TEAM in state.groups or state.groups[known].is_renamed:
            return known
        rename(state, known, TEAM)
        return TEAM

    name, found = TEAM, state.groups.get(TEAM)
    if found and (found.id or found.has_everyone or found.links or members(state, TEAM)):
        name = next(it for it in (f"{TEAM}_{number}" for number in range(2, 100)) if it not in state.groups)
    state.groups.setdefault(name, Group()).id = group_id
    return name

"""The data of the model, and the rights that follow from it."""

from dataclasses import dataclass, field

#: Few names make it likely that several features meet in one account.
NAMES = "ann", "bob", "cyd"
#: `hall` is imported, and in a shared room service. `board` is in the tenant's own service.
ROOMS = "hall", "board"
#: Stands for the users' domain in a list.
EVERYBODY = "domain"
RANKS = "outcast", "none", "member", "admin", "owner"

SESSIONS = {"desk", "phone"}
PUSH = {"phone push", "tablet push"}
#: What works without a session or a password.
BEARER = {"token", "invitation"}
EVERYTHING = SESSIONS | PUSH | BEARER | {"slot"}


class Inapplicable(Exception):
    """The step makes no sense in this state, and is skipped."""


def require(condition: object) -> None:
    if not condition:
        raise Inapplicable


@dataclass
class Devices:
    """What one `connect` has opened: a connected desk, a sleeping phone and a logged-out tablet."""

    live: set[str]
    #: The rooms that desk and phone are in.
    rooms: set[str]


@dataclass
class Origin:
    """What imports have brought for an account."""

    name: str
    was_disabled: bool
    passwords: set[str]
    is_changed_here: bool = False
    groups: set[str] = field(default_factory=set)
    has_lost_group: bool = False


@dataclass
class Group:
    #: Without settings, it ends with its last member.
    has_settings: bool = False
    has_everyone: bool = False
    has_board: bool = False
    #: The keys of the circles that it has as rooms.
    circles: set[str] = field(default_factory=set)
    #: Its ID in the directory.
    id: str | None = None
    is_renamed: bool = False
    #: The invitations that lead into it.
    links: set[str] = field(default_factory=set)


@dataclass
class Account:
    password: str | None = None
    reasons: set[str] = field(default_factory=set)
    #: The ID of its owner in the directory, `unknown` without IDs, or `next` after a confirmation.
    owner: str | None = None
    #: Who may link it by its name: `anybody`, `nobody`, or an ID.
    open_to: str = "anybody"
    #: Whether an administrator has overruled the directory.
    is_exempt: bool = False
    origin: Origin | None = None
    reset: str | None = None
    #: The sources of each membership, by the name of the group.
    groups: dict[str, set[str]] = field(default_factory=dict)
    #: Two accounts that share one of these keys are mutual contacts.
    friendships: set[str] = field(default_factory=set)
    devices: dict[str, Devices] = field(default_factory=dict)

    def end(self, parts: set[str]) -> None:
        for it in self.devices.values():
            it.live -= parts
        if "token" in parts:
            self.reset = None

    def disable(self, reason: str) -> None:
        self.reasons.add(reason)
        self.end(EVERYTHING - PUSH)

    def overrule(self, reasons: set[str]) -> None:
        self.is_exempt |= "directory" in reasons & self.reasons
        self.reasons = self.reasons - reasons

    def replace_password(self, password: str, is_imported: bool = False) -> None:
        self.password, self.owner = password, None
        if self.origin and not is_imported:
            self.origin.is_changed_here = True
        self.end(EVERYTHING)

    def link(self, owner: str) -> None:
        if owner != self.owner:
            self.end(EVERYTHING)
        self.owner, self.is_exempt = owner, False
        self.reasons.discard("directory")

    def having(self, parts: set[str]) -> list[str]:
        return [key for key, it in self.devices.items() if it.live & parts]


@dataclass
class Room:
    """A persistent room, and the service that it has to itself."""

    affiliations: dict[str, str] = field(default_factory=dict)
    #: Some of `members_only`, `moderated`, `read_only`, `password` and `archived`.
    settings: set[str] = field(default_factory=lambda: {"archived"})
    #: The `owners`, `senders` and `creators` of the service, if they are set.
    lists: dict[str, set[str]] = field(default_factory=dict)
    is_suspended: bool = False
    #: Whether it belongs to another domain while the users' domain is closed.
    is_unreachable: bool = False
    #: The members who are members only because of a group.
    by_group: set[str] = field(default_factory=set)

    def permits(self, kind: str, name: str) -> bool:
        is_listed = bool({name, EVERYBODY} & self.lists.get(kind, {EVERYBODY}))
        return not self.is_suspended and not self.is_unreachable and (is_listed or name in self.lists.get("owners", ()))

    def affiliate(self, name: str, affiliation: str) -> None:
        self.by_group.discard(name)
        self.affiliations[name] = affiliation
        if affiliation == "none":
            del self.affiliations[name]

    def is_for_announcements(self) -> bool:
        return self.settings & {"moderated", "members_only"} == {"moderated"}

    def follow_group(self, name: str, is_in_group: bool) -> None:
        is_sender = {name, EVERYBODY} & self.lists.get("senders", {EVERYBODY}) or name in self.lists.get("owners", ())
        is_due = is_in_group and is_sender and not self.is_for_announcements()
        if name in self.by_group and not is_due:
            self.affiliate(name, "none")
        elif is_due and name not in self.affiliations and self.affiliation(name) in ("none", "member"):
            self.affiliate(name, "member")
            self.by_group.add(name)

    def affiliation(self, name: str) -> str:
        if name in self.lists.get("owners", ()):
            return "owner"
        return self.affiliations.get(name) or self.affiliations.get(EVERYBODY, "none")

    def is_member(self, name: str) -> bool:
        return self.affiliation(name) not in ("outcast", "none")

    def may_stay(self, name: str) -> bool:
        is_welcome = self.is_member(name) or "members_only" not in self.settings
        return self.permits("senders", name) and self.affiliation(name) != "outcast" and is_welcome

    def may_enter(self, name: str) -> bool:
        """No user knows the password of a room."""
        return self.may_stay(name) and ("password" not in self.settings or self.affiliation(name) == "owner")

    def may_speak(self, name: str) -> bool:
        if "read_only" in self.settings:
            return self.affiliation(name) in ("admin", "owner")
        return self.is_member(name) or "moderated" not in self.settings

    def notifies_absent(self, name: str) -> bool:
        is_private_group = self.settings - {"moderated", "read_only"} == {"members_only", "archived"}
        return is_private_group and self.affiliations.get(name, "outcast") != "outcast" and self.may_enter(name)


@dataclass
class Feed:
    """A node of the publish-subscribe service at the host's domain."""

    is_on: bool = False
    is_open: bool = False
    affiliations: dict[str, str] = field(default_factory=dict)
    subscribers: set[str] = field(default_factory=set)
    #: The publisher of each item.
    items: dict[str, str] = field(default_factory=dict)

    def admits(self, name: str) -> bool:
        own = self.affiliations.get(name, "none")
        return own != "outcast" and (self.is_open or own != "none")

    def prune(self) -> None:
        self.subscribers = set(filter(self.admits, self.subscribers))

    def rename(self, name: str, new: str) -> None:
        if (own := self.affiliations.get(name, "none")) != "none":
            self.affiliations[new] = own
        if name in self.subscribers:
            self.subscribers.add(new)
        self.items = {key: new if it == name else it for key, it in self.items.items()}

    def forget(self, name: str) -> None:
        self.affiliations.pop(name, None)
        self.subscribers.discard(name)
        self.items = {key: it for key, it in self.items.items() if it != name}


@dataclass
class Circle:
    """A room or a publish-subscribe node that was made for certain people, without any setting."""

    is_node: bool
    members: set[str]


@dataclass
class Application:
    """The back end of the tenant."""

    user: str | None
    scope: str
    #: The valid tokens, oldest first.
    tokens: list[str]
    #: The invitations and resets that it has made.
    links: set[str] = field(default_factory=set)


@dataclass
class State:
    """What the cluster stores, and so what a backup contains."""

    accounts: dict[str, Account] = field(default_factory=dict)
    rooms: dict[str, Room] = field(default_factory=dict)
    #: The `inviters`, the `contacts` of the server, the `readers` of a private PEP node, and the `helpers` in `reach_also`.
    lists: dict[str, set[str]] = field(default_factory=lambda: {it: set() for it in ("inviters", "contacts", "readers", "helpers")})
    groups: dict[str, Group] = field(default_factory=dict)
    feed: Feed = field(default_factory=Feed)
    circles: dict[str, Circle] = field(default_factory=dict)
    reach: str = "all"
    #: The name in each invitation of an administrator, or `anybody`.
    invitations: dict[str, str] = field(default_factory=dict)
    #: The names that have lost an account.
    freed: set[str] = field(default_factory=set)
    directory: str | None = None
    application: Application | None = None
    #: The source's last value of each entry, and the rights that imports have taken away.
    imported: dict[str, object] = field(default_factory=dict)
    withdrawn: set[str] = field(default_factory=set)

    def service_lists(self) -> list[set[str]]:
        return [names for room in self.rooms.values() for names in room.lists.values()]

    def circle_lists(self) -> list[set[str]]:
        return [it.members for it in self.circles.values()]

    def groups_of(self, name: str) -> set[str]:
        if not (account := self.accounts.get(name)):
            return set()
        return set(account.groups) | {key for key, it in self.groups.items() if it.has_everyone and not account.reasons}

    def has_board_by_group(self, name: str) -> bool:
        return any(self.groups[it].has_board for it in self.groups_of(name))

    def forget(self, name: str) -> None:
        if self.accounts.pop(name, None):
            self.freed.add(name)
        self.pass_application(name, None)
        self.feed.forget(name)
        self.invitations = {key: it for key, it in self.invitations.items() if it != name}
        for names in *self.lists.values(), *self.service_lists(), *self.circle_lists():
            names.discard(name)
        for room in self.rooms.values():
            room.affiliate(name, "none")

    def pass_application(self, name: str, successor: str | None) -> None:
        if self.application and self.application.user == name:
            self.application.user = successor

    def end_links_of_application(self) -> None:
        ended = self.application.links
        self.invitations = {key: it for key, it in self.invitations.items() if key not in ended}
        for account in self.accounts.values():
            if account.reset in ended:
                account.reset = None

    def is_taken(self, name: str) -> bool:
        """Whether an invitee cannot choose this name."""
        if self.feed.affiliations.get(name, "none") not in ("none", "outcast"):
            return True

        granted = (self.lists[it] for it in ("inviters", "contacts", "helpers"))
        lists = self.accounts, self.freed, self.invitations.values(), *granted, *self.service_lists()
        return any(name in it for it in lists) or any(it.affiliations.get(name, "outcast") != "outcast" for it in self.rooms.values())

    def reaches(self, name: str, other: str) -> bool:
        """Whether the domain lets two of its names exchange stanzas."""
        exempt = self.lists["helpers"] | {self.application and self.application.user}
        if self.reach != "contacts" or name == other or exempt & {name, other}:
            return True

        first, second = (self.accounts.get(it, Account()) for it in (name, other))
        return bool(first.friendships & second.friendships or self.groups_of(name) & self.groups_of(other))

    def are_fellow_members(self, name: str, other: str) -> bool:
        closed = [it for it in self.rooms.values() if "members_only" in it.settings]
        return any(room.may_stay(name) and room.may_stay(other) for room in closed)

    def reads_feed(self, name: str) -> bool:
        return self.feed.is_on and self.reach == "all" and self.feed.admits(name)

    def reads_circle(self, name: str, key: str) -> bool:
        circle = self.circles[key]
        is_named = name in circle.members or any(key in self.groups[it].circles for it in self.groups_of(name))
        return is_named and self.reach == "all" and (self.feed.is_on or not circle.is_node)

    def may_invite(self, name: str) -> bool:
        return not self.directory and bool({name, EVERYBODY} & self.lists["inviters"])

    def links(self) -> dict[str, str]:
        """The name for which each working link sets a password, or `anybody`."""
        found = {key: name for key, name in self.invitations.items() if name not in self.accounts}
        for name, account in self.accounts.items():
            found |= {account.reset: name} if account.reset else {}
            found |= {key: "anybody" for key in account.having({"invitation"}) if self.may_invite(name)}
        return {} if self.directory else found

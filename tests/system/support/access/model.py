"""What each step does according to the manual. A step returns `REFUSED` if the server must refuse it."""

from copy import deepcopy
from dataclasses import replace

from . import model_directory, model_groups, model_import
from .model_directory import Entry
from .state import BEARER, EVERYBODY, EVERYTHING, NAMES, PUSH, RANKS, SESSIONS, Account, Application, Circle, Devices, Room, State, require

REFUSED = "refused"


class Model:
    """`state` is in the cluster. All else is outside it, and outlasts a restore."""

    def __init__(self) -> None:
        board = Room({"ann": "member", "bob": "member"}, {"members_only", "archived"})
        self.state = State(rooms={"hall": Room(), "board": board})
        self.state.lists["inviters"] = {"ann"}
        self.backup: State | None = None
        self.entries = {name: Entry(f"person-{name}") for name in model_import.USERS}
        self.directory_group = "first"
        self.exports = [model_import.FIRST]
        #: The secrets that people know for each name, oldest first.
        self.secrets: dict[str, list[str]] = {name: [] for name in NAMES}

        self.take("import_again 0 confirmed")

    def take(self, step: str) -> str | None:
        """Raises `Inapplicable` before it changes anything."""
        method, *arguments = step.split()
        outcome = getattr(self, method)(*arguments)

        self.state.feed.prune()
        model_groups.drop_empty(self.state)
        for group in self.state.groups.values():
            group.links &= set(self.state.invitations)
        if self.state.directory == "ldap":
            model_directory.synchronise(self.state, self.entries)
        for name, account in self.state.accounts.items():
            self.state.rooms["board"].follow_group(name, self.state.has_board_by_group(name))
            for devices in account.devices.values():
                devices.rooms = {it for it in devices.rooms if self.state.rooms[it].may_stay(name)}

        for name, known in self.secrets.items():
            present = self.present_secrets(name)
            known[:] = [it for it in known if it not in present] + present
        return outcome

    def present_secrets(self, name: str) -> list[str]:
        account, entry = self.state.accounts.get(name), self.state.directory and self.entries.get(name)
        return [it for it in (account and account.password, entry and entry.person) if it]

    def logins(self, name: str) -> dict[str, bool]:
        """Whether each recent secret logs in. Attempts that change an account are left to steps."""
        found = {}
        for secret in filter(None, [*self.secrets[name][-4:], self.exports[-1].get(f"password/{name}")]):
            trial = deepcopy(self.state) if self.state.directory else self.state
            works = model_directory.log_in(trial, self.entries, name, secret)
            if trial == self.state:
                found[secret] = works
        return found

    def secret(self, name: str) -> str | None:
        return next((secret for secret, works in self.logins(name).items() if works), None)

    def _account(self, name: str) -> Account:
        require(name in self.state.accounts)
        return self.state.accounts[name]

    def _room(self, room: str) -> Room:
        require(not self.state.rooms[room].is_suspended)
        return self.state.rooms[room]

    # Users

    def connect(self, name: str, key: str) -> None:
        account = self._account(name)
        require(self.secret(name) and len(account.having(SESSIONS)) < 2 and len(account.having(PUSH)) < 4)

        rooms = {it for it, room in self.state.rooms.items() if room.may_enter(name)}
        account.devices[key] = Devices(set(EVERYTHING), rooms)
        if not self.state.may_invite(name):
            account.devices[key].live.remove("invitation")

    def change_own_password(self, name: str, key: str, password: str) -> str | None:
        account = self._account(name)
        require(key in account.having({"desk"}))
        if account.owner:
            return REFUSED

        slots = account.having({"slot"})
        account.replace_password(password)
        account.devices[key].live.add("desk")
        for it in slots:
            account.devices[it].live.add("slot")

    # Administration

    def add(self, name: str, password: str) -> None:
        require(name not in self.state.accounts)
        self.state.accounts[name] = model_directory.new_local_account(self.state, password)

    def set_password(self, name: str, password: str) -> None:
        self._account(name).replace_password(password)
        self._account(name).overrule({"directory"})

    def repeat_password(self, name: str) -> None:
        account = self._account(name)
        require(account.password and not account.owner and "directory" not in account.reasons)

    def disable(self, name: str) -> None:
        self._account(name).disable("administrator")

    def enable(self, name: str) -> None:
        account = self._account(name)
        require(account.reasons)
        account.overrule(account.reasons)

    def lock_out(self, name: str, password: str) -> None:
        account = self._account(name)
        account.end(EVERYTHING)
        if self.state.directory:
            account.disable("administrator")
        else:
            account.replace_password(password)

    def revoke_tablet(self, name: str, key: str) -> None:
        account = self._account(name)
        require(key in account.having({"token", "tablet push"}))
        account.devices[key].live -= {"token", "tablet push"}
        account.end({"invitation"})

    def remove(self, name: str) -> None:
        self._account(name)
        self.state.forget(name)

    def rename(self, name: str, new: str) -> str | None:
        state, account = self.state, self._account(name)
        require(new not in state.accounts)
        if "erasure" in account.reasons or new in state.invitations.values() or any(name in it for it in state.service_lists()):
            return REFUSED

        for room in state.rooms.values():
            if (own := room.affiliations.get(name)) and name not in room.by_group:
                room.affiliate(new, own if own == "outcast" else max(own, room.affiliations.get(new, own), key=RANKS.index))
        for names in *state.lists.values(), *state.circle_lists():
            if name in names:
                names.add(new)

        state.pass_application(name, new)
        state.feed.rename(name, new)
        state.forget(name)
        state.accounts[new] = account
        account.end(SESSIONS | PUSH | BEARER)
        if account.origin:
            account.origin.is_changed_here = True

    def set_list(self, kind: str, name: str) -> None:
        require(kind != "inviters" or name == EVERYBODY or name in self.state.accounts)
        self.state.lists[kind] = {name}

    def set_reach(self, reach: str, helper: str) -> None:
        self.state.reach = reach
        self.state.lists["helpers"] = {helper} if reach != "all" else set()
        self.state.rooms["hall"].is_unreachable = reach != "all"

    def befriend(self, name: str, other: str, key: str) -> None:
        require(name != other)
        for account in self._account(name), self._account(other):
            account.friendships.add(key)

    def replace_tenant(self) -> None:
        self.set_reach("all", "nobody")
        hall = self.state.rooms["hall"]
        is_banned = hall.affiliations.get(EVERYBODY) == "outcast"
        for name in *NAMES, EVERYBODY:
            self.state.forget(name)
        if is_banned:
            hall.affiliate(EVERYBODY, "outcast")

        self.state.directory, self.state.application, self.state.invitations = None, None, {}
        self.state.groups = {}
        self.state.rooms["board"] = Room(settings={"members_only", "archived"})

    # Erasures

    def schedule_erasure(self, target: str) -> None:
        if target in NAMES:
            self._account(target).disable("erasure")
        else:
            self._room(target).is_suspended = True

    def cancel_erasure(self, target: str) -> None:
        if target in NAMES:
            require("erasure" in self._account(target).reasons)
            self._account(target).reasons.remove("erasure")
        else:
            require(self.state.rooms[target].is_suspended)
            self.state.rooms[target].is_suspended = False

    def erase_now(self, name: str) -> None:
        require("erasure" in self._account(name).reasons)
        self.state.forget(name)

    # Invitations

    def invite(self, name: str, link: str) -> None:
        require(not self.state.directory and name not in self.state.accounts)
        kept = {key: it for key, it in self.state.invitations.items() if it != name or name == "anybody"}
        self.state.invitations = kept | {link: name}

    def offer_reset(self, name: str, link: str) -> None:
        require(not self.state.directory and not self._account(name).reasons)
        self._account(name).reset = link

    def redeem(self, link: str, name: str, password: str) -> str | None:
        state, meant = self.state, self.state.links().get(link)
        require(meant)
        if meant != name and (meant != "anybody" or state.is_taken(name)):
            return REFUSED

        state.invitations.pop(link, None)
        for inviter in state.accounts.values():
            if link in inviter.devices:
                inviter.devices[link].live.remove("invitation")
                inviter.friendships.add(link)

        account = state.accounts.setdefault(name, Account(friendships={link}))
        account.replace_password(password)
        for group in [key for key, it in state.groups.items() if link in it.links]:
            model_groups.grant(state, account, group, "invitation")

    # Groups

    def set_group(self, group: str, name: str, change: str, by: str) -> str | None:
        account = self._account(name)
        held, fixed = account.groups.get(group, set()), model_groups.fixed_sources(self.state, account, group)
        if change == "add":
            model_groups.grant(self.state, account, group, by)
        else:
            require(held)
            if by == "hand" and held == fixed:
                return REFUSED
            model_groups.revoke(account, group, held - fixed if by == "hand" else {by})
        model_groups.define(self.state, group)

    def give_board(self, group: str, change: str) -> None:
        require(self._room("board").lists.get("senders", True))
        model_groups.define(self.state, group).has_board = change == "add"

    def set_everyone(self, group: str, answer: str) -> str | None:
        if answer == "yes" and any(it.has_everyone for key, it in self.state.groups.items() if key != group):
            return REFUSED
        model_groups.define(self.state, group).has_everyone = answer == "yes"

    def rename_group(self, group: str, new: str) -> str | None:
        require(group in self.state.groups and new != group)
        if new in self.state.groups:
            return REFUSED

        found = self.state.groups[group]
        found.is_renamed = bool(found.id) and new != model_groups.TEAM
        model_groups.rename(self.state, group, new)

    def remove_group(self, group: str) -> str | None:
        require(group in self.state.groups)
        members = model_groups.members(self.state, group)
        if any(model_groups.fixed_sources(self.state, it, group) for it in members):
            return REFUSED

        del self.state.groups[group]
        for account in members:
            del account.groups[group]

    def invite_to_group(self, group: str, link: str) -> None:
        self.invite("anybody", link)
        model_groups.define(self.state, group).links.add(link)

    def set_directory_group(self, name: str, change: str) -> None:
        require(name in self.entries and bool(self.entries[name].group) != (change == "add"))
        self.entries[name] = replace(self.entries[name], group=self.directory_group if change == "add" else None)

    def recreate_directory_group(self, new_id: str) -> None:
        """The new group has the name of the former one, and no members."""
        self.directory_group = new_id
        self.entries.update({name: replace(it, group=None) for name, it in self.entries.items()})

    # Directories

    def use_directory(self, kind: str) -> None:
        require(not self.state.directory)
        self.state.directory = kind

    def hire(self, name: str, person: str) -> None:
        self.entries[name] = Entry(person)

    def set_entry(self, name: str, status: str) -> None:
        require(name in self.entries and self.entries[name].status not in (status, "deleted"))
        self.entries[name] = replace(self.entries[name], status=status)

    def rename_entry(self, name: str, new: str) -> None:
        present = {key for key, it in self.entries.items() if it.status != "deleted"}
        require(name in present and new not in present)
        self.entries[new], self.entries[name] = self.entries[name], Entry(self.entries[name].person, "deleted")

    def log_in(self, name: str) -> str | None:
        require(self.state.directory and name in self.entries and self.entries[name].person not in self.logins(name))
        return None if model_directory.log_in(self.state, self.entries, name, self.entries[name].person) else REFUSED

    def link(self, name: str) -> str | None:
        account, entry = self._account(name), self.entries.get(name)
        require(self.state.directory)
        if self.state.directory != "ldap":
            account.link("next")
        elif entry and entry.status == "open" and not model_directory.has_other_account(self.state, name, entry.person):
            account.link(entry.person)
        else:
            return REFUSED

    # Rooms

    def affiliate(self, room: str, name: str, affiliation: str, by: str) -> None:
        require(name not in self._room(room).lists.get("owners", ()))
        require(name != EVERYBODY or affiliation not in ("admin", "owner"))

        # An app cannot end a membership that the group would restore.
        found = self._room(room)
        require((by, affiliation) != ("app", "none") or name not in found.by_group)

        # With an app, nobody makes the membership from a group permanent.
        is_by_group = room == "board" and self.state.has_board_by_group(name) and not found.is_for_announcements()
        stays_marked = name in found.by_group or is_by_group and found.affiliations.get(name) != "member"
        found.affiliate(name, affiliation)
        if (by, affiliation) == ("app", "member") and stays_marked:
            found.by_group.add(name)

    def toggle(self, room: str, setting: str, _by: str) -> None:
        self._room(room).settings ^= {setting}

    def set_service(self, room: str, kind: str, name: str) -> None:
        lists = self._room(room).lists
        if name == "unset":
            require(kind in lists)
            del lists[kind]
        else:
            require((kind, name) != ("owners", EVERYBODY))
            lists[kind] = {name}

    def invite_to_room(self, room: str, name: str) -> None:
        found = self._room(room)
        require(name in self.state.accounts and found.affiliation(name) == "none")
        if "members_only" in found.settings and not found.is_unreachable:
            found.affiliate(name, "member")

    def register_nickname(self, room: str, name: str) -> None:
        require(self.secret(name) and name not in self._room(room).affiliations)

    def recreate_board_with_password(self) -> None:
        self.state.rooms["board"] = Room(settings={"password", "archived"}, lists=self._room("board").lists)
        for group in self.state.groups.values():
            group.has_board = False
        for account in self.state.accounts.values():
            for devices in account.devices.values():
                devices.rooms.discard("board")

    # Default settings

    def make_circle(self, key: str, way: str, name: str) -> None:
        self._account(name)
        require(way != "node" or self.state.feed.is_on)
        self.state.circles[key] = Circle(way == "node", {name})

    def make_circle_of_group(self, key: str, group: str) -> None:
        self.state.circles[key] = Circle(False, set())
        model_groups.define(self.state, group).circles.add(key)

    # Publish-subscribe

    def switch_feed(self, position: str) -> None:
        require(self.state.feed.is_on != (position == "on"))
        self.state.feed.is_on = position == "on"

    def set_feed_access(self, access: str) -> None:
        require(self.state.feed.is_on)
        self.state.feed.is_open = access == "open"

    def affiliate_feed(self, name: str, affiliation: str, by: str) -> None:
        require(self.state.feed.is_on)
        # The command refuses rights for a name that nobody has.
        if by == "command" and affiliation != "none":
            self._account(name)
        self.state.feed.affiliations[name] = affiliation

    def subscribe(self, name: str) -> str | None:
        require(self.secret(name))
        if not self.state.reads_feed(name):
            return REFUSED
        self.state.feed.subscribers.add(name)

    def publish(self, name: str, key: str) -> str | None:
        require(self.secret(name))
        if not self.state.reads_feed(name) or self.state.feed.affiliations.get(name) not in ("publisher", "owner"):
            return REFUSED
        self.state.feed.items[key] = name

    # Applications

    def put_application(self, user: str, scope: str, token: str) -> None:
        self._account(user)
        old = self.state.application or Application(user, scope, [token])
        self.state.application = Application(user, scope, old.tokens, old.links)

    def rotate_token(self, token: str) -> str | None:
        require(self.state.application)
        if len(self.state.application.tokens) > 1:
            return REFUSED
        self.state.application.tokens.append(token)

    def retire_token(self) -> None:
        require(self.state.application and len(self.state.application.tokens) > 1)
        del self.state.application.tokens[0]

    def link_by_application(self, name: str, link: str) -> None:
        require(self.state.application and self.state.application.scope == "users" and name != self.state.application.user)
        (self.offer_reset if name in self.state.accounts else self.invite)(name, link)
        self.state.application.links.add(link)

    def retire_with_links(self) -> None:
        require(self.state.application)
        del self.state.application.tokens[:-1]
        self.state.end_links_of_application()

    def remove_application(self) -> None:
        require(self.state.application)
        self.state.end_links_of_application()
        self.state.application = None

    # Imports and backups

    def import_change(self, key: str, value: str, answer: str) -> None:
        require(self.exports[-1][key] != value)
        self._import(self.exports[-1] | {key: value}, answer)

    def import_again(self, age: str, answer: str) -> None:
        require(int(age) < len(self.exports))
        self._import(self.exports[-1 - int(age)], answer)

    def _import(self, export: model_import.Export, answer: str) -> None:
        self._room("hall")
        self.exports.append(export)
        model_import.merge(self.state, export, answer == "confirmed")

    def back_up(self) -> None:
        self.backup = deepcopy(self.state)

    def restore(self) -> str | None:
        require(self.backup and self.backup != self.state)
        self.state = deepcopy(self.backup)
        self.state.invitations = {}
        for account in self.state.accounts.values():
            account.end(SESSIONS | BEARER)

        # The first synchronisation may disable users before the command lists them.
        if self.state.directory != "ldap":
            return f"lists {sorted(name for name, it in self.state.accounts.items() if not it.reasons)}"

    # Retention, and the data of one person

    def set_retention(self, room: str, _days: str) -> None:
        self._room(room)

    def expire_offline(self, _days: str) -> None:
        """Like the retention of a room, it changes no right, and keeps new messages."""

    def clear_room(self, room: str) -> str:
        self._room(room)
        return "leaves 0 messages"

    def export_person(self, name: str) -> str:
        return f"has the notes {sorted(self._account(name).devices)}"

    remove_with_messages = remove

    def administer_by_application(self, name: str) -> str:
        self._account(name)
        require(self.state.application)
        return "may use []"

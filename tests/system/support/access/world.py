"""What each step does to the real node, through the admin API, the command line and clients.

The model has taken the step before. It supplies only inputs, such as secrets and exports.
"""

from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from application_api import BackEnd
from harness import wait_until

from . import source
from .app import APP_SERVER, CIRCLES, FEEDS, HOST, MUC, NOTARY, PUBSUB, SERVICES, TENANT, App, address, form
from .deployment import Deployment, seconds
from .directory import Directories
from .model import REFUSED, Model
from .model_groups import shown
from .state import NAMES, ROOMS

FIELDS = {"members_only": "membersonly", "moderated": "moderatedroom", "archived": "enablearchiving", "password": "passwordprotectedroom"}
#: The last owner of a room could not be demoted.
FOUNDER = {address("one"): "owner"}


@dataclass
class Held:
    """What a person keeps from one `connect`, and goes on trying after it should have ended."""

    name: str
    desk: App | None
    phone_session: str
    phone_handled: int
    token: str
    file: str
    slot: str


class World(Deployment):
    def __init__(self, binaries: Path, model: Model, stack: ExitStack) -> None:
        super().__init__(binaries, stack)
        self.model, self.directories = model, Directories(self.cluster, model, stack)
        self.held: dict[str, Held] = {}
        self.links: dict[str, str] = {}
        self.back_ends: dict[str, BackEnd] = {}
        #: How each circle was made.
        self.circles: dict[str, str] = {}

        self._add_tenant()
        self.ask("put_room_service", domain=SERVICES["hall"], owners=[HOST])
        self.ask("put_room_service", domain=CIRCLES)
        self._import("confirmed")
        self.ask("set_room", name=address("board"), affiliations={address("ann"): "member", address("bob"): "member"})
        self.set_list("inviters", "ann")
        self.attach()

    def take(self, step: str) -> str | None:
        method, *arguments = step.split()
        outcome = getattr(self, method)(*arguments)

        if self.model.state.directory == "ldap":
            began = self.now()
            self.use_directory("ldap")
            self._await_synchronisation(began)
        self._await_groups()
        return outcome

    def _await_synchronisation(self, began: float) -> None:
        def is_done() -> bool:
            status = next(it for it in self.ask("list_domains") if it["name"] == TENANT)["directory"]
            assert status.get("compared"), status
            return seconds(status["compared"]) > began

        wait_until(is_done, "the node has synchronised its users")

    def credential(self, name: str, secret: str) -> str:
        return self.directories.token(name, secret) if self.model.state.directory == "oidc" else secret

    def authenticated(self, name: str, secret: str) -> App | None:
        app = self.dial()
        if app.log_in(name, self.credential(name, secret)):
            return app
        app.close()
        return None

    def _session(self, name: str, resource: str) -> App:
        app = self.authenticated(name, self.model.secret(name))
        assert app, f"{name} cannot log in"
        app.start(resource)
        return app

    def _attempt(self, request: str, **fields: object) -> str | None:
        status, answer = self.node.exchange(request, fields)
        assert status in (200, 409), answer
        return None if status == 200 else REFUSED

    def _keep_link(self, key: str, uri: str) -> None:
        self.links[key] = uri.split("preauth=")[1].split(";")[0]

    # Users

    def connect(self, name: str, key: str) -> None:
        desk, phone = self._session(name, f"desk-{key}"), self._session(name, f"phone-{key}")
        session = phone.enable_resumption()
        for kind, app in ("desk", desk), ("phone", phone):
            app.send("<presence/>")
            app.set("<enable xmlns='urn:xmpp:carbons:2'/>")
            for room in ROOMS:
                app.enter(address(room), f"{kind}-{key}")
        phone.enable_push(f"phone-{key}")
        phone.fall_asleep()

        tablet = self.dial()
        token = tablet.log_in_as_device(key, name, self.credential(name, self.model.secret(name)))
        tablet.enable_push(f"tablet-{key}")
        tablet.end()

        desk.write(NOTARY, key)
        self._keep_link(key, desk.invitation())
        (used, file), (unused, _) = desk.slot(), desk.slot()
        assert self.web.ask_now("PUT", used, body=b"x").status == 201
        self.held[key] = Held(name, desk, session, phone.handled, token, file, unused)

    def change_own_password(self, name: str, key: str, password: str) -> str | None:
        return None if self.held[key].desk.register(name, password) else REFUSED

    # Administration

    def add(self, name: str, password: str) -> None:
        self.ask("put_user", name=address(name), password=password)

    def set_password(self, name: str, password: str) -> None:
        self.ask("put_user", name=address(name), password=password, replace=True)

    def repeat_password(self, name: str) -> None:
        self.set_password(name, self.model.state.accounts[name].password)

    def disable(self, name: str) -> None:
        self.ask("disable_user", name=address(name))

    def enable(self, name: str) -> None:
        self.ask("enable_user", name=address(name))

    def lock_out(self, name: str, password: str) -> None:
        self.ask("lock_out_user", name=address(name), password=None if self.model.state.directory else password)

    def revoke_tablet(self, name: str, key: str) -> None:
        (device,) = (it for it in self.ask("show_user", name=address(name))["known_devices"] if it["name"] == key)
        self.ask("revoke_device", name=address(name), device=device["id"])

    def remove(self, name: str) -> None:
        self.ask("remove_user", name=address(name))

    def rename(self, name: str, new: str) -> str | None:
        return self._attempt("rename_user", name=address(name), new_name=address(new))

    def set_list(self, kind: str, name: str) -> None:
        if kind == "inviters":
            self.ask("set_user_invitations", inviters=[address(name)])
        elif kind == "contacts":
            self.ask("set_contacts", addresses={"admin": [f"xmpp:{address(name)}"]})
        else:
            items = "".join(f"<affiliation jid='{address(it)}' affiliation='{'member' if it == name else 'none'}'/>" for it in NAMES)
            self.host.set(f"<pubsub xmlns='{PUBSUB}#owner'><affiliations node='private'>{items}</affiliations></pubsub>")

    def set_reach(self, reach: str, helper: str) -> None:
        # The app server itself is not listed, and must get notifications all the same.
        also = [HOST, NOTARY, f"sink@{APP_SERVER}", address(helper)]
        self.ask("set_reach", name=TENANT, reach=reach, reach_also=also if reach != "all" else [])

    def befriend(self, name: str, other: str, _key: str) -> None:
        self.ask("put_roster_item", name=address(name), contact=address(other), mutual=True)

    def replace_tenant(self) -> str | None:
        self.ask("remove_domain", name=TENANT, users=True)
        # This erases the service only if the removal has scheduled that.
        self.erase_now("board")
        return self._add_tenant()

    def _add_tenant(self) -> str | None:
        self.ask("put_domain", domain={"name": TENANT, "passwords": True})
        self.ask("put_room_service", domain=SERVICES["board"], owners=[HOST])
        return self._attempt("create_room", name=address("board"), settings={"members_only": True}, affiliations=FOUNDER)

    # Erasures

    def schedule_erasure(self, target: str) -> None:
        self.ask("schedule_erasure", targets=_targets(target), grace_seconds=86_400)

    def cancel_erasure(self, target: str) -> None:
        self.ask("cancel_erasure", targets=_targets(target))

    def erase_now(self, name: str) -> None:
        self.ask("erase_now", targets=_targets(name))

    # Invitations

    def invite(self, name: str, link: str) -> None:
        invitee = {"domain": TENANT} if name == "anybody" else {"name": address(name)}
        self._keep_link(link, self.ask("invite_user", **invitee)["uri"])

    def offer_reset(self, name: str, link: str) -> None:
        self._keep_link(link, self.ask("reset_password", name=address(name))["uri"])

    def redeem(self, link: str, name: str, password: str) -> str | None:
        with closing(self.dial()) as app:
            return None if app.present(self.links[link]) and app.register(name, password) else REFUSED

    # Groups

    def _change_group(self, group: str, **fields: object) -> str | None:
        return self._attempt("set_group", name=shown(group), domain=TENANT, **fields)

    def set_group(self, group: str, name: str, change: str, by: str) -> str | None:
        return self._change_group(group, manifest=by == "manifest", **{f"{change}_members": [name]})

    def give_board(self, group: str, change: str) -> str | None:
        return self._change_group(group, **{f"{change}_rooms": [address("board")]})

    def set_everyone(self, group: str, answer: str) -> str | None:
        return self._change_group(group, everyone=answer == "yes")

    def rename_group(self, group: str, new: str) -> str | None:
        return self._attempt("rename_group", name=shown(group), domain=TENANT, new_name=new)

    def remove_group(self, group: str) -> str | None:
        return self._attempt("remove_group", name=shown(group), domain=TENANT)

    def invite_to_group(self, group: str, link: str) -> None:
        self._keep_link(link, self.ask("invite_user", domain=TENANT, groups=[shown(group)])["uri"])

    def _await_groups(self) -> None:
        """A change of a room reaches its groups at the next tick. This request changes nothing, but waits for that."""
        if group := next((key for key, it in self.model.state.groups.items() if it.has_board), None):
            self._change_group(group)

    # Directories

    def use_directory(self, kind: str) -> None:
        self.ask("put_domain", domain={"name": TENANT, "passwords": True, "directory": self.directories.settings(kind)})

    def set_entry(self, *_: str) -> None:
        """The directories serve the entries of the model, which have changed already."""

    hire = rename_entry = set_directory_group = recreate_directory_group = set_entry

    def log_in(self, name: str) -> str | None:
        with closing(self.dial()) as app:
            return None if app.log_in(name, self.credential(name, self.model.entries[name].person)) else REFUSED

    def link(self, name: str) -> str | None:
        return self._attempt("link_user", name=address(name))

    # Rooms

    def affiliate(self, room: str, name: str, affiliation: str, by: str) -> None:
        if by == "command":
            self.ask("set_room", name=address(room), affiliations={address(name): affiliation})
        else:
            self.host.set(f"<query xmlns='{MUC}#admin'><item jid='{address(name)}' affiliation='{affiliation}'/></query>", address(room))

    def toggle(self, room: str, setting: str, by: str) -> None:
        is_on = setting in self.model.state.rooms[room].settings
        password = "sesame" if is_on else ""
        if by == "command":
            self.ask("set_room", name=address(room), settings={setting: password if setting == "password" else is_on})
        else:
            self.host.configure(address(room), **{FIELDS[setting]: int(is_on)}, **{"roomsecret": password} if setting == "password" else {})

    def set_service(self, room: str, kind: str, name: str) -> None:
        service = self.ask("reveal_settings", domain=SERVICES[room])["room_service"]
        service[kind] = ([] if name == "unset" else [address(name)]) + ([HOST] if kind == "owners" else [])
        self.ask("put_room_service", **service)

    def invite_to_room(self, room: str, name: str) -> None:
        self.pass_push_interval()
        self.host.enter(address(room), "host")
        self.host.send(f"<message to='{address(room)}'><x xmlns='{MUC}#user'><invite to='{address(name)}'/></x></message>")
        self.host.fence()

    def register_nickname(self, room: str, name: str) -> None:
        app = self._session(name, "browser")
        app.ask("set", f"<query xmlns='jabber:iq:register'><username>nick-{name}</username></query>", address(room))
        app.end()

    def recreate_board_with_password(self) -> None:
        self.ask("destroy_room", name=address("board"))
        assert self.host.enter(address("board"), "host", "<password>sesame</password>")
        self.host.configure(address("board"), persistentroom=1)

        # With an owner at another domain, the service would outlast its tenant. The admin API refuses
        # changes of the host's affiliation while the host owns all rooms.
        service = self.ask("reveal_settings", domain=SERVICES["board"])["room_service"]
        self.ask("put_room_service", **service | {"owners": []})
        self.ask("set_room", name=address("board"), affiliations=FOUNDER | {HOST: "none"})
        self.ask("put_room_service", **service)

    # Default settings

    def make_circle(self, key: str, way: str, name: str) -> None:
        self.circles[key] = way
        room, members = f"{key}@{CIRCLES}", {address(name): "member"}
        match way:
            case "command":
                self.node.printed("room add", room, "--member", address(name))
            case "later":
                self.ask("create_room", name=room)
                self.ask("set_room", name=room, affiliations=members)
            case "application":
                maker = {"name": "maker", "scopes": ["rooms"], "domains": [TENANT, CIRCLES]}
                BackEnd(self.node, self.ask("put_application", application=maker)["token"]).ask("create_room", name=room, affiliations=members)
                self.ask("remove_application", name="maker")
            case "user":
                self.host.enter(room, "host")
                self.host.configure(room, membersonly=1)
                self.host.set(f"<query xmlns='{MUC}#admin'><item jid='{address(name)}' affiliation='member'/></query>", room)
                self.host.send(f"<presence to='{room}/host' type='unavailable'/>")
                self.host.fence()
            case "node":
                self.ask("set_pubsub_node", node=key, affiliations=members)

    def make_circle_of_group(self, key: str, group: str) -> str | None:
        self.circles[key] = "group"
        self.ask("create_room", name=f"{key}@{CIRCLES}")
        return self._change_group(group, add_rooms=[f"{key}@{CIRCLES}"])

    # Publish-subscribe

    def switch_feed(self, position: str) -> None:
        self.ask("set_pubsub", enabled=position == "on")

        # This fails if the service is off, or has the node from an earlier time.
        settings = form(f"{PUBSUB}#node_config", {"pubsub#access_model": "whitelist"})
        self.host.ask("set", f"<pubsub xmlns='{PUBSUB}'><create node='feed'/><configure>{settings}</configure></pubsub>", FEEDS)

    def set_feed_access(self, access: str) -> None:
        settings = form(f"{PUBSUB}#node_config", {"pubsub#access_model": access})
        self.host.set(f"<pubsub xmlns='{PUBSUB}#owner'><configure node='feed'>{settings}</configure></pubsub>", FEEDS)

    def affiliate_feed(self, name: str, affiliation: str, by: str) -> None:
        if by == "command":
            self.ask("set_pubsub_node", node="feed", affiliations={address(name): affiliation})
        else:
            item = f"<affiliation jid='{address(name)}' affiliation='{affiliation}'/>"
            self.host.set(f"<pubsub xmlns='{PUBSUB}#owner'><affiliations node='feed'>{item}</affiliations></pubsub>", FEEDS)

    def subscribe(self, name: str) -> str | None:
        app = self._session(name, "browser")
        is_done = app.may("set", f"<pubsub xmlns='{PUBSUB}'><subscribe node='feed' jid='{address(name)}'/></pubsub>", FEEDS)
        app.end()
        return None if is_done else REFUSED

    def publish(self, name: str, key: str) -> str | None:
        app = self._session(name, "browser")
        is_done = app.publish(key)
        app.end()
        return None if is_done else REFUSED

    # Applications

    def put_application(self, user: str, scope: str, token: str) -> None:
        # It has no rooms outside of the tenant's domain, so it ends with the tenant.
        settings = {"name": "shop", "user": user, "scopes": [scope], "domains": [TENANT, SERVICES["board"]], "requests_per_second": 10_000}
        if secret := self.ask("put_application", application=settings).get("token"):
            self.back_ends[token] = BackEnd(self.node, secret)

    def rotate_token(self, token: str) -> str | None:
        status, answer = self.node.exchange("rotate_application", {"name": "shop"})
        if status == 409:
            return REFUSED
        self.back_ends[token] = BackEnd(self.node, answer["token"])

    def retire_token(self) -> None:
        self.ask("retire_application_token", name="shop")

    def link_by_application(self, name: str, link: str) -> None:
        back_end = self.back_ends[self.model.state.application.tokens[-1]]
        request = "reset_password" if name in self.model.state.accounts else "invite_user"
        self._keep_link(link, back_end.ask(request, name=address(name))["uri"])

    def retire_with_links(self) -> None:
        self.ask("retire_application_token", name="shop", end_links=True)

    def remove_application(self) -> None:
        self.ask("remove_application", name="shop")

    # Imports and backups

    def import_change(self, _key: str, _value: str, answer: str) -> None:
        self._import(answer)

    def import_again(self, _age: str, answer: str) -> None:
        self._import(answer)

    def _import(self, answer: str) -> None:
        node, folder = self.node, self.directory / "source"
        source.write(folder, self.model.exports[-1])
        # Removed users then return, which is the case that could give access back.
        arguments = folder, folder / "groups", "--include-erased", *["--yes"] * (answer == "confirmed")
        done = node.run(node.binaries / "xmpp", "--socket", node.socket, "data", "import", *arguments)
        assert done.returncode in (0, 1), done.stdout + done.stderr

    def back_up(self) -> None:
        key = self.directory / "backup.key"
        key.unlink(missing_ok=True)
        self.node.printed("backup --recipient", self.node.printed("backup key", key).strip(), self.directory / "backup")

    def restore(self) -> str | None:
        self.node.kill()
        self.node.forget()
        if self.model.state.directory == "ldap":
            self.directories.update_ldap()

        self.node.start()
        report = self.node.xmpp("restore", self.directory / "backup", "--identity", self.directory / "backup.key")
        self.cluster.settled()
        self.attach()
        if self.model.state.directory != "ldap":
            return f"lists {[it for it in NAMES if address(it) in str(report.get('usable_accounts'))]}"

    # Retention, and the data of one person

    def set_retention(self, room: str, days: str) -> None:
        self.ask("set_room_retention", name=address(room), days=int(days))

    def expire_offline(self, days: str) -> None:
        self.node.printed("chat set --expire-offline --archive-days", days)

    def clear_room(self, room: str) -> str:
        self.ask("clear_room", name=address(room))
        return f"leaves {self.ask('measure_erasure', rooms=[address(room)])['messages']} messages"

    def export_person(self, name: str) -> str:
        with TemporaryDirectory(dir=self.directory) as folder:
            self.node.printed("data export --person", address(name), f"{folder}/person")
            text = Path(folder, "person/data.xml").read_text()
        return f"has the notes {sorted(it for it in self.held if f'>{it}</body>' in text)}"

    def remove_with_messages(self, name: str) -> None:
        self.node.printed("user remove --erase-messages", address(name))

    def administer_by_application(self, name: str) -> str:
        back_end = self.back_ends[self.model.state.application.tokens[-1]]
        user, room = {"name": address(name)}, {"name": address("board")}
        requests = {
            "set_room_retention": room | {"days": 1},
            "clear_room": room,
            "set_chat": {"archive_days": 1, "expire_offline": True},
            "export_room_messages": user,
            "list_files": user,
            "erase_room_messages": user,
        }
        return f"may use {[it for it, fields in requests.items() if back_end.status(it, **fields) not in (403, 404)]}"


def _targets(name: str) -> list[dict]:
    return [{"user": {"name": address(name)}} if name in NAMES else {"room_service": {"domain": SERVICES[name]}}]

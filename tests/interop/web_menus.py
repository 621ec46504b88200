"""Uses every entry of every menu of the web client. An entry that the page shows, and that no step uses, fails the test."""

import re

from playwright.async_api import Locator, expect

from test_invitations import Site
from test_web_rooms import is_in_room, pick
from test_web_search import search
from test_web_session import says
from web import PHONE
from web_chat import DOMAIN, LAPTOP, NAMES, PASSWORD, ROOMS, Employee

#: Names entries as `element of the menu: label`.
LABELS = """entries => entries.map(entry => {
    let owner = entry.closest("converse-dropdown") ?? entry;
    do owner = owner.parentElement; while (!owner.localName.includes("-"));
    return `${owner.localName}: ${entry.textContent.trim()}`;
})"""
ENTRIES = "converse-dropdown .dropdown-item, .modal.show .nav-link"
#: Both take a message. The second one saves the ten seconds for which a notice stays.
ADD_NOTICE = """async ({ model }) => {
    await model.chatbox.createMessage({ type: "info", message: "A notice", time: new Date(Date.parse(model.get("time")) - 1).toISOString() });
}"""
EXPIRE_NOTICES = "({ model }) => model.collection.where({ type: 'info' }).forEach(it => it.destroy())"


def add_bystanders(site: Site) -> None:
    """Lists have filters only from six people on. Users without a password are no colleagues, and two of them want ann as a contact."""
    users = [f"<user name='{it}' password='{PASSWORD}'/>" for it in ("dan", "eve", "fay", "gus")]
    users += [f"<user name='{it}'/>" for it in ("vic", "wes", "yan", "zed")]
    requests = "".join(f"<presence xmlns='jabber:client' type='subscribe' from='{it}@{DOMAIN}'/>" for it in ("vic", "wes"))

    file = site.directory / "bystanders.xml"
    host = f"<host jid='{DOMAIN}'>{''.join(users)}<user name='ann'>{requests}</user></host>"
    file.write_text(f"<server-data xmlns='urn:xmpp:pie:0'>{host}</server-data>")
    site.do(1, "data", "import", file)


class Menus:
    """The menus of ann, after `add_bystanders`."""

    def __init__(self, ann: Employee) -> None:
        self.ann, self.page, self.dialog = ann, ann.page, ann.dialog
        self.heading = ann.page.locator(".chatbox-title__buttons:visible").first
        self.editor = ann.page.locator("textarea.chat-textarea:visible").first
        self.shown: set[str] = set()
        self.used: set[str] = set()

    async def use_all(self) -> None:
        await self.room_list()
        await self.first_message()
        await self.messages()
        await self.toolbar()
        await self.room()
        await self.topic()
        await self.phone()
        await self.participants()
        await self.end_of_room()
        await self.direct_chat()
        await self.contact_list()
        await self.contacts()
        await self.profile()
        await self.settings()
        assert not self.shown - self.used, "no step uses these entries"

    async def choose(self, place: Locator, label: str) -> None:
        await self._use(await self._open(place), label)

    async def _open(self, place: Locator) -> Locator:
        await place.hover()
        menu = place.locator("converse-dropdown").first
        await menu.locator("> button").click()
        return menu.locator(".dropdown-item")

    async def tab(self, label: str) -> None:
        await self._use(self.dialog.locator(".nav-link"), label)

    async def _use(self, entries: Locator, label: str) -> None:
        entry = entries.filter(has_text=re.compile(rf"^\s*{label}\s*$"))
        await expect(entry).to_be_visible()
        await self._note_shown()
        self.used.update(await entry.evaluate_all(LABELS))
        await entry.click()

    async def _note_shown(self) -> None:
        self.shown.update(await self.page.locator(ENTRIES).evaluate_all(LABELS))

    async def submit(self, **fields: str) -> None:
        await self._await_open()
        await self._note_shown()
        for name, value in fields.items():
            await self.dialog.locator(f"input[name={name}]").fill(value)
        await self.dialog.locator("[type=submit]:visible").click()
        await self._await_closed()

    async def _await_open(self) -> None:
        """A dialog of Converse.js ignores "Close" until it has faded in, and then takes the focus."""
        await expect(self.dialog.and_(self.page.locator("dialog, [aria-hidden=false]"))).to_be_visible()

    async def _await_closed(self) -> None:
        await expect(self.page.locator(".modal:visible, .modal-backdrop")).to_have_count(0)

    async def dismiss(self, text: str, picture: str) -> None:
        """Closes a dialog once it shows this text."""
        await expect(self.dialog).to_contain_text(text)
        await self._await_open()
        await self._note_shown()
        await self.ann.shot(f"menu-{picture}")
        await self.dialog.get_by_role("button", name="Close").first.click()
        await self._await_closed()

    def message(self, text: str) -> Locator:
        return self.page.locator("converse-chat-message:visible", has_text=text).last

    async def room_list(self) -> None:
        heading = self.page.locator("converse-rooms-list > :has(converse-dropdown)").first
        await self.choose(heading, "Create a room")
        await self.submit(name="Trial")
        await is_in_room(self.ann, "Trial")

        await self.choose(heading, "Bookmarks")
        await self.dismiss("Trial", "bookmarks")

        await self.choose(self.heading, "Leave")
        await self.dismiss("want to leave", "leave")
        await self.choose(self.heading, "Leave")
        await self.submit()
        await expect(self.ann.entry("Trial")).to_be_hidden()
        await self.choose(heading, "Join a room")
        await pick(self.ann, "Join", "Trial")
        await is_in_room(self.ann, "Trial")

    async def accepted(self, text: str) -> Locator:
        """The menu of a message gains entries, and others move, when the room has sent it back."""
        await expect(self.message(text).locator(".chat-msg__action-reply")).to_be_attached()
        return self.message(text)

    async def first_message(self) -> None:
        """Its menu stays open while the date moves between it and a notice."""
        await self.ann.write("A draft")
        message = await self.accepted("A draft")
        entries = await self._open(message)

        for change, count in (ADD_NOTICE, 1), (EXPIRE_NOTICES, 0):
            await message.evaluate(change)
            await expect(self.message("A notice")).to_have_count(count)
        await expect(entries.first).to_be_visible()
        await self.page.keyboard.press("Escape")
        await expect(entries.first).to_be_hidden()

    async def messages(self) -> None:
        for label, text in ("Edit", "A draft"), ("Cancel Editing", ""), ("Edit", "A draft"):
            await self.choose(self.message("A draft"), label)
            await expect(self.editor).to_have_value(text)
        await says(self.ann, "A fair copy")

        message = self.message("A fair copy")
        await self.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        await self.choose(message, "Copy")
        await self.choose(message, "Quote")
        await expect(self.editor).to_have_value(re.compile("> A fair copy"))
        assert await self.page.evaluate("navigator.clipboard.readText()") == "A fair copy"

        await self.choose(message, "Add Reaction")
        await self.page.locator(".reaction-item:visible").first.click()
        await expect(message.locator(".chat-msg__reaction")).to_be_visible()

        await self.choose(message, "Reply")
        await self.ann.write("Agreed")
        await expect(self.message("Agreed")).to_contain_text("A fair copy")
        await self.choose(await self.accepted("Agreed"), "Retract")
        await self.submit()
        await expect(self.message("Agreed")).to_be_hidden()

    async def toolbar(self) -> None:
        toolbar = self.page.locator("converse-chat-toolbar:visible")
        await toolbar.locator(".toggle-emojis").click()
        await toolbar.locator(".insert-emoji:visible a").first.click()
        await expect(self.editor).not_to_have_value("")
        await self.editor.fill("")

        await self.page.context.grant_permissions(["geolocation"])
        await self.page.context.set_geolocation({"latitude": 45.4, "longitude": 11.0})
        await toolbar.locator(".toggle-location").click()
        await self.submit()
        await self.ann.sees("45.4")

        content = await self.page.screenshot(clip={"x": 0, "y": 0, "width": 99, "height": 99})
        await toolbar.locator("input.fileupload").set_input_files({"name": "corner.png", "mimeType": "image/png", "buffer": content})
        picture = self.message("").locator("img.chat-image")
        await expect(picture).to_have_js_property("naturalWidth", 99)
        for label, count in ("Hide media", 0), ("Show media", 1):
            await self.choose(await self.accepted(""), label)
            await expect(picture).to_have_count(count)

    async def room(self) -> None:
        await self.choose(self.heading, "Invite people")
        await pick(self.ann, "Invite", f"dan@{DOMAIN}")
        await self.dismiss("Invited", "invite")

        await self.choose(self.heading, "Configure")
        await self.dialog.locator("[name='muc#roomconfig_roomdesc']").fill("For <b>trials</b>")
        await self.ann.shot("menu-configure")
        await self.submit()
        await self.choose(self.heading, "Details")
        await self.dismiss("For <b>trials</b>", "room")

        await self.choose(self.heading, "Moderate")
        for tab, value, found in ("Roles", "moderator", "ann@"), ("Affiliations", "member", "dan@"):
            await self.tab(tab)
            await self.dialog.locator("select:visible").select_option(value)
            await self.dialog.locator("[type=submit]:visible").click()
            await expect(self.dialog).to_contain_text(found)
        await self.dismiss("dan@", "moderate")

        await self.choose(self.heading, "Search this chat")
        await expect(await search(self.ann, "fair")).to_have_count(1)
        await self.dismiss("A fair copy", "search")

        await self.choose(self.heading, "Nickname")
        await self.submit(nick="boss")
        await expect(self.page.get_by_text("changed to boss")).to_be_visible()

    async def topic(self) -> None:
        await self.ann.write("/topic The <b>agenda</b>")
        topic = self.page.locator(".chat-head__desc", has_text="The <b>agenda</b>")
        await expect(topic).to_be_visible()
        await self.toggle(self.heading, ("Hide topic", "Show topic"), topic)

    async def toggle(self, place: Locator, labels: tuple[str, ...], part: Locator) -> None:
        for label in labels:
            await self.choose(place, label)
            await expect(part).to_be_visible(visible=label.startswith("Show"))

    async def phone(self) -> None:
        await self.page.set_viewport_size(PHONE)
        await self.page.locator("converse-controlbox-navback:visible converse-icon").click()
        await self.ann.shot("menu-phone-list")
        await self.ann.open_chat("General")
        await self.choose(self.heading, "Details")
        await self.dismiss("general@", "phone-room")
        await self.page.set_viewport_size(LAPTOP)

    async def participants(self) -> None:
        """Follows `phone`, which has hidden them."""
        sidebar = self.page.locator("converse-muc-sidebar:visible")
        await self.toggle(self.heading, ("Show participants", "Hide participants", "Show participants"), sidebar)
        await self.toggle(sidebar, ("Show filter", "Hide filter"), sidebar.locator("converse-list-filter input"))
        await self.choose(sidebar, "Invite someone")
        await self.dismiss("Invite to General", "invite-someone")

        await self.choose(sidebar, "Hide")
        await self.choose(self.heading, "Show participants")
        await sidebar.get_by_text(NAMES["bob"]).click()
        await self.choose(sidebar, "Show details")
        await self.dismiss("bob@", "participant")
        await self.choose(sidebar, "Hide")
        await expect(sidebar).to_be_hidden()

    async def end_of_room(self) -> None:
        await self.ann.open_chat("Trial")
        await self.choose(self.heading, "Destroy")
        await self.submit(challenge=f"trial@{ROOMS}")
        await expect(self.ann.entry("Trial")).to_be_hidden()

    async def direct_chat(self) -> None:
        await self.ann.open_chat(NAMES["bob"])
        await self.ann.write("A private word")
        await self.choose(self.heading, "Details")
        await self.dismiss("bob@", "contact")
        await self.choose(self.heading, "Search this chat")
        await expect(await search(self.ann, "private word")).to_have_count(1)
        await self.dismiss("A private word", "search")

        await self.choose(self.heading, "Block this user")
        await self.submit()
        await self.choose(self.roster, "Show block list")
        await self.dismiss("bob@", "blocked")
        await self.choose(self.roster, "Start a new chat")
        await self.submit(jid=f"bob@{DOMAIN}")
        await is_in_room(self.ann, NAMES["bob"])
        await self.choose(self.heading, "Unblock this user")
        await self.submit()

        await self.choose(self.heading, "Close")
        await expect(self.message("A private word")).to_be_hidden()
        await expect(self.ann.entry(NAMES["bob"])).to_be_visible()

    @property
    def roster(self) -> Locator:
        return self.page.locator("converse-roster > :has(converse-dropdown)").first

    async def contact_list(self) -> None:
        await self.toggle(self.roster, ("Show filter", "Hide filter"), self.page.locator("converse-roster converse-list-filter input"))
        await self.choose(self.ann.entry("dan@"), "Remove")
        await self.submit()
        await expect(self.page.get_by_text("Colleagues stay")).to_be_visible()
        await expect(self.ann.entry("dan@")).to_be_visible()

        await self.choose(self.roster, "Add a contact")
        await self.submit(jid=f"yan@{DOMAIN}", name="Yan Young")
        # The entry is replaced when it moves to this group.
        await expect(self.page.locator(".roster-group", has_text="Pending contacts")).to_contain_text("Yan Young")
        await self.choose(self.ann.entry("Yan Young"), "Details")
        await self.tab("Profile")
        await expect(self.dialog).to_contain_text("yan@")
        await self.tab("Edit")
        await self.submit(name="Yan Yates")
        await self.choose(self.ann.entry("Yan Yates"), "Remove")
        await self.submit()
        await expect(self.ann.entry("Yan Yates")).to_be_hidden()

    async def contacts(self) -> None:
        await self.choose(self.roster, "Start a new chat")
        await self.submit(jid=f"zed@{DOMAIN}")
        for user, label, name in ("zed@", "Save as contact", "Zed Zander"), ("vic@", "Accept as contact", "Vic Visitor"):
            await self.choose(self.ann.entry(user), label)
            await self.submit(name=name)
            await expect(self.ann.entry(name)).to_be_visible()

        await self.choose(self.ann.entry("wes@"), "Remove")
        await self.submit()
        await expect(self.ann.entry("wes@")).to_be_hidden()

    async def profile(self) -> None:
        link = self.page.locator("a.show-profile").first
        await link.click()
        await self.tab("Status")
        await self.dialog.locator("[name=status_message]").fill("At <b>lunch</b>")
        await self.dialog.get_by_role("button", name="Set status").click()
        await expect(self.page.locator("converse-user-profile")).to_contain_text("At <b>lunch</b>")

        await self.tab("Profile")
        await self.submit(role="Buyer")

        await link.click()
        await self.tab("Reset Password")
        for name in "password", "password_check":
            await self.dialog.locator(f"input[name={name}]").fill("a-new-password")
        await self.page.keyboard.press("Enter")
        await expect(self.page.get_by_text("Your new password has been set")).to_be_visible()
        await self.page.reload()
        await self.ann.is_in()

    async def settings(self) -> None:
        await self.page.locator(".show-client-info").click()
        await self.tab("Commands")
        await self.dialog.get_by_role("button", name="List available commands").click()
        await self.dialog.get_by_text("Invite a contact").click()
        await expect(self.dialog).to_contain_text("/invite/")
        await self.ann.shot("menu-command")
        await self.tab("Services")
        await expect(self.dialog.get_by_role("tabpanel")).to_contain_text(ROOMS)
        await self.tab("About")
        await self.dismiss("Converse.js", "about")

"""A network for slidge: its example network, in whose own app the user acts after each text to a contact."""

from slidge.util.types import XMPPMessage
from superduper import Gateway
from superduper.contact import Contact
from superduper.legacy_client import SuperDuperClient

# slidge looks for the class of the gateway in this module.
__all__ = ["Gateway"]


async def act_in_other_app(contact: Contact, message: XMPPMessage) -> None:
    await contact.add_to_roster(force=True)
    contact.send_text(f"elsewhere: {message.body}", f"sent-{message.body}", carbon=True)

    group = await contact.session.bookmarks.by_legacy_id("aaa")
    (await group.get_user_participant()).displayed(f"read-{message.body}")


async def send_no_greetings(client: SuperDuperClient) -> None:
    """slidge's login can crash with a KeyError if a contact writes while the roster is being filled."""


Contact.on_message = act_in_other_app
SuperDuperClient._SuperDuperClient__incoming_messages = send_no_greetings

"""Uses a client that was generated as the package `generated`. Arguments: URL, token, CA file."""

import ssl
import sys

from generated import AuthenticatedClient, models
from generated.api.events import read_events
from generated.api.history import find_messages
from generated.api.rooms import create_room, find_rooms
from generated.api.send import send_message
from generated.api.users import put_user, show_user

url, token, ca = sys.argv[1:]
client = AuthenticatedClient(url, token, verify_ssl=ssl.create_default_context(cafile=ca), httpx_args={"trust_env": False})

put_user.sync(client=client, body=models.PutUserBody(name="ann", password="correct horse"))
print(show_user.sync(client=client, body=models.ShowUserBody(name="ann")).jid)
print(show_user.sync(client=client, body=models.ShowUserBody(name="nobody")).code)

create_room.sync(client=client, body=models.CreateRoomBody(name="orders", settings=models.RoomSettings(title="Orders")))
(room,) = find_rooms.sync(client=client, body=models.Search(text="Orders")).rooms
sent = send_message.sync(client=client, body=models.NewMessage(to=room.jid, text="shipped", key="order-17"))
print(find_messages.sync(client=client, body=models.MessageSearch(owner=room.jid, id=sent.id)).messages[0].text)
print(read_events.sync(client=client, body=models.ReadEventsBody(wait_seconds=30)).events[0].type_)

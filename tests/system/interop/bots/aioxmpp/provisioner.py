"""aioxmpp's tests of PEP expect new accounts, but its provisioner for passwords gives every test the same ones."""

import contextlib
import logging
import socket

import aioopenssl
import aioxmpp
from aioxmpp.e2etest.provision import StaticPasswordProvisioner

#: The node that these tests create, each with another access model.
NODE = "urn:example:payload"


class Prompt(aioopenssl.STARTTLSTransport):
    """Without Nagle's algorithm, by which each login waits several times for 40 ms."""

    def __init__(self, loop: object, rawsock: socket.socket, *arguments: object, **options: object) -> None:
        rawsock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        super().__init__(loop, rawsock, *arguments, **options)


aioopenssl.STARTTLSTransport = Prompt


class Tidy(StaticPasswordProvisioner):
    """Deletes that node after each test that may have made it."""

    clients: tuple[aioxmpp.Client, ...] = ()

    async def _make_client(self, logger: logging.Logger) -> aioxmpp.Client:
        client = await super()._make_client(logger)
        self.clients += (client,)
        return client

    async def teardown(self) -> None:
        clients, self.clients = self.clients, ()
        for client in clients:
            if client.established and aioxmpp.PEPClient in client._services:
                request = aioxmpp.pubsub.xso.OwnerRequest(aioxmpp.pubsub.xso.OwnerDelete(NODE))
                with contextlib.suppress(aioxmpp.errors.XMPPCancelError):
                    await client.send(aioxmpp.IQ(aioxmpp.IQType.SET, payload=request))
        await super().teardown()

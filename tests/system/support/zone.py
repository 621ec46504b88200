"""A DNS server with the zone of a test, as faulty as the test wants it.

Knows DNS by dnspython; knows nothing of XMPP but the names of its records.
"""

import asyncio
from contextlib import asynccontextmanager

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import dns.zone

SOA = "{domain}. 60 IN SOA ns.{domain}. admin.{domain}. 1 3600 600 86400 5"


class Server(asyncio.DatagramProtocol):
    """Answers from its zone, or keeps silent."""

    def __init__(self, domain, lines, silent=False):
        text = "\n".join([SOA.format(domain=domain), f"{domain}. 60 IN NS ns.{domain}.", *lines]) + "\n"
        self.zone = dns.zone.from_text(text, origin=f"{domain}.", relativize=False)
        self.silent = silent

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, asker):
        if not self.silent:
            self.transport.sendto(self.answer(dns.message.from_wire(data)).to_wire(), asker)

    def answer(self, question):
        answer = dns.message.make_response(question)
        answer.flags |= dns.flags.AA
        (asked,) = question.question
        name, kind = asked.name, asked.rdtype
        while (node := self.zone.get_node(name)) is not None:
            found = node.get_rdataset(self.zone.rdclass, kind)
            alias = node.get_rdataset(self.zone.rdclass, dns.rdatatype.CNAME)
            for rdataset in filter(None, [found or alias]):
                answer.answer.append(dns.rrset.from_rdata_list(name, rdataset.ttl, rdataset))
            if found or not alias:
                break
            name = alias[0].target
        if not answer.answer:
            answer.set_rcode(dns.rcode.NOERROR if self.zone.get_node(asked.name) else dns.rcode.NXDOMAIN)
            soa = self.zone.find_rdataset(self.zone.origin, "SOA")
            answer.authority.append(dns.rrset.from_rdata_list(self.zone.origin, soa.ttl, soa))
        return answer


@asynccontextmanager
async def serving(domain, lines, silent=False):
    """The address of a server of this zone."""
    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(
        lambda: Server(domain, lines, silent), local_addr=("127.0.0.1", 0)
    )
    try:
        yield "%s:%d" % transport.get_extra_info("sockname")
    finally:
        transport.close()


def records(domain, nodes):
    """The lines that are right for these nodes: (name, address, component port, client port, direct client port)."""
    lines = []
    for name, ip, component, client, direct in nodes:
        host = f"{name}.{domain}."
        lines += [
            f"_xmpp-component._tcp.{domain}. 86400 IN SRV 0 0 {component} {host}",
            f"_xmpp-client._tcp.{domain}. 86400 IN SRV 10 50 {client} {host}",
            f"_xmpps-client._tcp.{domain}. 86400 IN SRV 10 50 {direct} {host}",
            f"{host} 86400 IN A {ip}",
        ]
    return lines

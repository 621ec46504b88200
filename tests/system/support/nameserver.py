"""A DNS server for one zone, whose records are in a JSON file that is read for each question.

Usage: nameserver.py ADDRESS PORT FILE. The file: `{"name.": [["SRV", "0 0 5223 host."], ["A", "192.0.2.1"]], ...}`.
"""

import json
import socket
import sys

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset


def answer(question, records):
    reply = dns.message.make_response(question)
    reply.flags |= dns.flags.AA | dns.flags.RA
    asked = question.question[0]
    found = records.get(asked.name.to_text().lower())
    if found is None:
        reply.set_rcode(dns.rcode.NXDOMAIN)
        return reply
    texts = [text for kind, text in found if kind == dns.rdatatype.to_text(asked.rdtype)]
    if texts:
        reply.answer.append(dns.rrset.from_text(asked.name, 1, "IN", asked.rdtype, *texts))
    return reply


def main():
    address, port, file = sys.argv[1:]
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((address, int(port)))
        print("ready", flush=True)
        while True:
            wire, asker = server.recvfrom(4096)
            with open(file) as records:
                reply = answer(dns.message.from_wire(wire), json.load(records))
            server.sendto(reply.to_wire(), asker)


if __name__ == "__main__":
    main()

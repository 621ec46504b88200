//! The resolver against DNS servers on loopback that fail in different ways.

use hickory_resolver::proto::op::{Message, OpCode, ResponseCode};
use hickory_resolver::proto::rr::rdata::{CNAME, NS, SRV};
use hickory_resolver::proto::rr::{RData, Record};
use tokio::net::UdpSocket;

use super::*;

#[derive(Clone, Copy, Debug)]
enum Behaviour {
    /// Answers with an alias and the SRV record behind it, which has this port.
    Serves(u16),
    /// Answers with an alias, for whose target the client must ask again. The SRV record has this
    /// port.
    ServesInSteps(u16),
    Fails(ResponseCode),
    Refers,
    Silent,
}

use Behaviour::{Fails, Refers, Serves, ServesInSteps, Silent};

fn name(text: &str) -> Name {
    Name::from_ascii(text).expect("a name")
}

fn respond(behaviour: Behaviour, request: &Message) -> Option<Message> {
    let mut response = Message::response(request.metadata.id, OpCode::Query);
    response.add_queries(request.queries.clone());
    let (asked, hoster) = (request.queries[0].name(), name("_s._tcp.hoster.test."));
    let record = |owner: &Name, data| Record::from_rdata(owner.clone(), 60, data);

    match behaviour {
        Serves(port) | ServesInSteps(port) => {
            if *asked != hoster {
                response.add_answer(record(asked, RData::CNAME(CNAME(hoster.clone()))));
            }
            if *asked == hoster || matches!(behaviour, Serves(_)) {
                let service = SRV::new(0, 0, port, name("host.test."));
                response.add_answer(record(&hoster, RData::SRV(service)));
            }
        }
        Fails(code) => response.metadata.response_code = code,
        Refers => {
            response.add_authority(record(&Name::root(), RData::NS(NS(name("ns.test.")))));
        }
        Silent => return None,
    }
    Some(response)
}

async fn resolver_of(behaviours: &[Behaviour], timeout: Duration) -> Resolver {
    let mut addresses = Vec::new();
    for &behaviour in behaviours {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        addresses.push(socket.local_addr().expect("an address"));
        tokio::spawn(async move {
            let mut buffer = [0; 1024];
            while let Ok((length, peer)) = socket.recv_from(&mut buffer).await {
                let request = Message::from_vec(&buffer[..length]).expect("a query");
                if let Some(response) = respond(behaviour, &request) {
                    let bytes = response.to_vec().expect("a response");
                    socket.send_to(&bytes, peer).await.expect("loopback");
                }
            }
        });
    }
    Resolver::new(&at(&addresses), ResolverOpts::default(), timeout).expect("a resolver")
}

/// The port in the SRV record, or whether the error says that there is none.
async fn port(resolver: &Resolver) -> Result<u16, bool> {
    let found = resolver.lookup(name("_s._tcp.a.test."), RecordType::SRV);
    let found = found.await.map_err(|it| it.is_no_records_found())?;
    let port = found.answers().iter().find_map(|it| match &it.data {
        RData::SRV(service) => Some(service.port),
        _ => None,
    });
    port.ok_or(true)
}

#[tokio::test]
async fn the_first_server_that_has_an_answer_decides() {
    use ResponseCode::{FormErr, NXDomain, NoError, NotImp, Refused, ServFail};
    let cases: [(&[Behaviour], _); 9] = [
        (&[Serves(1), Serves(2)], Ok(1)),
        (&[ServesInSteps(1), Fails(NXDomain)], Ok(1)),
        (&[Fails(ServFail), Serves(2)], Ok(2)),
        (&[Fails(Refused), Serves(2)], Ok(2)),
        (&[Fails(NotImp), Fails(FormErr), Serves(3)], Ok(3)),
        (&[Refers, Serves(2)], Ok(2)),
        (&[Fails(NXDomain), Serves(2)], Err(true)),
        (&[Fails(NoError), Serves(2)], Err(true)),
        (&[Fails(Refused), Fails(ServFail)], Err(false)),
    ];
    for (servers, expected) in cases {
        let resolver = resolver_of(servers, Duration::from_secs(3600)).await;
        assert_eq!(port(&resolver).await, expected, "{servers:?}");
    }
}

#[tokio::test]
async fn a_silent_server_is_awaited_only_once() {
    let mut resolver = resolver_of(&[Silent, Silent, Serves(3)], HEAD_START).await;
    let is_silent = |it: &Arc<Server>| it.is_silent.load(Ordering::Relaxed);
    while port(&resolver).await != Ok(3) || !resolver.servers[..2].iter().all(is_silent) {}

    resolver.timeout = Duration::from_secs(3600);
    while port(&resolver).await != Ok(3) {}
}

#[test]
#[cfg(not(target_vendor = "apple"))]
fn an_untidy_file_keeps_its_usable_parts() {
    let long = format!("search a.test {}.test b.test", "x".repeat(64));
    let cases: [(&[u8], &str, &str); 7] = [
        (b"", "127.0.0.1", ""),
        (b"nameserver\nnameserver dns.test\nsearch", "127.0.0.1", ""),
        (long.as_bytes(), "127.0.0.1", "a.test b.test"),
        (
            b"search a..test \xff b.test ; c.test",
            "127.0.0.1",
            "b.test",
        ),
        (
            b"search a.test\ndomain b.test c.test",
            "127.0.0.1",
            "b.test",
        ),
        (
            b"# caf\xe9\r\nnameserver\t192.0.2.1 office\r\n",
            "192.0.2.1",
            "",
        ),
        (
            b"nameserver 192.0.2.1#x\nlookup file\nnameserver ::1",
            "192.0.2.1 ::1",
            "",
        ),
    ];
    for (file, servers, search) in cases {
        let (config, _) = system::parse(file).expect("usable");
        let found = config.name_servers().iter().map(|it| it.ip.to_string());
        assert_eq!(Vec::from_iter(found).join(" "), servers);
        let found = config.search().iter().map(Name::to_string);
        assert_eq!(Vec::from_iter(found).join(" "), search);
    }

    let (config, options) = system::parse(b"options new ndots:x ndots:5 use-vc").expect("usable");
    assert_eq!(options.ndots, 5);
    assert_eq!(config.name_servers()[0].connections.len(), 1);
}

//! Sends one message as the bridge `cb1`, and prints what arrives.

use callbridge::{Bridge, Config, Secret, Security};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let security = Security::Tls {
        ca: "ca.crt".into(),
    };
    let config = Config::new(
        "cb1",
        "example.test",
        Secret::File("secret".into()),
        security,
    );
    let (bridge, mut receiver) = Bridge::start(config)?;
    let stanza =
        "<message from='cb1.example.test' to='cb2.example.test'><body>hello</body></message>";
    let id = bridge.send(stanza.into()).await?;
    bridge.accepted(id).await?;
    while let Some(incoming) = receiver.recv().await {
        println!("{:?} from {:?}", incoming.kind, incoming.from());
    }
    Ok(())
}

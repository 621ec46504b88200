//! Many connections in one Unix socket. Both ends run the same code.
//!
//! Its queues have no bound, so that one slow connection cannot delay the others.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Result, bail};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader, BufWriter, split};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use xmpp_tests::client::Socket;

/// One end of the pipe.
pub(super) struct Pipe {
    outgoing: UnboundedSender<(u32, Event)>,
    /// The bytes that each open connection has yet to write to its socket.
    connections: Mutex<HashMap<u32, UnboundedSender<Vec<u8>>>>,
}

impl Pipe {
    /// Starts the pipe, and also returns a task that ends when the other end is gone.
    pub(super) fn start(
        socket: std::os::unix::net::UnixStream,
    ) -> Result<(Arc<Self>, JoinHandle<()>)> {
        socket.set_nonblocking(true)?;
        let (input, output) = UnixStream::from_std(socket)?.into_split();
        let (outgoing, waiting) = unbounded_channel();
        tokio::spawn(transmit(waiting, BufWriter::new(output)));

        let pipe = Arc::new(Self {
            outgoing,
            connections: Mutex::default(),
        });
        let receiving = tokio::spawn(Arc::clone(&pipe).receive(BufReader::new(input)));
        Ok((pipe, receiving))
    }

    async fn receive(self: Arc<Self>, mut input: BufReader<OwnedReadHalf>) {
        while let Ok((connection, event)) = Event::read(&mut input).await {
            match event {
                Event::Open(to) => self.carry(connection, dial(to)),
                Event::Data(bytes) => self.deliver(connection, bytes),
                Event::Close => self.forget(connection),
            }
        }
        self.connections.lock().clear();
    }

    /// Copies between a socket and the other end, until one of them closes the connection.
    pub(super) fn carry<S: Socket + 'static>(
        self: &Arc<Self>,
        connection: u32,
        socket: impl Future<Output = io::Result<S>> + Send + 'static,
    ) {
        let (sender, incoming) = unbounded_channel();
        self.connections.lock().insert(connection, sender);
        let pipe = Arc::clone(self);
        tokio::spawn(async move {
            // After any failure, the client sees that its stream has ended.
            if let Ok(socket) = socket.await {
                let _ = pipe.copy(connection, socket, incoming).await;
            }
            pipe.forget(connection);
            pipe.send(connection, Event::Close);
        });
    }

    async fn copy<S: Socket>(
        &self,
        connection: u32,
        socket: S,
        mut incoming: UnboundedReceiver<Vec<u8>>,
    ) -> io::Result<()> {
        let (mut reader, mut writer) = split(socket);
        let writing = async {
            while let Some(bytes) = incoming.recv().await {
                writer.write_all(&bytes).await?;
            }
            io::Result::Ok(())
        };
        let reading = async {
            let mut buffer = vec![0; READ_BYTES];
            loop {
                match reader.read(&mut buffer).await? {
                    0 => return io::Result::Ok(()),
                    count => self.send(connection, Event::Data(buffer[..count].to_vec())),
                }
            }
        };
        tokio::select! {
            ended = writing => ended,
            ended = reading => ended,
        }
    }

    pub(super) fn send(&self, connection: u32, event: Event) {
        // If the other end is gone, `receive` ends all connections.
        let _ = self.outgoing.send((connection, event));
    }

    /// Drops the bytes if this end has closed the connection meanwhile.
    fn deliver(&self, connection: u32, bytes: Vec<u8>) {
        if let Some(sender) = self.connections.lock().get(&connection) {
            let _ = sender.send(bytes);
        }
    }

    fn forget(&self, connection: u32) {
        self.connections.lock().remove(&connection);
    }
}

/// What happens to a connection. In the pipe, it is the connection's number, a tag, and a payload
/// after its length.
pub(super) enum Event {
    Open(SocketAddr),
    Data(Vec<u8>),
    Close,
}

impl Event {
    async fn read(input: &mut BufReader<OwnedReadHalf>) -> Result<(u32, Self)> {
        let (connection, tag) = (input.read_u32().await?, input.read_u8().await?);
        let length = input.read_u16().await?;
        let mut payload = vec![0; usize::from(length)];
        input.read_exact(&mut payload).await?;
        let event = match tag {
            OPEN => Self::Open(String::from_utf8(payload)?.parse()?),
            DATA => Self::Data(payload),
            CLOSE => Self::Close,
            _ => bail!("no event has the tag {tag}"),
        };
        Ok((connection, event))
    }

    async fn write(self, connection: u32, output: &mut BufWriter<OwnedWriteHalf>) -> Result<()> {
        let (tag, payload) = match self {
            Self::Open(to) => (OPEN, to.to_string().into_bytes()),
            Self::Data(bytes) => (DATA, bytes),
            Self::Close => (CLOSE, Vec::new()),
        };
        let length = u16::try_from(payload.len())?;
        output.write_u32(connection).await?;
        output.write_u8(tag).await?;
        output.write_u16(length).await?;
        Ok(output.write_all(&payload).await?)
    }
}

async fn transmit(
    mut waiting: UnboundedReceiver<(u32, Event)>,
    mut output: BufWriter<OwnedWriteHalf>,
) -> Result<()> {
    while let Some((connection, event)) = waiting.recv().await {
        event.write(connection, &mut output).await?;
        if waiting.is_empty() {
            output.flush().await?;
        }
    }
    Ok(())
}

async fn dial(to: SocketAddr) -> io::Result<TcpStream> {
    let socket = TcpStream::connect(to).await?;
    socket.set_nodelay(true)?;
    Ok(socket)
}

const OPEN: u8 = 0;
const DATA: u8 = 1;
const CLOSE: u8 = 2;
/// The largest payload. Its length must fit into 16 bits.
const READ_BYTES: usize = 8 << 10;

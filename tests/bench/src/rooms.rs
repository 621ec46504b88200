//! Measures chat rooms, for `xmpp-bench`: clients on all nodes enter at once, then each says
//! something in turn, at a fixed rate in all, and everybody in its room reads it.
//!
//! A room must send all of its occupants the same messages in the same order. So each client counts
//! what it reads, and keeps a checksum of the order, which is compared within the room.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use futures::future::try_join_all;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use xmpp_core::framer::Element;
use xmpp_tests::crowd::crowd;
use xmpp_tests::lab::TIMEOUT;

use crate::load::ticks;
use crate::measure::Meter;
use crate::report::{milliseconds, quantile};
use crate::server::Server;

/// Occupants that enter at once may need so long.
const STORM: Duration = Duration::from_secs(300);
/// The acknowledgements that follow the last delivery within this time belong to its cost.
const ACKNOWLEDGED: Duration = Duration::from_millis(60);

/// How much is said in how many rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Talk {
    /// Rooms, at least 1.
    pub rooms: usize,
    /// Occupants of each, at least 2.
    pub occupants: usize,
    /// Messages per second in all rooms together, at least 1.
    pub rate: usize,
}

impl Talk {
    /// Whether the two differ in their rates at most.
    pub const fn has_rooms_of(self, other: Self) -> bool {
        self.rooms == other.rooms && self.occupants == other.occupants
    }
}

impl std::fmt::Display for Talk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}x{}@{}", self.rooms, self.occupants, self.rate)
    }
}

impl std::str::FromStr for Talk {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = || {
            let (size, rate) = text.split_once('@')?;
            let (rooms, occupants) = size.split_once('x')?;
            let numbers = [rooms, occupants, rate].map(|number| number.parse::<usize>().ok());
            let [Some(rooms), Some(occupants), Some(rate)] = numbers else {
                return None;
            };
            let right = rooms > 0 && (2..=1000).contains(&occupants) && rate > 0;
            let talk = Self {
                rooms,
                occupants,
                rate,
            };
            (right && rooms * occupants <= 10_000).then_some(talk)
        };
        let fault = "is not ROOMSxOCCUPANTS@RATE, such as 100x10@1000, with 2 to 1000 occupants and 10000 clients at most";
        read().ok_or_else(|| format!("{text:?} {fault}"))
    }
}

/// The result of one [`Talk`].
#[derive(Debug, Clone, Serialize)]
pub struct Figures {
    /// What was measured, as on the command line.
    pub talk: String,
    /// Time until everybody was in the rooms, in milliseconds.
    pub entered_ms: f64,
    /// Messages that were sent.
    pub sent: usize,
    /// Messages that occupants received.
    pub received: usize,
    /// Messages received per second.
    pub per_second: f64,
    /// Median time from the planned writing of a message to its receipt, in milliseconds.
    pub p50_ms: f64,
    /// 99th percentile of it.
    pub p99_ms: f64,
    /// 99.9th percentile.
    pub p999_ms: f64,
    /// CPU time of all nodes per received message, in microseconds.
    pub cpu_us: f64,
    /// Instructions per received message, where `perf` counts them.
    pub instructions: Option<f64>,
    /// Clients that missed messages, or read them in another order than others.
    pub wrong: usize,
}

/// Rooms with their occupants, who leave when this is dropped.
pub struct Audience {
    size: Talk,
    /// Room by room.
    occupants: Arc<[Occupant]>,
    clock: Instant,
    entered: Duration,
}

struct Occupant {
    room: String,
    says: mpsc::Sender<Bytes>,
    heard: Arc<Mutex<Heard>>,
}

/// What one client read.
#[derive(Default)]
struct Heard {
    order: DefaultHasher,
    delays: Vec<Duration>,
}

impl Audience {
    /// Creates the rooms of a talk and fills them.
    ///
    /// # Errors
    /// If a client is refused, or a room.
    pub async fn enter(server: &Server, size: Talk) -> Result<Self> {
        let (domain, clock) = (server.rooms().await?, Instant::now());
        // Earlier rooms may still be emptying.
        let series = server.clients().await?.next_number();
        let clients = crowd(size.rooms * size.occupants, async |number| {
            let (room, seat) = (
                format!("r{series}-{}@{domain}", number / size.occupants),
                number % size.occupants,
            );
            let (_, mut client) = server.client(number).await?;
            if seat == 0 {
                client.enter(&room, "o0").await?;
                client.configure(&room).await?;
            }
            Ok((client, room, seat))
        });
        let clients = timeout(STORM, clients)
            .await
            .context("the rooms are created")??;
        let began = Instant::now();
        let entering = clients.into_iter().map(async |(mut client, room, seat)| {
            if seat > 0 {
                client.enter(&room, &format!("o{seat}")).await?;
            }
            let heard = Arc::<Mutex<Heard>>::default();
            let hearing = Arc::clone(&heard);
            let says = client.serve(move |stanza| hearing.lock().note(stanza, clock));
            anyhow::Ok(Occupant { room, says, heard })
        });
        let occupants = timeout(STORM, try_join_all(entering))
            .await
            .context("the rooms fill")??;
        let mut audience = Self {
            size,
            occupants: occupants.into(),
            clock,
            entered: Duration::ZERO,
        };
        // Who has read a message has read all presence before it.
        audience.say(size.rooms, f64::INFINITY, STORM).await?;
        audience.entered = began.elapsed();
        server.calm().await;
        Ok(audience)
    }

    /// Says so many messages a second for so long, and waits until they are read.
    ///
    /// # Errors
    /// If a client has lost its stream.
    pub async fn talk(&self, server: &Server, rate: usize, during: Duration) -> Result<Figures> {
        let sent = (rate as f64 * during.as_secs_f64()).ceil() as usize;
        let (meter, start) = (Meter::start(server.pids()), Instant::now());
        let heard = self.say(sent, rate as f64, TIMEOUT).await?;
        let lasted = start
            .elapsed()
            .max(Duration::from_secs_f64(sent as f64 / rate as f64));
        sleep(lasted.saturating_sub(start.elapsed()).max(ACKNOWLEDGED)).await;
        let spent = meter.stop()();

        let mut wrong = 0;
        for (room, heard) in heard.chunks(self.size.occupants).enumerate() {
            let right = (
                sent.saturating_sub(room).div_ceil(self.size.rooms),
                heard[0].order.finish(),
            );
            wrong += heard
                .iter()
                .filter(|one| (one.delays.len(), one.order.finish()) != right)
                .count();
        }
        let mut delays: Vec<Duration> = heard.into_iter().flat_map(|one| one.delays).collect();
        delays.sort_unstable();
        ensure!(!delays.is_empty(), "nobody heard anything");
        let each = spent.each(delays.len() as u64);
        Ok(Figures {
            talk: Talk { rate, ..self.size }.to_string(),
            entered_ms: milliseconds(self.entered),
            sent,
            received: delays.len(),
            per_second: delays.len() as f64 / lasted.as_secs_f64(),
            p50_ms: milliseconds(quantile(&delays, 0.5)),
            p99_ms: milliseconds(quantile(&delays, 0.99)),
            p999_ms: milliseconds(quantile(&delays, 0.999)),
            cpu_us: each.cpu_us,
            instructions: each.instructions,
            wrong,
        })
    }

    /// Says messages, each in the next room. Returns what each occupant has read once all have read
    /// everything, or nothing has come for `time_limit`.
    async fn say(&self, messages: usize, rate: f64, time_limit: Duration) -> Result<Vec<Heard>> {
        let (
            all,
            clock,
            Talk {
                rooms, occupants, ..
            },
        ) = (Arc::clone(&self.occupants), self.clock, self.size);
        spawn_blocking(move || {
            (0..messages)
                .zip(ticks(rate))
                .try_for_each(|(number, due)| {
                    let Occupant { room, says, .. } =
                        &all[number % rooms * occupants + number / rooms % occupants];
                    let due = (due - clock).as_micros();
                    let body = format!("<body>{due} from somebody who has something to say</body>");
                    says.blocking_send(
                        format!(
                            "<message to='{room}' type='groupchat' id='{due}'>{body}</message>"
                        )
                        .into(),
                    )
                })
        })
        .await?
        .context("an occupant has lost its stream")?;
        let heard = || self.occupants.iter().map(|one| one.heard.lock());
        let (mut read, mut since) = (0, Instant::now());
        while read < messages * occupants && since.elapsed() < time_limit {
            sleep(Duration::from_millis(5)).await;
            let now = heard().map(|one| one.delays.len()).sum();
            if now > read {
                (read, since) = (now, Instant::now());
            }
        }
        Ok(heard().map(|mut one| std::mem::take(&mut *one)).collect())
    }
}

impl Heard {
    fn note(&mut self, stanza: &Element, clock: Instant) {
        if stanza.attribute("type").as_deref() == Some("groupchat")
            && let Some(body) = stanza.text_at(&["body"])
            && let Some(Ok(due)) = body.split(' ').next().map(str::parse::<u64>)
        {
            due.hash(&mut self.order);
            self.delays
                .push(clock.elapsed().saturating_sub(Duration::from_micros(due)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_talk_is_read_as_it_is_written() {
        for text in ["100x10@1000", "1x500@1"] {
            assert_eq!(
                text.parse::<Talk>().map(|talk| talk.to_string()),
                Ok(text.to_owned())
            );
        }
        for text in [
            "",
            "1x1@1",
            "0x2@1",
            "1x2@0",
            "1x1001@1",
            "100x1000@1",
            "1x2",
            "x@",
            "1x2@y",
        ] {
            assert!(text.parse::<Talk>().is_err(), "{text}");
        }
    }
}

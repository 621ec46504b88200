//! Threads, periodic work and admission control, which all other layers share.

pub mod admission;
pub mod stream_threads;
pub(crate) mod ticks;
pub(crate) mod workers;

//! The integration tests of this crate, in one executable so that it is linked once.

mod cluster;
mod corpus;
mod documents;
mod import;
mod released;
mod runner;

//! The integration tests of this crate, in one executable so that it is linked once.

mod process;

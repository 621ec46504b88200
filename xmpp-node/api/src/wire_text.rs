//! Phrases by which one program recognises the error of another, where the released formats have no
//! code for it.
//!
//! Released programs write and match these phrases, so never reword one. Give a new error a code or
//! a field instead.

pub mod import;

/// In a halted node's answer to an admin request, before the step that failed.
pub const NODE_HALTED: &str = "the node is halted";

/// In the termination message of a pod, before `NAMESPACE/NAME` of the owner of its volume.
pub const VOLUME_OWNER: &str = "the volume belongs to XmppCluster ";

/// In the reason for a refused peer certificate, before the path of the trust bundle.
pub const NOT_IN_BUNDLE: &str = " is not in ";

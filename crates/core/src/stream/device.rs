//! What the stream of a client asks of its caller about devices and their tokens, and the answers.

use crate::hashed_token::Mechanism;
use crate::scram::Password;
use crate::user_agent::{DeviceId, UserAgent};

/// A request of the stream.
#[derive(Debug)]
pub struct Request {
    /// The name of the user; outside the first domain its bare JID.
    pub user: String,
    /// What the caller must do.
    pub step: Step,
}

/// The steps of a login by SASL2, in their order.
#[derive(Debug)]
pub enum Step {
    /// Look up the tokens of a device for this mechanism, then pass [`Answer::Tokens`].
    FindTokens(DeviceId, Mechanism),
    /// Propose to record a login. Pass [`Answer::Recorded`] when that is decided, and before the
    /// decision on any later request.
    Record {
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The device.
        agent: UserAgent,
        /// What becomes of its tokens.
        tokens: TokenChange,
    },
    /// Like [`Action::BindResource`](super::Action::BindResource), for the resource that belongs to
    /// this device. It replaces any session that has it.
    Bind {
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The resource.
        resource: String,
    },
    /// Propose settings for the session that the stream has just asked to bind or resume.
    Link {
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The device to which the session belongs.
        device: Option<DeviceId>,
        /// Whether to enable carbons (XEP-0280).
        carbons: bool,
    },
}

/// What a login does with the tokens of its device.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TokenChange {
    /// The nonce of the token that the client has proved.
    pub used: Option<u64>,
    /// The mechanism for which it gets a new token.
    pub issue: Option<Mechanism>,
    /// Whether the device's present tokens end.
    pub invalidate: bool,
}

/// An answer of the caller.
#[derive(Debug)]
pub enum Answer {
    /// The generation of the user's credentials, and the tokens of the device. There are none for
    /// an unknown user or device.
    Tokens(u32, Vec<KnownToken>),
    /// The login is decided, and has got this new token.
    Recorded(Option<NewToken>),
}

/// A token that was issued to a device.
#[derive(Debug)]
pub struct KnownToken {
    /// Identifies the token.
    pub nonce: u64,
    /// The token itself.
    pub secret: Password,
    /// Whether the token's time is over.
    pub is_expired: bool,
}

/// A token for the client.
#[derive(Debug)]
pub struct NewToken {
    /// The token itself.
    pub secret: Password,
    /// When the token expires (XEP-0082).
    pub expiry: String,
}

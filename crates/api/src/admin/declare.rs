//! The macros that derive enums, typed calls and schemas from the declarations in [`super::call`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Request, Response};

/// A request whose response type is known at compile time.
pub trait Call: Into<Request> {
    /// The type of the response.
    type Response: Payload;

    /// Converts the result of a handler. A result of another type does not compile.
    fn respond(result: impl Into<Self::Response>) -> Response {
        result.into().pack()
    }
}

/// The content of a variant of [`Response`].
pub trait Payload: Sized {
    /// Wraps the value in its variant.
    fn pack(self) -> Response;
    /// Unwraps the value; `None` for another variant.
    fn unpack(response: Response) -> Option<Self>;
}

/// The empty response of a successful request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

impl From<()> for Done {
    fn from((): ()) -> Self {
        Self {}
    }
}

/// The minimum role of the caller of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequiredRole {
    /// Any authenticated caller.
    Reader,
    /// A caller that may create backups.
    Backup,
    /// An administrator or the operator.
    Admin,
}

/// Where and when a request runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runs {
    /// On the receiving node, immediately.
    Locally,
    /// On the receiving node, after it has applied the changes made through other nodes.
    CaughtUp,
    /// On the leader. Other nodes forward the request.
    OnLeader,
}

/// The properties of a request that OpenAPI needs besides the schema of [`Request`].
#[cfg(feature = "testing")]
#[derive(Clone, Debug)]
pub struct Operation {
    /// Whether the request changes the node or the cluster.
    pub writes: bool,
    /// The schema of the response.
    pub response: schemars::Schema,
}

macro_rules! requests {
    (@text) => { None };
    (@text $text:expr) => { Some($text.to_string()) };
    ($(
        $(#[doc = $doc:literal])+
        $name:literal $variant:ident
        $({$(
            $(#[doc = $field_doc:literal])+ $(#[serde $serde:tt])?
            $field:ident: $type:ty,
        )*})?
        $(($body:ident: $body_type:ty))?
        -> $response:ty, role: $role:expr, writes: $writes:literal, runs: $runs:ident,
        check: [$($check:expr),*], object: [$($object:expr)?], change: [$($change:expr)?]
        $(, scopes: [$($scope:ident),+], names: [$($kind:ident $arguments:tt),*])?;
    )*) => {
        /// A request to a node. Externally tagged: the tag is the last part of the path.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
        #[serde(deny_unknown_fields)]
        pub enum Request {$(
            $(#[doc = $doc])+
            #[serde(rename = $name)]
            $variant
            $({ $($(#[doc = $field_doc])+ $(#[serde $serde])? $field: $type,)* })?
            $(($body_type))?,
        )*}

        $(
            $(#[doc = $doc])+
            #[derive(Clone, Debug)]
            pub struct $variant
            $({ $($(#[doc = $field_doc])+ pub $field: $type,)* })?
            $((pub $body_type);)?

            impl From<$variant> for Request {
                fn from($variant $({ $($field),* })? $(($body))?: $variant) -> Self {
                    Self::$variant $({ $($field),* })? $(($body))?
                }
            }

            impl Call for $variant {
                type Response = $response;
            }
        )*

        #[allow(unused_variables, reason = "each property uses only some of the fields")]
        impl Request {
            /// Every name, the last part of the request's path.
            pub const NAMES: [&'static str; [$($name),*].len()] = [$($name),*];

            /// The last part of the request's path.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$variant { .. } => $name,)* }
            }

            /// The minimum role of the caller.
            pub const fn role(&self) -> RequiredRole {
                match self {$(
                    Self::$variant $({ $($field),* })? $(($body))? => $role,
                )*}
            }

            /// Whether the request changes the node or the cluster.
            #[must_use]
            pub const fn writes(&self) -> bool {
                match self { $(Self::$variant { .. } => $writes,)* }
            }

            /// Whether the request only reads, and shows no secret.
            #[must_use]
            pub const fn only_reads(&self) -> bool {
                !self.writes() && matches!(self.role(), Reader)
            }

            /// Where and when the request runs.
            pub const fn runs(&self) -> Runs {
                match self { $(Self::$variant { .. } => Runs::$runs,)* }
            }

            /// The first invalid field, with the rule that it violates.
            #[must_use]
            pub fn validation_error(&self) -> Option<ValidationError> {
                match self {$(
                    Self::$variant $({ $($field),* })? $(($body))? => {
                        first([$($check),*])
                    }
                )*}
            }

            /// The object of the request, for the audit log. The text is not validated or
            /// truncated.
            pub fn audit_object(&self) -> Option<String> {
                match self {$(
                    Self::$variant $({ $($field),* })? $(($body))? => {
                        declare::requests!(@text $($object)?)
                    }
                )*}
            }

            /// A summary of the change, for the audit log. URLs in it can contain credentials.
            pub fn audit_change(&self) -> Option<String> {
                match self {$(
                    Self::$variant $({ $($field),* })? $(($body))? => {
                        declare::requests!(@text $($change)?)
                    }
                )*}
            }

            /// An application needs one of these scopes for the request of this name. Without any,
            /// the request is only for administrators.
            #[must_use]
            pub fn scopes(name: &str) -> &'static [Scope] {
                match name {
                    $($name => &[$($(Scope::$scope),+)?],)*
                    _ => &[],
                }
            }

            /// Visits each field that names a user, a room or a domain, if the request has scopes.
            ///
            /// # Errors
            /// The first error of the visitor.
            pub fn visit_names(&mut self, visitor: &mut NameVisitor<'_>) -> Result<(), AdminError> {
                let mut names = names::Names(visitor);
                match self {$(
                    Self::$variant $({ $($field),* })? $(($body))? => {
                        $($(names.$kind $arguments?;)*)?
                    }
                )*}
                Ok(())
            }

            /// Deserializes the response to this request. It ignores what a later release has
            /// added: see [`compatibility`].
            ///
            /// # Errors
            /// The value does not have the response type of this request.
            pub fn read_response<'de, D: serde::Deserializer<'de>>(&self, answer: D) -> Result<Response, D::Error> {
                let answer = serde_json::Value::deserialize(answer)?;
                self.read_json(answer).map_err(serde::de::Error::custom)
            }

            /// Not generic, so that callers do not compile the readers of all responses again.
            fn read_json(&self, answer: serde_json::Value) -> serde_json::Result<Response> {
                match self {$(
                    Self::$variant { .. } => compatibility::read::<$response>(answer).map(Payload::pack),
                )*}
            }

            /// Describes the request of this name.
            #[cfg(feature = "testing")]
            pub fn operation(name: &str, generator: &mut schemars::SchemaGenerator) -> Option<Operation> {
                match name {
                    $(
                        $name => Some(Operation { writes: $writes, response: generator.subschema_for::<$response>() }),
                    )*
                    _ => None,
                }
            }
        }
    };
}

macro_rules! responses {
    ($($(#[doc = $doc:literal])+ $variant:ident($type:ty),)*) => {
        /// The response to a request. On the wire it is the inner value alone.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
        #[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
        #[serde(untagged)]
        pub enum Response {
            /// The request succeeded; a change of the cluster is committed and applied. `{}` on the
            /// wire.
            Done {},
            $($(#[doc = $doc])+ $variant($type),)*
            /// Certificates were reloaded, but changed settings were not.
            Reloaded(Reloaded),
        }

        $(impl Payload for $type {
            fn pack(self) -> Response {
                Response::$variant(self)
            }

            fn unpack(response: Response) -> Option<Self> {
                if let Response::$variant(it) = response { Some(it) } else { None }
            }
        })*
    };
}

pub(super) use {requests, responses};

impl Payload for Done {
    fn pack(self) -> Response {
        Response::Done {}
    }

    fn unpack(response: Response) -> Option<Self> {
        matches!(response, Response::Done {}).then_some(Self {})
    }
}

impl Payload for super::Reloaded {
    fn pack(self) -> Response {
        self.into()
    }

    fn unpack(response: Response) -> Option<Self> {
        match response {
            Response::Reloaded(it) => Some(it),
            other => Done::unpack(other).map(|_| Self::default()),
        }
    }
}

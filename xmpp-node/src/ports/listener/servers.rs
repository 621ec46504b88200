//! What happens between the admission of a remote server's connection and its stream: the check of
//! its protocol, and TLS.

use std::io;
use std::sync::Arc;

use tokio::net::TcpStream;
use tracing::debug;
use xmpp_base::runtime::stream_threads;
use xmpp_node_api::status::ClientRefusalCause;

use super::Listening;
use super::handshake::{Accepted, wait_for_permit};
use crate::federation::{Federation, incoming};

/// Does the TLS handshake, and starts the task of the stream.
pub(super) async fn secure(
    listening: Arc<Listening>,
    (federation, is_direct): (Arc<Federation>, bool),
    accepted: Accepted,
    mut socket: TcpStream,
) {
    let Accepted {
        address,
        permit,
        unauthenticated,
        ..
    } = accepted;
    let shared = &listening.shared;
    let source = unauthenticated.source();
    let stopwatch = &unauthenticated.requester().stopwatch;

    let securing = async {
        wait_for_permit(&socket, &unauthenticated, &shared.context).await?;
        let is_right_protocol = listening.check_protocol(&mut socket, source).await?;
        // In a box, since many connections may wait for a permit.
        match Box::pin(incoming::secure(
            socket,
            is_direct,
            &federation,
            &unauthenticated,
        ))
        .await
        {
            Ok(secured) => secured,
            Err(error) if is_right_protocol && error.kind() == io::ErrorKind::InvalidData => {
                let detail = format!(
                    "the TLS handshake at {} failed: {error}",
                    listening.port.key()
                );
                listening.refuse(ClientRefusalCause::Tls, source, &detail);
                None
            }
            Err(_) => None,
        }
    };

    let secured = tokio::select! {
        secured = securing => secured,
        () = stopwatch.reaches(shared.handshake) => return debug!(%address, "the TLS handshake timed out"),
        () = unauthenticated.displaced() => return listening.refuse_at_limit("connections", source),
    };
    let Some(stream) = secured else {
        return debug!(%address, "connection closed before its stream started");
    };

    let authenticate_by = stopwatch.deadline(shared.handshake);
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let chain: Vec<_> = chain.iter().map(|it| it.clone().into_owned()).collect();
    stream_threads::spawn(&shared.tasks, async move {
        incoming::serve(stream, chain, federation, unauthenticated, authenticate_by).await;
        drop(permit);
    });
}

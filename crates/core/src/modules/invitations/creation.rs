//! An administrator or an application creates an invitation or a password reset.

use super::{Invitation, Kind, Maker, THIS, TokenHash, allows_multi_use, generation};
use crate::jid::Jid;
use crate::modules::accounts;
use crate::modules::groups::Welcome;
use crate::router::{Added, ConfigureError, Effects, Level};

pub(super) fn create(
    cx: &mut Effects<'_>,
    hash: TokenHash,
    address: Jid,
    is_reset: bool,
    seconds: u32,
    welcome: Welcome,
) -> Result<(), ConfigureError> {
    let generation = generation(cx, &address);
    if !cx.is_local(address.domain()) || !address.is_bare() {
        return Err(ConfigureError::Unknown);
    } else if is_reset {
        accounts::registered(cx, &address)?;
    } else if generation.is_some() {
        return Err(ConfigureError::Exists);
    } else if cx.level() >= Level::CONFUSABLE_NAMES
        && address
            .entity()
            .is_some_and(|it| cx.confusable_user(it).is_some())
    {
        return Err(ConfigureError::Confusable);
    }

    let domain = address.domain();
    let table = cx.state(THIS);
    cx.claim_one("invitations", table.budget(), domain, || {
        table.count_at(domain)
    })?;

    welcome.create_groups(cx, domain)?;
    let mut invitation = Invitation {
        kind: if is_reset { Kind::Reset } else { Kind::Account },
        address,
        creator: None,
        generation: generation.unwrap_or_default(),
        expires: cx.now() + 1000 * u64::from(seconds),
        welcome: Added::default(),
        uses: Added::default(),
        maker: Added::default(),
    };
    if let Some(stored) = invitation.welcome.get_mut(cx.level()) {
        *stored = welcome;
    }
    if let Some(maker) = invitation.maker.get_mut(cx.level()) {
        let application = cx.application().map(str::to_owned);
        *maker = application.map_or(Maker::Administrator, Maker::Application);
    }
    cx.change_state(THIS, |it| it.insert(hash, invitation))
}

pub(super) fn create_multi_use(
    cx: &mut Effects<'_>,
    hash: TokenHash,
    domain: Jid,
    seconds: u32,
    welcome: Welcome,
    uses: u32,
) -> Result<(), ConfigureError> {
    if !allows_multi_use(cx, &domain) {
        return Err(ConfigureError::Changed);
    }
    create(cx, hash, domain, false, seconds, welcome)?;

    let level = cx.level();
    cx.change_state(THIS, |it| it.set_uses(hash, uses, level));
    Ok(())
}

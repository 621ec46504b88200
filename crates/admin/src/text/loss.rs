//! The consequences of a recovery, in words.

use xmpp_node_api::admin::Survivors;

/// What is lost if a cluster goes on with one member alone.
pub fn loss(survivors: &Survivors) -> String {
    let name = &survivors.name;
    let of_log = match (survivors.lacks, survivors.led, survivors.until) {
        (0, true, _) => format!(
            "{name} was the last leader and has all accepted data, unless the other nodes continued without it"
        ),
        (0, false, Some(until)) => format!(
            "{name} has all data that was accepted until {} UTC; data accepted later may be lost",
            until.shown()
        ),
        (0, false, None) => {
            format!("it is unknown whether {name} is up to date: recent data may be lost")
        }
        (lacks, _, Some(until)) => format!(
            "{name} is missing at least {lacks} log entries, which will be lost; it has all data that was accepted until {} UTC",
            until.shown()
        ),
        (lacks, _, None) => {
            format!("{name} is missing at least {lacks} log entries, which will be lost")
        }
    };
    match survivors.store_lacks {
        0 => of_log,
        lacks => format!(
            "{of_log}; its store is missing {lacks} records (messages, PEP items or files), which will be lost"
        ),
    }
}

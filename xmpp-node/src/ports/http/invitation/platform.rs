//! The visitor's operating system, and the apps for it.

use maud::{Html, html};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Platform {
    Android,
    Ios,
    Windows,
    MacOs,
    Linux,
}

impl Platform {
    const ALL: [Self; 5] = [
        Self::Android,
        Self::Ios,
        Self::Windows,
        Self::MacOs,
        Self::Linux,
    ];

    pub(super) fn of(user_agent: &str) -> Option<Self> {
        // Android also calls itself Linux. Chromebooks run its apps.
        let words = [
            ("Android", Self::Android),
            ("CrOS", Self::Android),
            ("iPhone", Self::Ios),
            ("iPad", Self::Ios),
            ("Windows", Self::Windows),
            ("Macintosh", Self::MacOs),
            ("Linux", Self::Linux),
        ];
        let mut words = words.into_iter();
        words.find_map(|(word, platform)| user_agent.contains(word).then_some(platform))
    }

    /// Whether the platform's apps create an account from an `xmpp:` link (XEP-0445).
    pub(super) const fn opens_invitations(self) -> bool {
        matches!(self, Self::Android | Self::Ios | Self::MacOs)
    }

    pub(super) fn apps(self) -> Html {
        let link = |name: &str, url: &str| html! { a href=(url) target="_blank" { (name) } };
        let gajim = link("Gajim", "https://gajim.org/download/");
        match self {
            Self::Android => link("Conversations", "https://conversations.im"),
            Self::Ios | Self::MacOs => link("Monal", "https://monal-im.org"),
            Self::Windows => gajim,
            Self::Linux => html! { (gajim) " or " (link("Dino", "https://dino.im")) },
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Android => "Android",
            Self::Ios => "iPhone and iPad",
            Self::Windows => "Windows",
            Self::MacOs => "macOS",
            Self::Linux => "Linux",
        }
    }
}

/// Shows the text for the visitor's platform, and the others on request.
pub(super) fn for_each(own: Option<Platform>, text: impl Fn(Platform) -> Html) -> Html {
    let row = |it: Platform| html! { div { dt { (it.name()) } dd { (text(it)) } } };
    let others = Platform::ALL.into_iter().filter(|it| Some(*it) != own);
    let others = html! { dl.rows { @for it in others { (row(it)) } } };

    match own {
        Some(own) => html! {
            dl.rows { (row(own)) }
            details { summary { "Other devices" } (others) }
        },
        None => others,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phones_are_not_taken_for_the_systems_that_they_also_name() {
        for (agent, platform) in [
            ("(Linux; Android 10; K)", Some(Platform::Android)),
            (
                "(iPhone; CPU iPhone OS 18_0 like Mac OS X)",
                Some(Platform::Ios),
            ),
            ("(Macintosh; Intel Mac OS X 10_15_7)", Some(Platform::MacOs)),
            ("(Windows NT 10.0; Win64; x64)", Some(Platform::Windows)),
            ("(X11; Linux x86_64)", Some(Platform::Linux)),
            ("curl/8.0", None),
        ] {
            assert_eq!(Platform::of(agent), platform, "{agent}");
        }
    }
}

//! Who gets what from a site, asked without sockets.

use std::net::{IpAddr, Ipv4Addr};

use axum::http::Uri;
use tower_service::Service as _;

use super::*;
use crate::certificate::CameFrom;
use crate::passwords;

const HOST: &str = "localhost:8445";
const PASSWORD: &str = "correct horse";

struct Asked {
    site: Site,
    router: Router,
    _dir: tempfile::TempDir,
}

/// What came back.
struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    text: String,
}

impl Asked {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("passwords");
        passwords::set(&path, "ann", PASSWORD).expect("written");
        let about = About {
            product: "test",
            name: "one".to_owned(),
            version: "1",
            pages: &[("/status", "Status")],
            has_roles: true,
        };
        let site = Site::new(about, Passwords::new(path), CancellationToken::new());
        let changed = async |Extension(visitor): Extension<Visitor>| visitor.name().to_owned();
        let pages = Router::new().route("/status", get(changed).post(changed));
        let router = site.router(pages);
        Self {
            site,
            router,
            _dir: dir,
        }
    }

    async fn ask(
        &mut self,
        method: Method,
        path: &str,
        body: &str,
        headers: &[(&str, &str)],
    ) -> Answer {
        let mut request = Request::new(Body::from(body.to_owned()));
        *request.method_mut() = method;
        *request.uri_mut() = path.parse::<Uri>().expect("a path");
        request
            .extensions_mut()
            .insert(CameFrom(IpAddr::V4(Ipv4Addr::LOCALHOST)));
        let usual = [
            ("host", HOST),
            ("content-type", "application/x-www-form-urlencoded"),
        ];
        for (name, value) in usual.iter().chain(headers) {
            let name: header::HeaderName = name.parse().expect("a header");
            request
                .headers_mut()
                .insert(name, value.parse().expect("a value"));
        }
        let answer = self.router.call(request).await.expect("it never fails");
        let (parts, body) = answer.into_parts();
        let text = to_bytes(body, 1 << 20).await.expect("it ends");
        Answer {
            status: parts.status,
            headers: parts.headers,
            text: String::from_utf8(text.to_vec()).expect("text"),
        }
    }

    async fn log_in(&mut self, password: &str) -> Answer {
        let form = format!("name=ann&password={}", password.replace(' ', "+"));
        self.ask(Method::POST, "/login", &form, &[]).await
    }

    /// A cookie, and what its forms must carry.
    async fn session(&mut self) -> (String, String) {
        let answer = self.log_in(PASSWORD).await;
        assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", answer.text);
        let cookie = answer.headers[header::SET_COOKIE].to_str().expect("text");
        for flag in [
            "__Host-",
            "HttpOnly",
            "Secure",
            "SameSite=Strict",
            "Path=/;",
        ] {
            assert!(cookie.contains(flag), "{cookie}");
        }
        let cookie = cookie.split(';').next().expect("a pair").to_owned();
        let headers = HeaderMap::from_iter([(header::COOKIE, cookie.parse().expect("a value"))]);
        let visitor = self.site.visitor(&headers).expect("a session");
        (cookie, visitor.csrf().to_owned())
    }
}

#[tokio::test]
async fn without_a_session_every_path_leads_to_the_log_in() {
    let mut asked = Asked::new();
    for (method, path, location) in [
        (Method::GET, "/status", "/login"),
        (Method::POST, "/status", "/login"),
        (
            Method::GET,
            "/nowhere?a=b",
            "/login?next=%2Fnowhere%3Fa%3Db",
        ),
        (Method::POST, "/logs/clear", "/login"),
    ] {
        let answer = asked
            .ask(method, path, "", &[("cookie", "__Host-x=y")])
            .await;
        assert_eq!(
            (answer.status, answer.text.as_str()),
            (StatusCode::SEE_OTHER, ""),
            "{path}"
        );
        assert_eq!(answer.headers[header::LOCATION], location);
    }
    let events = asked
        .ask(
            Method::GET,
            "/logs/events",
            "",
            &[("accept", "text/event-stream")],
        )
        .await;
    assert_eq!(events.status, StatusCode::UNAUTHORIZED);
    let page = asked.ask(Method::GET, "/login", "", &[]).await;
    assert!(page.text.contains("type=\"password\""), "{}", page.text);
    for (name, value) in HEADERS {
        assert_eq!(page.headers[name], value);
    }
}

#[tokio::test]
async fn a_form_counts_only_with_its_token_and_from_this_host() {
    let mut asked = Asked::new();
    let (cookie, csrf) = asked.session().await;
    let good = format!("csrf={csrf}");
    for (body, more, status) in [
        (
            "",
            ("origin", "https://localhost:8445"),
            StatusCode::FORBIDDEN,
        ),
        (
            "csrf=",
            ("origin", "https://localhost:8445"),
            StatusCode::FORBIDDEN,
        ),
        (
            good.as_str(),
            ("origin", "https://localhost:8446"),
            StatusCode::FORBIDDEN,
        ),
        (
            &good,
            ("origin", "http://localhost:8445"),
            StatusCode::FORBIDDEN,
        ),
        (&good, ("origin", "null"), StatusCode::FORBIDDEN),
        (
            &good,
            ("sec-fetch-site", "same-site"),
            StatusCode::FORBIDDEN,
        ),
        (&good, ("origin", "https://localhost:8445"), StatusCode::OK),
    ] {
        let answer = asked
            .ask(Method::POST, "/status", body, &[("cookie", &cookie), more])
            .await;
        assert_eq!(answer.status, status, "{body} {more:?}");
    }
    let long = format!("{good}&x={}", "y".repeat(MAX_BODY_BYTES));
    let answer = asked
        .ask(Method::POST, "/status", &long, &[("cookie", &cookie)])
        .await;
    assert_eq!(answer.status, StatusCode::BAD_REQUEST);
    assert_eq!(asked.site.counts().refused[2], ("forged", 6));
}

#[tokio::test]
async fn wrong_passwords_wait_and_the_cookie_of_a_session_that_ended_is_worth_nothing() {
    let mut asked = Asked::new();
    let mut seen = Vec::new();
    for _ in 0..5 {
        seen.push(asked.log_in("wrong horse").await.status.as_u16());
        if seen.ends_with(&[429]) {
            break;
        }
    }
    assert!(seen.starts_with(&[401, 401, 401]), "{seen:?}");
    // However long it took to compare: the wait is counted from then.
    assert_eq!(seen.last(), Some(&429), "{seen:?}");

    let mut asked = Asked::new();
    let (cookie, csrf) = asked.session().await;
    let mine = [("cookie", cookie.as_str())];
    assert_eq!(
        asked.ask(Method::GET, "/status", "", &mine).await.text,
        "ann"
    );
    assert_eq!(asked.site.counts().sessions, 1);
    let answer = asked
        .ask(Method::POST, "/logout", &format!("csrf={csrf}"), &mine)
        .await;
    assert_eq!(answer.status, StatusCode::SEE_OTHER);
    assert_eq!(
        asked.ask(Method::GET, "/status", "", &mine).await.status,
        StatusCode::SEE_OTHER
    );
    assert_eq!(asked.site.counts().sessions, 0);
}

#[tokio::test]
async fn a_new_log_in_ends_the_session_that_it_replaces() {
    let mut asked = Asked::new();
    let (cookie, _) = asked.session().await;
    let form = format!("name=ann&password={}", PASSWORD.replace(' ', "+"));
    let mine = [("cookie", cookie.as_str())];
    let answer = asked.ask(Method::POST, "/login", &form, &mine).await;
    assert_eq!(answer.status, StatusCode::SEE_OTHER);
    assert_eq!(asked.site.counts().sessions, 1);
    let before = asked.ask(Method::GET, "/status", "", &mine).await;
    assert_eq!(before.status, StatusCode::SEE_OTHER);
}

#[tokio::test]
async fn whoever_logged_in_before_does_not_wait_for_what_others_on_the_machine_do() {
    let mut asked = Asked::new();
    let good = format!("name=ann&password={}", PASSWORD.replace(' ', "+"));
    let answer = asked.ask(Method::POST, "/login", &good, &[]).await;
    let mut cookies = answer.headers.get_all(header::SET_COOKIE).iter();
    let known = cookies.nth(1).expect("a second one").to_str();
    let known = known.expect("text").split(';').next().expect("a pair");
    // Each is a name of its own, so only the address makes wait.
    for number in 0.. {
        let form = format!("name=bob{number}&password=wrong+horse");
        let answer = asked.ask(Method::POST, "/login", &form, &[]).await;
        if answer.status == StatusCode::TOO_MANY_REQUESTS {
            break;
        }
        assert_eq!(answer.status, StatusCode::UNAUTHORIZED);
        assert!(number < 20, "the address never waits");
    }
    let status = asked.log_in(PASSWORD).await.status;
    assert_eq!(status, StatusCode::TOO_MANY_REQUESTS);
    let mine = [("cookie", known)];
    // The cookie is ann's, and makes nobody else known.
    let bob = asked.ask(Method::POST, "/login", "name=bob&password=x", &mine);
    assert_eq!(bob.await.status, StatusCode::TOO_MANY_REQUESTS);
    // The cookie opens nothing by itself.
    let page = asked.ask(Method::GET, "/status", "", &mine).await;
    assert_eq!(page.headers[header::LOCATION], "/login");
    let answer = asked.ask(Method::POST, "/login", &good, &mine).await;
    assert_eq!(
        answer.headers[header::LOCATION],
        "/status",
        "{}",
        answer.text
    );
}

#[tokio::test]
async fn a_log_in_leads_only_to_a_page_of_this_site() {
    let mut asked = Asked::new();
    let (cookie, _) = asked.session().await;
    for (next, location) in [
        ("%2Fuser%3Fname%3Da%2540b", "/user?name=a%40b"),
        ("", "/status"),
        ("https://elsewhere.test", "/status"),
        ("//elsewhere.test", "/status"),
        ("/%5Celsewhere.test", "/status"),
        ("/%09/elsewhere.test", "/status"),
        ("/a%0D%0Ab", "/status"),
        ("/a%23%0D%0Ab", "/status"),
    ] {
        let path = format!("/login?next={next}");
        let answer = asked
            .ask(Method::GET, &path, "", &[("cookie", &cookie)])
            .await;
        assert_eq!(answer.headers[header::LOCATION], location, "{next}");
    }
}

//! Accepts requests only from our own page, and not from other pages in the same browser.
//!
//! Any page can send requests to 127.0.0.1, so the address contains a secret that no other page can
//! know. In addition, the `Host` header rejects DNS rebinding, and the `Origin` header rejects
//! requests from other pages.

use hyper::{HeaderMap, header};

/// The secret and the host that a request must match to be accepted.
#[derive(Clone, Debug)]
pub(crate) struct RequestGuard {
    /// The host and port, such as `127.0.0.1:4711`.
    host: String,
    secret: String,
}

impl RequestGuard {
    /// Creates a guard with a new secret.
    pub(crate) fn new(port: u16) -> Self {
        RequestGuard {
            host: format!("127.0.0.1:{port}"),
            secret: format!("{:032x}", rand::random::<u128>()),
        }
    }

    /// Returns the URL of the page, which includes the secret.
    pub(crate) fn page_url(&self) -> String {
        format!("http://{}/{}/", self.host, self.secret)
    }

    /// Returns the part of the path after the secret, or `None` if the request is rejected.
    pub(crate) fn authorize_and_strip_secret<'a>(
        &self,
        path: &'a str,
        headers: &HeaderMap,
    ) -> Option<&'a str> {
        let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
        let is_our_host = text(header::HOST) == Some(&self.host);
        let is_our_origin = text(header::ORIGIN)
            .is_none_or(|origin| origin.strip_prefix("http://") == Some(&self.host));
        let route = path.strip_prefix('/')?.strip_prefix(&*self.secret)?.strip_prefix('/')?;
        (is_our_host && is_our_origin).then_some(route)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_with_a_wrong_secret_host_or_origin_are_rejected() {
        let guard = RequestGuard { host: "127.0.0.1:7".to_owned(), secret: "abc".to_owned() };
        let route = |path: &'static str, host: &str, origin: Option<&str>| {
            let mut headers = HeaderMap::new();
            headers.insert(header::HOST, host.parse().expect("a header"));
            if let Some(origin) = origin {
                headers.insert(header::ORIGIN, origin.parse().expect("a header"));
            }
            guard.authorize_and_strip_secret(path, &headers)
        };
        assert_eq!(route("/abc/", "127.0.0.1:7", None), Some(""));
        assert_eq!(route("/abc/run", "127.0.0.1:7", Some("http://127.0.0.1:7")), Some("run"));
        for path in ["/", "/abc", "/abd/run", "/run", "//abc/run"] {
            assert_eq!(route(path, "127.0.0.1:7", None), None, "{path}");
        }
        assert_eq!(
            route("/abc/run", "evil.example:7", None),
            None,
            "a request with a different Host header must be rejected"
        );
        for origin in ["http://evil.example", "http://127.0.0.1:8", "null", "https://127.0.0.1:7"] {
            assert_eq!(route("/abc/run", "127.0.0.1:7", Some(origin)), None, "{origin}");
        }
    }
}

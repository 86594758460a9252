//! The HTTP server on 127.0.0.1. It serves the page, and executes a run for each schedule that the
//! page sends.

use std::{convert::Infallible, io, net::Ipv4Addr, sync::Arc};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited, StreamBody, combinators::UnsyncBoxBody};
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Body, Incoming},
    header,
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use runner::workspace;
use serde_json::json;
use tokio::{net::TcpListener, task::JoinSet};

use crate::{
    find,
    guard::RequestGuard,
    keep,
    live::ProgramRebuilder,
    page, pages,
    program::{InitialRun, RunRequest, SCHEDULE_BYTES_MAX, TestProgram},
    steps::Step,
    updates::stream_updates,
};

/// The size limit for a request body, which holds a schedule and a few other fields.
const REQUEST_BODY_BYTES_MAX: usize = SCHEDULE_BYTES_MAX as usize + 4096;

/// The page may run only its own inline scripts, and connect only to this server.
const CONTENT_SECURITY_POLICY_VALUE: &str = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

type HttpResponse = Response<UnsyncBoxBody<Bytes, Infallible>>;

/// A server that is bound to its port.
pub(crate) struct Server {
    listener: TcpListener,
    shared: Arc<SharedServerState>,
}

/// The state that all connections share.
struct SharedServerState {
    guard: RequestGuard,
    live: ProgramRebuilder,
    first: InitialRun,
}

impl Server {
    /// Listens on this port of the loopback address. Port 0 picks a free port.
    pub(crate) async fn bind(
        port: u16,
        program: TestProgram,
        first: InitialRun,
    ) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let guard = RequestGuard::new(listener.local_addr()?.port());
        Ok(Server {
            listener,
            shared: Arc::new(SharedServerState {
                guard,
                live: ProgramRebuilder::new(program),
                first,
            }),
        })
    }

    /// Returns the URL of the page.
    pub(crate) fn page_url(&self) -> String {
        self.shared.guard.page_url()
    }

    /// Serves requests until the future is dropped, which also cancels all requests in progress.
    pub(crate) async fn serve(self) {
        let mut connections = JoinSet::new();
        let shared = self.shared.clone();
        let follow = shared.live.rebuild_on_every_save();
        tokio::pin!(follow);
        loop {
            tokio::select! {
                // Ignore errors such as too many open files, because the next connection may
                // succeed.
                accepted = self.listener.accept() => if let Ok((stream, _)) = accepted {
                    let shared = self.shared.clone();
                    let answer = service_fn(move |request| {
                        let shared = shared.clone();
                        async move { Ok::<_, Infallible>(shared.handle_request(request).await) }
                    });
                    // It is not an error if the browser disconnects.
                    connections.spawn(async move {
                        http1::Builder::new().serve_connection(TokioIo::new(stream), answer).await.ok();
                    });
                },
                Some(_) = connections.join_next() => {}
                () = &mut follow => {}
            }
        }
    }
}

impl SharedServerState {
    async fn handle_request(&self, request: Request<Incoming>) -> HttpResponse {
        let path = request.uri().path().to_owned();
        let Some(route) = self.guard.authorize_and_strip_secret(&path, request.headers()) else {
            return text_response(
                StatusCode::FORBIDDEN,
                "text/plain",
                "This server answers only requests from the page of `lab play`.",
            );
        };
        let answered = match (request.method(), route) {
            (&Method::GET, "") => self.serve_page().await,
            (&Method::POST, "run") => self.handle_run_request(request).await,
            (&Method::POST, "find") => self.serve_fault_search(request).await,
            (&Method::POST, "page") => self.serve_standalone_page(request).await,
            (&Method::POST, "test") => self.save_run_as_test(request).await,
            (&Method::GET, "code") => self.serve_build_status(request.uri().query()).await,
            _ => {
                return text_response(StatusCode::NOT_FOUND, "text/plain", "Not found.");
            }
        };
        answered.unwrap_or_else(|error| {
            text_response(StatusCode::INTERNAL_SERVER_ERROR, "text/plain", error.to_string())
        })
    }

    async fn serve_page(&self) -> io::Result<HttpResponse> {
        let (program, InitialRun { order, outline, .. }) = (self.live.program(), &self.first);
        let answer = program.run_valid_schedule(order).await?;
        let page = page::render_page(&program, (order, outline), &answer, "")?;
        Ok(text_response(StatusCode::OK, "text/html; charset=utf-8", page))
    }

    /// Waits for the next build status and returns it.
    async fn serve_build_status(&self, after: Option<&str>) -> io::Result<HttpResponse> {
        let number = after.and_then(|after| after.parse().ok()).unwrap_or(0);
        Ok(text_response(
            StatusCode::OK,
            "application/json",
            serde_json::to_string(&self.live.wait_for_status_after(number).await)?,
        ))
    }

    /// Saves the requested run as a test, and responds with the command that runs the test.
    async fn save_run_as_test(&self, request: Request<Incoming>) -> io::Result<HttpResponse> {
        let order = parse_run_request(request).await?;
        let root = workspace::find_root().ok_or_else(|| {
            io::Error::other("there is no workspace of the labs in the current folder or above it")
        })?;
        let program = self.live.program();
        program.run_valid_schedule(&order).await?;
        let command = keep::save_run_as_test(&root, &program, &order)?;
        Ok(text_response(StatusCode::OK, "text/plain", command))
    }

    /// Streams the search's updates, one per line. The page stops the search by closing the
    /// connection.
    async fn serve_fault_search(&self, request: Request<Incoming>) -> io::Result<HttpResponse> {
        let news =
            find::stream_fault_search(self.live.program(), parse_run_request(request).await?);
        Ok(response_with_headers(StatusCode::OK, "application/jsonl", StreamBody::new(news)))
    }

    /// Streams the progress of building a page that needs no server, and then that page.
    async fn serve_standalone_page(&self, request: Request<Incoming>) -> io::Result<HttpResponse> {
        let (program, order) = (self.live.program(), parse_run_request(request).await?);
        let outline = Step { text: order.description.clone(), ..Step::default() };
        let outline = self.first.outline_of_saved_page(outline, order.faults);
        let news = stream_updates(|sender| async move {
            let report = |done, all| sender.send(&json!({ "done": done, "all": all }));
            match pages::render_standalone_page(&program, &order, &outline, report).await {
                Ok(page) => sender.send(&json!({ "page": page })),
                Err(error) => sender.send(&json!({ "failed": error.to_string() })),
            }
        });
        Ok(response_with_headers(StatusCode::OK, "application/jsonl", StreamBody::new(news)))
    }

    /// Executes the run that the request describes, and responds with its result as JSON.
    async fn handle_run_request(&self, request: Request<Incoming>) -> io::Result<HttpResponse> {
        let order = parse_run_request(request).await?;
        Ok(text_response(
            StatusCode::OK,
            "application/json",
            page::run_response_json(&self.live.program().run(&order).await?)?,
        ))
    }
}

async fn parse_run_request(request: Request<Incoming>) -> io::Result<RunRequest> {
    let body = Limited::new(request.into_body(), REQUEST_BODY_BYTES_MAX)
        .collect()
        .await
        .map_err(io::Error::other)?;
    Ok(serde_json::from_slice(&body.to_bytes())?)
}

/// Builds a response with this status and body. `kind` is the content type.
fn text_response(status: StatusCode, kind: &str, text: impl Into<Bytes>) -> HttpResponse {
    response_with_headers(status, kind, Full::new(text.into()))
}

/// Builds a response with the content type `kind` and the security headers.
fn response_with_headers(
    status: StatusCode,
    kind: &str,
    body: impl Body<Data = Bytes, Error = Infallible> + Send + 'static,
) -> HttpResponse {
    Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, kind)
        .header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY_VALUE)
        .header(header::CACHE_CONTROL, "no-store")
        .header(header::REFERRER_POLICY, "no-referrer")
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        .body(body.boxed_unsync())
        .expect("these headers are right")
}

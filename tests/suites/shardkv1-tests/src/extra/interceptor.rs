//! Records, delays and loses the messages of one controller.
//!
//! Every solution has its own RPCs, so a request is recognised only by its receiver and by the data
//! in it and in its reply.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use kvsrv1_tests::{Endpoints, SERVER_NAME, Tester};
use labrpc::{Carrier, End};
use simulator::Lock;
use tokio::{
    sync::{oneshot, watch},
    time::{sleep, timeout},
};

use crate::harness::{SECOND, solution::MakeEnd};

/// Every value of the directed tests contains this text.
pub(super) const VALUE_MARKER: &str = "........";

/// What a request of a controller does, as far as that can be seen from outside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Writes a configuration before any group has been called.
    Announce,
    /// Calls a group before any shard has been sent to its new group.
    Freeze,
    /// Sends values to a group.
    Install,
    /// Calls a group without values, after an install. This is a delete or the next freeze.
    Continue,
    /// Writes a configuration after a group has been called.
    Publish,
    /// Any other request to the server that stores the configurations.
    Read,
}

impl Step {
    /// Describes the first request of this kind.
    pub(super) fn description(self) -> &'static str {
        match self {
            Step::Announce => "the Put that stores the next configuration",
            Step::Freeze => "the first freeze",
            Step::Install => "the first install",
            Step::Continue => "the request after the first install",
            Step::Publish => "the Put that publishes the configuration",
            Step::Read => "a Get of the configuration",
        }
    }
}

/// What happens when the controller reaches a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// This request and all later ones wait for [`Interceptor::resume`].
    Pause,
    /// Like `Pause`, but this request is then lost.
    PauseAndLose,
    /// Each server's first reply to this step is lost.
    LoseReply,
}

/// A request that the controller has sent.
#[derive(Clone)]
pub(super) struct SentRequest {
    pub(super) step: Step,
    pub(super) server: String,
    pub(super) method: String,
    pub(super) bytes: Vec<u8>,
    pub(super) has_values_in_reply: bool,
}

/// Stands between one controller and the network.
pub(super) struct Interceptor {
    tester: Tester,
    fault: Lock<Option<(Step, Fault)>>,
    /// How many more requests pass before a pause, if one is planned.
    requests_before_pause: Lock<Option<usize>>,
    sent: Lock<Vec<SentRequest>>,
    is_paused: watch::Sender<bool>,
    /// The method of the first request to the server that stores the configurations: a Get.
    get_method: OnceLock<String>,
    /// Whether a reply of that server has contained the names of a configuration's servers.
    has_seen_names: AtomicBool,
}

fn contains(bytes: &[u8], text: &str) -> bool {
    String::from_utf8_lossy(bytes).contains(text)
}

impl Interceptor {
    pub(super) fn new(tester: &Tester) -> Arc<Interceptor> {
        let (fault, sent, is_paused, get_method, has_seen_names) = Default::default();
        Arc::new(Interceptor {
            tester: tester.clone(),
            fault,
            requests_before_pause: Lock::default(),
            sent,
            is_paused,
            get_method,
            has_seen_names,
        })
    }

    /// Returns a `MakeEnd` whose requests pass through this interceptor to `endpoints`.
    pub(super) fn make_end(self: &Arc<Self>, endpoints: &Endpoints) -> MakeEnd {
        let (interceptor, endpoints) = (self.clone(), endpoints.clone());
        Arc::new(move |server| {
            let (interceptor, endpoints) = (interceptor.clone(), endpoints.clone());
            End::carried(Arc::new(Link { interceptor, endpoints, server: server.into() }), 0)
        })
    }

    /// Forgets the requests so far, and sets the fault of the change that is about to begin.
    pub(super) fn begin_change(&self, fault: Option<(Step, Fault)>) {
        self.sent.lock().clear();
        *self.fault.lock() = fault;
    }

    pub(super) fn requests(&self) -> Vec<SentRequest> {
        self.sent.lock().clone()
    }

    pub(super) fn has_reached(&self, step: Step) -> bool {
        self.sent.lock().iter().any(|request| request.step == step)
    }

    /// Waits until the controller is paused. Returns false if it does not reach its step.
    pub(super) async fn wait_for_pause(&self) -> bool {
        let mut is_paused = self.is_paused.subscribe();
        timeout(5 * SECOND, is_paused.wait_for(|&is_paused| is_paused)).await.is_ok()
    }

    /// Makes all further requests wait for [`Interceptor::resume`].
    pub(super) fn pause(&self) {
        self.is_paused.send_replace(true);
    }

    /// Lets `count` more requests pass, and pauses the controller at the next. A request that is
    /// tried at several servers of a group counts once.
    pub(super) fn pause_after(&self, count: usize) {
        *self.requests_before_pause.lock() = Some(count);
    }

    pub(super) fn is_paused(&self) -> bool {
        *self.is_paused.borrow()
    }

    pub(super) fn resume(&self) {
        *self.fault.lock() = None;
        self.is_paused.send_replace(false);
    }

    /// Returns whether a request to the server that stores the configurations writes one. That
    /// shows in the names of its servers. If the solution encodes those, every Put counts.
    fn writes_configuration(&self, method: &str, bytes: &[u8]) -> bool {
        let is_put = self.get_method.get_or_init(|| method.into()) != method;
        contains(bytes, "server-") || is_put && !self.has_seen_names.load(Ordering::Relaxed)
    }

    fn classify(&self, server: &str, method: &str, bytes: &[u8]) -> Step {
        match server {
            SERVER_NAME if !self.writes_configuration(method, bytes) => Step::Read,
            SERVER_NAME if self.has_reached(Step::Freeze) => Step::Publish,
            SERVER_NAME => Step::Announce,
            _ if contains(bytes, VALUE_MARKER) => Step::Install,
            _ if self.has_reached(Step::Install) => Step::Continue,
            _ => Step::Freeze,
        }
    }

    /// Counts a request towards the pause that [`Interceptor::pause_after`] has planned.
    fn count_request(&self) {
        let mut left = self.requests_before_pause.lock();
        if *left == Some(0) {
            self.pause();
        }
        *left = left.and_then(|count| count.checked_sub(1));
    }

    /// Records a request, and returns its position and its fault.
    fn record(&self, server: &str, method: &str, bytes: Vec<u8>) -> (usize, Option<Fault>) {
        let step = self.classify(server, method, &bytes);
        let mut sent = self.sent.lock();
        let is_first = !sent.iter().any(|other| other.step == step && other.server == server);
        let is_retry = server != SERVER_NAME
            && sent.last().is_some_and(|last| last.method == method && last.bytes == bytes);
        if !is_retry {
            self.count_request();
        }
        let (server, method) = (server.into(), method.into());
        sent.push(SentRequest { step, server, method, bytes, has_values_in_reply: false });
        let fault = self.fault.lock().filter(|(at, _)| *at == step && is_first);
        (sent.len() - 1, fault.map(|(_, fault)| fault))
    }
}

/// The controller's connection to one server.
#[derive(Clone)]
struct Link {
    interceptor: Arc<Interceptor>,
    endpoints: Endpoints,
    server: String,
}

impl Link {
    fn spawn_call(
        &self,
        method: &str,
        bytes: Vec<u8>,
        fields: Option<String>,
    ) -> oneshot::Receiver<Vec<u8>> {
        let (sender, receiver) = oneshot::channel();
        tokio::spawn(self.clone().forward(method.into(), bytes, fields, sender));
        receiver
    }

    async fn forward(
        self,
        method: String,
        bytes: Vec<u8>,
        fields: Option<String>,
        mut caller: oneshot::Sender<Vec<u8>>,
    ) -> Option<()> {
        let Link { interceptor, endpoints, server } = self;
        let (position, fault) = interceptor.record(&server, &method, bytes.clone());
        if matches!(fault, Some(Fault::Pause | Fault::PauseAndLose)) {
            interceptor.pause();
        }
        interceptor.is_paused.subscribe().wait_for(|&is_paused| !is_paused).await.ok()?;
        // The network loses the message, so that the trace shows the loss.
        let net = interceptor.tester.net().clone();
        let end = endpoints.endpoint_names(std::slice::from_ref(&server)).remove(0);
        if let Some(fault @ (Fault::PauseAndLose | Fault::LoseReply)) = fault {
            match fault {
                Fault::LoseReply => net.hold_replies(&end),
                _ => net.hold_requests(&end),
            }
            tokio::spawn(async move {
                sleep(Duration::from_millis(100)).await;
                net.lose_held(end);
            });
        }
        let call =
            endpoints.endpoint_to(&server).forward_described(&method, bytes, fields.as_deref());
        let reply = tokio::select! {
            biased;
            reply = call => reply?,
            // Dropping the call makes the trace show that the controller has given up.
            () = caller.closed() => return None,
        };
        if server == SERVER_NAME && contains(&reply, "server-") {
            interceptor.has_seen_names.store(true, Ordering::Relaxed);
        }
        if let Some(request) = interceptor.sent.lock().get_mut(position) {
            request.has_values_in_reply = contains(&reply, VALUE_MARKER);
        }
        caller.send(reply).ok()
    }
}

impl Carrier for Link {
    fn call(&self, _: u64, method: &str, bytes: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        self.spawn_call(method, bytes, None)
    }

    fn call_described(
        &self,
        _: u64,
        method: &str,
        bytes: Vec<u8>,
        fields: String,
    ) -> oneshot::Receiver<Vec<u8>> {
        self.spawn_call(method, bytes, Some(fields))
    }

    fn server_name(&self, _: u64) -> Option<String> {
        Some(self.server.clone())
    }
}

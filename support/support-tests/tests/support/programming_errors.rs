//! Checks that each programming error causes a panic with a helpful message.

use std::{
    panic::{self, PanicHookInfo},
    sync::{Arc, Mutex},
    thread,
};

use labrpc::{ClientEnd, Latency, Network, Server, Service};
use tarpc::{context, server::Serve};

/// The service that the test's server offers.
#[tarpc::service]
trait Spoken {
    async fn hello() -> String;
}

/// A service that the test's server does not offer.
#[tarpc::service]
trait Written {
    async fn hello() -> String;
}

/// The implementation of the `Spoken` service.
#[derive(Clone)]
struct HelloServer;

impl Spoken for HelloServer {
    async fn hello(self, _: context::Context) -> String {
        "hello".into()
    }
}

/// Returns the `Spoken` service, registered under `name`.
fn hello_service(name: &str) -> Service {
    Service::new(name, |ctx, request| HelloServer.serve().serve(ctx, request))
}

/// Returns a network whose server offers the services `Spoken` and `Sung`, but not `Written`.
fn network_with_two_services() -> Network {
    let net = Network::new(1, Latency::Jitter);
    net.add_server(
        "server",
        Server::new().with(hello_service("Spoken")).with(hello_service("Sung")),
    );
    net
}

fn create_connected_end<Req, Resp>(net: &Network) -> ClientEnd<Req, Resp> {
    let end = net.make_end("end");
    net.connect("end", "server");
    net.enable("end", true);
    end.client()
}

/// Returns the message of the panic that `mistake` causes.
fn panic_message(mistake: impl FnOnce()) -> String {
    let panic = panic::catch_unwind(panic::AssertUnwindSafe(mistake))
        .expect_err("the mistake must cause a panic");
    *panic.downcast().expect("the panic has a formatted message")
}

/// The panic happens in a task of the network, so only the panic hook sees it. The call just fails.
#[tokio::test(start_paused = true)]
async fn the_panic_for_an_unknown_service_lists_the_known_services() {
    let heard = Arc::new(Mutex::new(Vec::new()));
    let (hook, usual) = (heard.clone(), panic::take_hook());
    // The other tests share the hook, but run on other threads.
    let this_test = thread::current().id();
    let note = move |info: &PanicHookInfo<'_>| {
        let message = info.payload_as_str().unwrap_or_default().to_owned();
        if thread::current().id() == this_test && message.contains("service") {
            hook.lock().expect("nobody panics under this lock").push(message);
        } else {
            usual(info);
        }
    };
    panic::set_hook(Box::new(note));

    let net = network_with_two_services();
    let writer = WrittenClient::from(create_connected_end::<WrittenRequest, WrittenResponse>(&net));
    assert!(writer.hello(context::current()).await.is_err());

    let heard = heard.lock().expect("nobody panics under this lock");
    assert_eq!(
        *heard,
        [r#"labrpc: unknown service Written; this server offers ["Spoken", "Sung"]"#],
        "expected one panic that names the requested service and the available services"
    );
}

#[tokio::test(start_paused = true)]
async fn a_known_service_answers() {
    let net = network_with_two_services();
    let speaker = SpokenClient::from(create_connected_end::<SpokenRequest, SpokenResponse>(&net));
    assert_eq!(speaker.hello(context::current()).await.expect("a reliable network"), "hello");
    assert_eq!(net.count("server"), 1);
}

/// A catch-all service must not receive another service's requests, even if it was added first.
#[tokio::test(start_paused = true)]
async fn a_named_service_takes_precedence_over_a_catch_all() {
    let (net, all) =
        (network_with_two_services(), Service::elsewhere(|_, _| Box::pin(async { Vec::new() })));
    net.add_server("server", Server::new().with(all).with(hello_service("Spoken")));
    let speaker = SpokenClient::from(create_connected_end::<SpokenRequest, SpokenResponse>(&net));
    assert_eq!(speaker.hello(context::current()).await.expect("a reliable network"), "hello");
}

/// The message must contain the unknown or duplicate name.
#[test]
fn unknown_and_duplicate_names_are_reported() {
    let net = network_with_two_services();
    net.make_end("once");
    assert_eq!(
        panic_message(|| drop(net.make_end("once"))),
        "labrpc: an end called once exists already"
    );
    assert_eq!(panic_message(|| net.connect("none", "server")), "labrpc: no end is called none");
    assert_eq!(panic_message(|| net.enable("none", true)), "labrpc: no end is called none");
    assert_eq!(
        panic_message(|| assert_eq!(net.count("gone"), 0)),
        "labrpc: no server is called gone"
    );
}

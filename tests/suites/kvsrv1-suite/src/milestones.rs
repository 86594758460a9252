//! Small extra tests for the first milestones, which the other tests would ask too much of.

use kvsrv1::{Clerk, KvClerk};
use labrpc::Latency;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::sleep;

use crate::{
    Client, Reliability::Reliable, SERVER_NAME, Tester, client::result_name,
    directed::HOLD_DURATION,
};

pub(crate) const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestFirstPut" first_put "Test: a key is created and read";
    "kvsrv1" Extra "TestResentRequests" resent_requests "Test: the first attempts of a Put and a Get are lost";
};

/// A Put with version 0 creates a key, and a Get returns its value with version 1. No message is
/// lost.
async fn first_put(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let mut client = tester.create_client();
    create_key(&mut client, "a Put").await;
    read_key(&mut client, "a Get").await;
    tester.end_section();
}

/// The request of a Put is lost, and then the reply to a Get. The clerk must send each of them
/// again until the server's answer arrives, and return that answer.
async fn resent_requests(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (net, mut client) = (tester.net(), tester.create_client());
    let end = client.endpoints.endpoint_names(&[SERVER_NAME.into()]).remove(0);
    let lose = async || {
        sleep(HOLD_DURATION).await;
        net.lose_held(&end);
    };
    net.hold_requests(&end);
    tokio::join!(biased; lose(), create_key(&mut client, "a Put whose first request was lost"));
    net.hold_replies(&end);
    tokio::join!(biased; lose(), read_key(&mut client, "a Get whose first reply was lost"));
    tester.end_section();
}

/// Checks that a Put creates a key. `call` describes that Put in a failure.
async fn create_key(client: &mut Client<Clerk>, call: &str) {
    let tester = client.tester.clone();
    let result = tester.expect_return(call, client.put("k", "value", 0)).await;
    let name = result_name(&result);
    let message = format!("{call} should create a new key with version 0, but returned {name}");
    tester.sim().check_with_symptom(Symptom::WrongResult, result.is_ok(), message);
}

/// Checks that a Get finds what [`create_key`] has written. `call` describes that Get in a failure.
async fn read_key(client: &mut Client<Clerk>, call: &str) {
    let tester = client.tester.clone();
    let found = match tester.expect_return(call, client.get("k")).await {
        Ok((value, 1)) if value == "value" => return,
        Ok((value, version)) => format!("{value:?} with version {version}"),
        Err(error) => error.to_string(),
    };
    tester.sim().fail_with_symptom(
        Symptom::WrongResult,
        format!(
            "after one Put, {call} should return \"value\" with version 1, but returned {found}"
        ),
    );
}

//! Reproduces Figure 8 of the Raft paper on the page of `lab play`, starting without any faults and
//! using only mouse clicks.

use super::stage::PlayPage;

/// Returns a JavaScript expression for the property `what` of a server, at the simulated time that
/// the page currently shows.
fn server_property_expression(server: &str, what: &str) -> String {
    format!(
        "serverStateAt(data.lanes.findIndex((lane) => lane.name === '{server}'), playbackState.now).{what}"
    )
}

/// Plays Figure 8 on a freshly opened page of `lab play 2C`. Returns the outcome that the page
/// shows.
///
/// S1 is the first leader. S2 receives its entry, and both crash. S5 is elected, appends another
/// entry that nobody receives, and crashes. S1 and S2 restart, one of them is elected, and the old
/// entry reaches a majority. A leader that commits that entry by counting replicas breaks an
/// invariant.
pub fn play_figure_8(stage: &mut PlayPage) -> String {
    stage.disable_autoplay();
    while stage.is_true("runRequest.lines.length") {
        stage.visit.click("#lines button");
        stage.visit.evaluate("turn");
    }
    for size in [4, 5] {
        stage.visit.click("#more");
        stage.visit.wait_for(&format!("serverLanes().length === {size}"));
    }
    let s1 = stage.leader_name();
    let others: Vec<String> =
        (0..5).map(|server| server.to_string()).filter(|name| *name != s1).collect();
    let (s2, rest) = others.split_first().expect("there are four");
    // Figure 8 (a): S1 replicates an entry to S2 only, and both crash.
    rest.iter().for_each(|server| stage.click_server_menu_item(server, ": crash"));
    stage.step_until(&server_property_expression(&rest[2], "isDown"));
    stage.click_server_menu_item(&s1, &format!(" on {s1}"));
    stage.step_until(&server_property_expression(s2, "length > 0"));
    stage.click_server_menu_item(&s1, ": crash");
    stage.click_server_menu_item(s2, ": crash");
    // Figure 8 (b): S5 is elected, appends an entry that no other server receives, and crashes.
    rest.iter().for_each(|server| stage.click_server_menu_item(server, ": restart"));
    stage.visit.click("#election");
    let s5 = stage.leader_name();
    assert!(
        rest.contains(&s5),
        "server {s5} is the leader, but one of the servers {rest:?} was expected"
    );
    stage.click_server_menu_item(&s5, ": cut");
    stage.step_until(&server_property_expression(&s5, "isCut"));
    stage.click_server_menu_item(&s5, &format!(" on {s5}"));
    stage.step_until(&server_property_expression(&s5, "length > 0"));
    stage.click_server_menu_item(&s5, ": crash");
    // Figure 8 (c): S1 and S2 restart, and one of them is elected.
    stage.click_server_menu_item(&s1, ": restart");
    stage.click_server_menu_item(s2, ": restart");
    stage.visit.click("#election");
    let leader = stage.leader_name();
    assert!(
        [&s1, s2].contains(&&leader),
        "server {leader} was elected, but lacks the log entry that the first leader appended"
    );
    stage.text("#outcome")
}

//! A program that reads a trace with the names that the releases' manuals gave.

use trace::{Refusal, Trace, What};

const TRACE: &str = r#"{"trace":1,"part":"2A","test":"TestInitialElection2A","seed":1,"clock":"virtual"}
{"event":"candidate","server":"0","t":500000,"target":"raft","term":1,"topic":"VOTE"}
"#;

#[test]
fn a_trace_is_read_with_the_released_names() {
    let trace = Trace::hear(TRACE.as_bytes()).expect("the trace is valid");
    let [event] = &trace.events[..] else { panic!("the trace has one event") };
    assert_eq!(event.what(), What::StandsForElection);
    assert!(!event.is_of_message());
    assert_eq!(trace::seconds(event.micros()), "0.500 s");
    assert!(matches!(Trace::hear(&b"text"[..]), Err(Refusal::NoTrace)));
}

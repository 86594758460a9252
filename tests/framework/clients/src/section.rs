//! Measures a titled section of a test in Labs 3 and 4.

use std::time::Duration;

use labrpc::Network;
use run_protocol::Section;
use simulator::Sim;

/// The time and the counters at the start of a test's section. The section's statistics are
/// measured from these values.
#[derive(Default)]
pub struct SectionStartCounters {
    title: String,
    at: Duration,
    rpcs: u64,
}

impl SectionStartCounters {
    /// Announces a section and records the counters.
    pub fn begin(sim: &Sim, net: &Network, title: &str) -> Self {
        sim.begin_section(title);
        SectionStartCounters { title: title.into(), at: sim.now(), rpcs: net.total_count() }
    }

    /// Returns the statistics since the start of the section. `warning` and `line` are left empty,
    /// because each lab prints different figures.
    pub fn statistics_since_start(
        &self,
        sim: &Sim,
        net: &Network,
        servers: usize,
        operations: u64,
    ) -> Section {
        Section {
            title: self.title.clone(),
            warning: String::new(),
            line: String::new(),
            seconds: (sim.now() - self.at).as_secs_f64(),
            servers,
            rpcs: net.total_count() - self.rpcs,
            // Labs 3 and 4 do not print the number of bytes.
            bytes: 0,
            operations,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn section_statistics_exclude_earlier_activity() {
        let sim = Sim::new_without_watchdog(1);
        let net = sim.create_network();
        let end = net.make_end("end");
        let ask = async || end.forward("Any.thing", Vec::new()).await;
        ask().await;
        let (baseline, begin) = (SectionStartCounters::begin(&sim, &net, "a section"), sim.now());
        ask().await;
        ask().await;
        let section = baseline.statistics_since_start(&sim, &net, 3, 2);
        assert_eq!((section.rpcs, section.seconds), (2, (sim.now() - begin).as_secs_f64()));
    }
}

//! The scope of a handout: which lab is to be written, and from which part on. That determines what
//! is cut and what is omitted.

use clap::ValueEnum;
use protocol::course;

/// The labs that can be handed out, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Lab {
    /// MapReduce
    #[value(name = "1")]
    One,
    /// Raft
    #[value(name = "2")]
    Two,
    /// Key/value service
    #[value(name = "3")]
    Three,
    /// Shard controller
    #[value(name = "4a")]
    FourA,
    /// Sharded key/value service
    #[value(name = "4b")]
    FourB,
}

impl Lab {
    /// All labs, in order. A lab builds on those before it.
    pub const ALL: [Lab; 5] = [Lab::One, Lab::Two, Lab::Three, Lab::FourA, Lab::FourB];

    /// Returns the course's description of this lab.
    pub fn course(self) -> &'static course::Lab {
        &course::LABS[self as usize]
    }

    /// The folder of its solution.
    pub fn folder(self) -> &'static str {
        self.course().solution
    }

    /// The crate with its tests.
    pub fn suite(self) -> &'static str {
        self.course().suite
    }

    /// Its parts, as the tests call them.
    pub fn parts(self) -> &'static [&'static str] {
        self.course().parts
    }

    /// What `lab test` and `make` call the whole lab.
    pub fn pattern(self) -> &'static str {
        self.course().name
    }

    fn names(self) -> Vec<&'static str> {
        let mut names = self.parts().to_vec();
        names.extend(match self {
            Lab::One => None,
            Lab::Two => Some("2"),
            Lab::Three => Some("3"),
            Lab::FourA => None,
            // `make test-4` needs both.
            Lab::FourB => Some("4"),
        });
        names
    }
}

/// How much of a design a handout gives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Style {
    /// The reference's types, files and functions, without the bodies: an exercise with a guide
    #[default]
    Guided,
    /// The interface, and an empty implementation: the design is the student's, as in the course
    Blank,
}

/// What Lab 3 looks like in a handout of Lab 4.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Service {
    /// Ours: a server, a clerk and exactly-once sessions for any state machine, on which Lab 4 can be built
    #[default]
    Layers,
    /// As the course's students have them after Lab 3: keys and values only, and nothing to build on but Raft
    Course,
}

/// The crates that belong to no lab, each with its folder, its name, and the first lab whose
/// handout includes it. Other such crates concern only the reference.
const SHARED: [(&str, &str, Lab); 28] = [
    ("tools/course", "course", Lab::One),
    ("tools/xtask", "xtask", Lab::One),
    ("labgob", "labgob", Lab::One),
    ("support/plain-text", "plain-text", Lab::One),
    ("labrpc", "labrpc", Lab::One),
    ("support/known-tokio", "known-tokio", Lab::One),
    ("tests/framework/protocol", "protocol", Lab::One),
    ("tests/framework/trace", "trace", Lab::One),
    ("tests/framework/simulator", "simulator", Lab::One),
    ("tools/runner", "runner", Lab::One),
    ("tests/suites/ground-suite", "ground-suite", Lab::One),
    ("tests/suites/my-tests", "own-suite", Lab::One),
    ("tools/lab", "lab", Lab::One),
    ("tools/play", "play", Lab::One),
    ("tools/watch", "watch", Lab::One),
    ("tools/search", "search", Lab::One),
    ("tools/handout", "handout", Lab::One),
    ("tools/grading", "grading", Lab::One),
    ("tests/framework/cluster", "cluster", Lab::Two),
    ("tests/framework/referee", "referee", Lab::One),
    ("tests/isolation/messages", "messages", Lab::Two),
    ("tests/isolation/host", "host", Lab::Two),
    ("tests/isolation/kvraft-host", "kvraft-host", Lab::Three),
    ("tests/isolation/shardctrler-host", "shardctrler-host", Lab::FourA),
    ("tests/isolation/shardkv-host", "shardkv-host", Lab::FourB),
    ("tests/framework/linearizability", "linearizability", Lab::Three),
    ("tools/check", "check", Lab::Three),
    ("tests/framework/clients", "clients", Lab::Three),
];

/// The contents of one handout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scope {
    lab: Lab,
    /// Position of the first part to be written.
    from: usize,
    style: Style,
    service: Service,
}

impl Scope {
    /// Returns the scope of `part` and the later parts of `lab`, or of all of `lab` if `part` is
    /// `None`. Returns `None` if the lab has no such part.
    pub fn new(lab: Lab, part: Option<&str>) -> Option<Scope> {
        let from = match part {
            None => 0,
            Some(part) => lab.parts().iter().position(|known| known.eq_ignore_ascii_case(part))?,
        };
        Some(Scope { lab, from, style: Style::Guided, service: Service::Layers })
    }

    /// Returns the scope of a blank handout of all of `lab`.
    pub fn blank(lab: Lab) -> Scope {
        Scope { lab, from: 0, style: Style::Blank, service: Service::Layers }
    }

    /// Returns this scope with a Lab 3 like that of the course's students. Returns `None` unless
    /// the lab comes after Lab 3 and the handout is blank, since a guided one builds on our Lab 3.
    pub fn on_course_service(self) -> Option<Scope> {
        let is_possible = self.lab > Lab::Three && self.style == Style::Blank;
        is_possible.then_some(Scope { service: Service::Course, ..self })
    }

    /// Returns which version of Lab 3 the handout contains.
    pub fn service(&self) -> Service {
        self.service
    }

    /// How much of the design is given.
    pub fn style(&self) -> Style {
        self.style
    }

    /// The lab to be written.
    pub fn lab(&self) -> Lab {
        self.lab
    }

    /// The parts to be written.
    pub fn parts(&self) -> &'static [&'static str] {
        &self.lab.parts()[self.from..]
    }

    /// The labs that stay out, because they build on this one.
    pub fn absent(&self) -> impl Iterator<Item = Lab> + use<> {
        let lab = self.lab;
        Lab::ALL.into_iter().filter(move |&other| other > lab)
    }

    /// Returns the folders of the crates that are handed out: the labs up to this one, their tests,
    /// and their dependencies.
    pub fn folders(&self) -> Vec<String> {
        let labs = || Lab::ALL.into_iter().filter(|&lab| lab <= self.lab);
        let own = labs().map(|lab| lab.folder().to_owned());
        let suites = labs().map(|lab| lab.course().suite_folder.to_owned());
        let shared = SHARED
            .iter()
            .filter(|(.., first)| *first <= self.lab)
            .map(|(folder, ..)| (*folder).to_owned());
        own.chain(suites).chain(shared).collect()
    }

    /// Whether its servers can have processes of their own.
    pub fn can_isolate(&self) -> bool {
        self.lab > Lab::One
    }

    /// Returns whether the lab builds on Raft, and so includes an in-memory log that can replace
    /// Raft.
    pub fn has_in_memory_log(&self) -> bool {
        self.lab > Lab::Two
    }

    /// Returns whether the handout omits this crate of the workspace.
    pub fn leaves_out(&self, name: &str) -> bool {
        let of_lab = |lab: &Lab| *lab <= self.lab && [lab.folder(), lab.suite()].contains(&name);
        let is_there = Lab::ALL.iter().any(of_lab)
            || SHARED.iter().any(|(_, shared, first)| *shared == name && *first <= self.lab);
        !is_there
    }

    /// Returns the omitted crates that the handout's other crates depend on in the full workspace.
    pub(super) fn left_out(&self) -> Vec<&'static str> {
        let labs = self.absent().flat_map(|lab| [lab.folder(), lab.suite()]);
        let shared = SHARED.iter().map(|(_, name, _)| *name);
        labs.chain(shared).chain(["test-support"]).filter(|name| self.leaves_out(name)).collect()
    }

    /// Returns the names that `make` uses for the omitted parts and labs.
    pub fn absent_names(&self) -> Vec<&'static str> {
        self.absent().flat_map(Lab::names).collect()
    }
}

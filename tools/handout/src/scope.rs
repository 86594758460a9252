//! The scope of a handout: which lab the student must write, and from which part on. The scope
//! determines which function bodies are removed and which crates are omitted.

use clap::ValueEnum;
use course::{Edition, STEPS, Step};

use crate::{Error, Lab};

/// How much of the design a handout provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum HandoutStyle {
    /// The reference solution's files, types and functions, without the function bodies
    Guided,
    /// Only the interface and an empty implementation, so you choose the design, as in the course
    Blank,
}

/// Which solution of Lab 3 a handout of Lab 4 contains, in Spring 2022.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum KvraftKind {
    /// The reference solution, whose server, clerk and sessions Lab 4 can reuse
    #[default]
    Layers,
    /// A plain key/value service with nothing to reuse, like that of the course's students
    Course,
}

/// Which steps come with their guidance: the milestones, hints and passages that answer their design
/// questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Guidance {
    Full,
    /// Whether each of [`STEPS`] has been released.
    Released([bool; STEPS.len()]),
}

/// The folders of the crates that belong to no lab, each with the labs that need it. If no lab is
/// listed, every handout contains the crate. Crates that are missing here are never handed out.
const SUPPORT_CRATES: &[(&str, &[&str])] = &[
    ("labgob", &[]),
    ("labrpc", &[]),
    ("support/known-tokio", &[]),
    ("support/labgob-layout", &[]),
    ("support/plain-text", &[]),
    ("support/raft-storage", &["2", "kvsrv1"]),
    ("tests/framework/clients", &["3", "kvsrv1"]),
    ("tests/framework/cluster", &["2"]),
    ("tests/framework/cluster-core", &["2"]),
    ("tests/framework/diagnosis", &[]),
    ("tests/framework/linearizability", &["3", "kvsrv1"]),
    ("tests/framework/run-protocol", &[]),
    ("tests/framework/referee", &[]),
    ("tests/framework/simulator", &[]),
    ("tests/framework/trace", &[]),
    ("tests/isolation/isolation-host", &["2", "kvsrv1"]),
    ("tests/isolation/kvraft-host", &["3"]),
    ("tests/isolation/kvraft1-host", &["kvraft1"]),
    ("tests/isolation/kvsrv1-host", &["kvsrv1"]),
    ("tests/isolation/isolation-protocol", &["2", "kvsrv1"]),
    ("tests/isolation/isolation-proxy", &["2", "kvsrv1"]),
    ("tests/isolation/raft-host", &["2"]),
    ("tests/isolation/shardctrler-host", &["4A"]),
    ("tests/isolation/shardkv-host", &["4B"]),
    ("tests/isolation/shardkv1-host", &["shardkv1"]),
    ("tests/suites/ground-suite", &[]),
    ("tests/suites/my-tests", &[]),
    ("tools/check", &["3", "kvsrv1"]),
    ("tools/course", &[]),
    ("tools/milestones", &[]),
    ("tools/grading", &[]),
    ("tools/handout", &[]),
    ("tools/lab", &[]),
    ("tools/play", &[]),
    ("tools/progress", &[]),
    ("tools/runner", &[]),
    ("tools/search", &[]),
    ("tools/watch", &[]),
    ("tools/xtask", &[]),
];

/// The contents of one handout: a lab and the labs that it builds on, or a whole course.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HandoutScope {
    lab: Lab,
    /// Whether the student also writes all earlier labs of the edition.
    is_course: bool,
    /// The index of the first part that the student must write.
    first_part: usize,
    style: HandoutStyle,
    kvraft: KvraftKind,
    guidance: Guidance,
}

impl HandoutScope {
    /// Returns the scope of a guided handout of `part` and the later parts of `lab`, or of all of
    /// `lab` if `part` is `None`. Returns `None` if the lab has no such part or no guided style.
    pub fn guided(lab: Lab, part: Option<&str>) -> Option<HandoutScope> {
        let first_part = match part {
            None => 0,
            Some(part) => lab.parts().iter().position(|known| known.eq_ignore_ascii_case(part))?,
        };
        let scope =
            HandoutScope { first_part, style: HandoutStyle::Guided, ..HandoutScope::blank(lab) };
        lab.has_guided_style().then_some(scope)
    }

    /// Returns the scope of a blank handout of all of `lab`.
    pub fn blank(lab: Lab) -> HandoutScope {
        HandoutScope {
            lab,
            is_course: false,
            first_part: 0,
            style: HandoutStyle::Blank,
            kvraft: KvraftKind::Layers,
            guidance: Guidance::Full,
        }
    }

    /// Returns the scope of a whole course, in which every lab of `edition` is blank.
    pub fn course(edition: Edition) -> HandoutScope {
        let last = Lab::of_edition(edition).last().expect("every edition has labs");
        HandoutScope { is_course: true, ..HandoutScope::blank(last) }
    }

    /// Returns whether the handout is for a whole course.
    pub fn is_course(&self) -> bool {
        self.is_course
    }

    /// Returns the labs that the student must write, in the course's order.
    pub fn students_labs(&self) -> impl Iterator<Item = Lab> {
        Lab::of_edition(self.lab.edition()).filter(|lab| self.is_course || *lab == self.lab)
    }

    /// Returns the steps that the student must pass, in the course's order.
    pub fn steps(&self) -> Vec<&'static Step> {
        let steps = self.students_labs().flat_map(|lab| lab.course_table_entry().steps());
        steps.skip(self.first_part).collect()
    }

    /// Returns this scope with a plain key/value service as Lab 3. Returns `None` unless the lab
    /// builds on Lab 3 and the handout is blank, because a guided one needs the reference's Lab 3.
    pub fn with_plain_kvraft(self) -> Option<HandoutScope> {
        let is_possible =
            self.builds_on(Lab::KVRAFT) && self.style == HandoutStyle::Blank && !self.is_course;
        is_possible.then_some(HandoutScope { kvraft: KvraftKind::Course, ..self })
    }

    /// Returns this scope without any guidance.
    pub fn without_guidance(self) -> HandoutScope {
        HandoutScope { guidance: Guidance::Released([false; STEPS.len()]), ..self }
    }

    /// Applies a setting of `--guidance`: `full`, `none`, or the labs and parts whose guidance is added.
    ///
    /// # Errors
    /// Fails if the handout has no such lab, or if a guided handout would lack guidance.
    pub fn with_guidance(mut self, setting: &str) -> Result<HandoutScope, Error> {
        match &*setting.to_lowercase() {
            "full" => self.guidance = Guidance::Full,
            "none" => self = self.without_guidance(),
            _ => setting.split(',').try_for_each(|name| self.release_guidance(name.trim()))?,
        }
        let is_possible = self.style == HandoutStyle::Blank || self.has_full_guidance();
        is_possible.then_some(self).ok_or(Error::GuidedWithoutGuidance)
    }

    /// Adds the guidance of the labs or the part with this name or number in the handout's edition.
    /// A part can be released without the rest of its lab only if it has a page of its own.
    fn release_guidance(&mut self, name: &str) -> Result<(), Error> {
        let (mut named, mut labels) = (Vec::new(), Vec::new());
        for lab in self.labs().map(Lab::course_table_entry) {
            let is_named = lab.name.eq_ignore_ascii_case(name) || lab.number.to_string() == name;
            labels.push(lab.label());
            for step in lab.steps() {
                let has_own_page = step.page != lab.task_page;
                labels.extend(has_own_page.then(|| step.name.to_owned()));
                if is_named || has_own_page && step.name.eq_ignore_ascii_case(name) {
                    named.push(step);
                }
            }
        }
        if named.is_empty() {
            return Err(Error::NoSuchGuidance(name.to_owned(), labels));
        }
        if let Guidance::Released(released) = &mut self.guidance {
            for (step, is_released) in STEPS.iter().zip(released) {
                *is_released |= named.contains(&step);
            }
        }
        Ok(())
    }

    /// Returns the steps whose guidance has been released, or `None` if nothing is withheld.
    fn released_steps(&self) -> Option<impl Iterator<Item = &'static Step>> {
        let Guidance::Released(released) = self.guidance else { return None };
        Some(STEPS.iter().zip(released).filter_map(|(step, is)| is.then_some(step)))
    }

    /// Returns the setting of `--guidance` that gives this scope, or `None` if nothing is withheld.
    pub(crate) fn guidance_setting(&self) -> Option<String> {
        let name = |step: &Step| {
            let is_whole = step.lab().steps().all(|step| self.has_guidance_for_step(step));
            if is_whole { step.lab().name } else { step.name }
        };
        let mut names: Vec<&str> = self.released_steps()?.map(name).collect();
        names.dedup();
        Some(if names.is_empty() { "none".to_owned() } else { names.join(",") })
    }

    /// Returns whether no guidance is withheld.
    pub fn has_full_guidance(&self) -> bool {
        self.guidance == Guidance::Full
    }

    /// Returns whether the handout has the guidance of all of `lab`.
    pub fn has_guidance(&self, lab: Lab) -> bool {
        lab.course_table_entry().steps().all(|step| self.has_guidance_for_step(step))
    }

    /// Returns whether the handout has the guidance of `step`. A step's guidance refers to that of
    /// the steps and labs that it builds on, so it brings theirs along. A solved lab always has its
    /// guidance.
    pub(crate) fn has_guidance_for_step(&self, step: &Step) -> bool {
        let Some(mut released) = self.released_steps() else { return true };
        let Some(step) = step.in_edition(self.lab.edition()) else { return false };
        let builds_on_it = |lab: &course::Lab| lab.prerequisites().any(|it| it == step.lab());
        let from_step = || step.lab().steps().skip_while(|it| *it != step);
        released.any(|one| builds_on_it(one.lab()) || from_step().any(|it| it == one))
            || !self.is_course && builds_on_it(self.lab.course_table_entry())
    }

    /// Returns the scope of each kind of handout that covers the whole of `lab`.
    pub fn all_kinds(lab: Lab) -> impl Iterator<Item = HandoutScope> {
        let blank = HandoutScope::blank(lab);
        [Some(blank), blank.with_plain_kvraft(), HandoutScope::guided(lab, None)]
            .into_iter()
            .flatten()
    }

    /// Returns which solution of Lab 3 the handout contains.
    pub fn kvraft_kind(&self) -> KvraftKind {
        self.kvraft
    }

    /// Returns how much of the design is provided.
    pub fn style(&self) -> HandoutStyle {
        self.style
    }

    /// Returns the lab that the student must write, or the last lab of a whole course.
    pub fn lab(&self) -> Lab {
        self.lab
    }

    /// Returns the parts of [`Self::lab`] that the student must write.
    pub fn parts(&self) -> &'static [&'static str] {
        &self.lab.parts()[self.first_part..]
    }

    /// Returns whether the student's lab builds on the solution of `other`.
    pub fn builds_on(&self, other: Lab) -> bool {
        self.lab.prerequisites().any(|lab| lab.folder() == other.folder())
    }

    /// Returns whether the handout contains the solution and the tests of `lab`.
    pub fn contains(&self, lab: Lab) -> bool {
        self.students_labs().any(|own| own.folder() == lab.folder()) || self.builds_on(lab)
    }

    /// Returns the labs of the handout's edition that it contains, in the course's order.
    pub fn labs(&self) -> impl Iterator<Item = Lab> {
        Lab::of_edition(self.lab.edition()).filter(|lab| self.contains(*lab))
    }

    /// Returns the labs whose tests are omitted.
    pub fn omitted_labs(&self) -> impl Iterator<Item = Lab> {
        Lab::ALL.into_iter().filter(|lab| !self.contains(*lab))
    }

    /// Returns the folders of the crates in the handout.
    pub fn folders(&self) -> Vec<&'static str> {
        let labs = || Lab::ALL.into_iter().filter(|lab| self.contains(*lab));
        // If the earlier labs are our reference solutions, also include the crates that they use.
        let solved = self.lab.prerequisites().filter(|_| !self.is_course);
        let used = solved.flat_map(Lab::labs_used_by_reference);
        let solutions = labs().chain(used).map(Lab::folder);
        let suites = labs().map(Lab::course_table_entry).flat_map(course::Lab::folders_with_tests);
        let support = SUPPORT_CRATES.iter().filter(|(_, needed_by)| {
            needed_by.is_empty() || labs().any(|lab| needed_by.contains(&lab.name()))
        });
        let mut folders: Vec<_> =
            solutions.chain(suites).chain(support.map(|(folder, _)| *folder)).collect();
        folders.sort_unstable();
        folders.dedup();
        folders
    }
}

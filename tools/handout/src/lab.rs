//! A handle to one row of the course's table of labs.

use std::{fmt, sync::LazyLock};

use clap::{ValueEnum, builder::PossibleValue};
use course::{Edition, LABS};

/// A lab that can be handed out and graded. Labs are ordered as in [`LABS`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lab(usize);

impl Lab {
    /// The labs of all editions.
    pub const ALL: [Lab; LABS.len()] = {
        let (mut all, mut index) = ([Lab(0); LABS.len()], 0);
        while index < all.len() {
            all[index] = Lab(index);
            index += 1;
        }
        all
    };

    /// Lab 1 of Spring 2022.
    pub const MAPREDUCE: Lab = Lab::named("1").unwrap();
    /// Lab 2 of Spring 2022.
    pub const RAFT: Lab = Lab::named("2").unwrap();
    /// Lab 3 of Spring 2022.
    pub const KVRAFT: Lab = Lab::named("3").unwrap();
    /// Lab 4A of Spring 2022.
    pub const SHARDCTRLER: Lab = Lab::named("4A").unwrap();
    /// Lab 4B of Spring 2022.
    pub const SHARDKV: Lab = Lab::named("4B").unwrap();

    /// Returns the lab with this name, in any letter case.
    pub const fn named(name: &str) -> Option<Lab> {
        let mut index = 0;
        while index < LABS.len() {
            if LABS[index].name.eq_ignore_ascii_case(name) {
                return Some(Lab(index));
            }
            index += 1;
        }
        None
    }

    /// Returns the labs of an edition, in the course's order.
    pub fn of_edition(edition: Edition) -> impl Iterator<Item = Lab> + Clone {
        Lab::ALL.into_iter().filter(move |lab| lab.edition() == edition)
    }

    /// Returns the lab that has this part.
    pub fn of_part(part: &str) -> Option<Lab> {
        Lab::ALL.into_iter().find(|lab| lab.parts().contains(&part))
    }

    /// Returns the lab's entry in the table `course::LABS`.
    pub fn course_table_entry(self) -> &'static course::Lab {
        &LABS[self.0]
    }

    /// Returns the name that `LAB=` and `--lab` accept.
    pub fn name(self) -> &'static str {
        self.course_table_entry().name
    }

    /// Returns the edition that the lab belongs to.
    pub fn edition(self) -> Edition {
        self.course_table_entry().edition
    }

    /// Returns the name of the solution's crate.
    pub fn solution_crate_name(self) -> &'static str {
        self.course_table_entry().solution
    }

    /// Returns the folder of the solution's crate.
    pub fn folder(self) -> &'static str {
        self.course_table_entry().solution_folder
    }

    /// Returns the name of the crate with the lab's tests.
    pub fn suite_crate_name(self) -> &'static str {
        self.course_table_entry().suite
    }

    /// Returns the names of the lab's parts.
    pub fn parts(self) -> &'static [&'static str] {
        self.course_table_entry().parts
    }

    /// Returns the first lab with the same solution. It differs from `self` for the labs that a
    /// later edition has taken over, such as `raft1`.
    pub fn first_lab_with_same_solution(self) -> Lab {
        Lab::ALL.into_iter().find(|lab| lab.folder() == self.folder()).unwrap_or(self)
    }

    /// Returns the labs that this one builds on, directly or indirectly.
    pub fn prerequisites(self) -> impl Iterator<Item = Lab> {
        self.course_table_entry().prerequisites().filter_map(|row| Lab::named(row.name))
    }

    /// Returns the labs whose solutions this lab's reference solution uses, although the lab does
    /// not build on them.
    pub fn labs_used_by_reference(self) -> impl Iterator<Item = Lab> {
        self.course_table_entry().reference_uses.iter().filter_map(|name| Lab::named(name))
    }

    /// Returns whether the lab has a guided handout as well as a blank one.
    pub fn has_guided_style(self) -> bool {
        self.edition().properties().has_guided_handouts
    }

    /// Returns whether grading can run each of the lab's servers in a process of its own.
    pub fn supports_isolation(self) -> bool {
        !self.course_table_entry().server_programs.is_empty()
    }

    /// Returns the page that describes the task, relative to the workspace root.
    pub fn task_page(self) -> String {
        self.course_table_entry().task_page.to_owned()
    }
}

impl fmt::Debug for Lab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Lab({})", self.name())
    }
}

/// Formats the lab for a sentence, as `Lab 4A` or `Lab 2 of Spring 2026`.
impl fmt::Display for Lab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (label, edition) = (self.course_table_entry().label(), self.edition().properties());
        if edition.has_numbered_parts {
            write!(f, "Lab {label}")
        } else {
            write!(f, "Lab {label} of {}", edition.name)
        }
    }
}

impl ValueEnum for Lab {
    fn value_variants<'a>() -> &'a [Self] {
        &Lab::ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        // `lab grade-all` hashes these names to recognise submissions that it has already graded,
        // so they must stay in lowercase.
        static NAMES: LazyLock<[String; LABS.len()]> =
            LazyLock::new(|| Lab::ALL.map(|lab| lab.name().to_lowercase()));
        let help = format!("{} ({self})", self.course_table_entry().title);
        Some(PossibleValue::new(NAMES[self.0].as_str()).help(help))
    }
}

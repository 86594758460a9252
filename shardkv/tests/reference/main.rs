//! Tests of the reference solution that belong to no milestone, and that no handout contains.

mod groups;
mod machine;
mod random_walk;

//! Tests of handouts, `lab hand-in` and the staff's commands that need no build of a handout or a
//! submission. The slow tests are `make check-handout`, `make check-grade` and `make check-zoo`.

mod blank;
mod grade_examples;
mod guidance;
mod habits;
mod hand_in;
mod handout;
mod lab_grade;
mod lab_handout;
mod odd_places;
mod own_tools;
mod update_handout;

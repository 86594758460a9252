//! Handouts, hand-ins and the staff's commands, as far as they can be tested without building what they write. The rest takes minutes:
//! `make check-handout`, `make check-grade`, `make check-zoo`.

mod blank;
mod grade_examples;
mod hand_in;
mod handout;
mod lab_grade;
mod lab_handout;
mod odd_places;

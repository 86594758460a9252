//! Checks the documentation against the product: commands, names, events, output and figures.
//!
//! | file | its question |
//! | --- | --- |
//! | `pages` | which pages and files are there? |
//! | `commands` | are targets, options and exit codes those of the Makefile and of `--help`? |
//! | `portability` | do the commands work in zsh, and can Windows check out every file? |
//! | `names` | does everything exist that a page names? |
//! | `links` | does every link and milestone lead to a file and a section? |
//! | `rules` | are the bold sentences of each milestone's section exactly its rules? |
//! | `chapters` | is each chapter complete, and does it quote the sources exactly? |
//! | `facts`, `shown` | are events, scenarios, detecting tests and output those of real runs? |
//! | `crates`, `manifests`, `clock_rules` | do cargo, make, CI and clippy agree with each other? |
//! | `layers` | are the labs free of the programs for real machines? |
//! | `figures` | are the README's figures the measured ones? |

mod chapters;
mod clock_rules;
mod commands;
mod crates;
mod facts;
mod figures;
mod layers;
mod links;
mod manifests;
mod names;
mod pages;
mod portability;
mod rules;
mod shown;

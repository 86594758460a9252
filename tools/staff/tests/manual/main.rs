//! The documentation compared with the product: commands, names, events, words and figures.
//!
//! | file | its question |
//! | --- | --- |
//! | `pages` | what is there to read? |
//! | `commands` | are targets, options and exit codes those of the Makefile and of `--help`? |
//! | `names` | does everything exist that a page names? |
//! | `links` | does every link lead to a file and a section? |
//! | `chapters` | is each chapter whole, and does it quote the sources as they are? |
//! | `facts`, `shown` | are events, scenarios, detecting tests and output those of real runs? |
//! | `crates`, `clock_rules` | do cargo, make, CI and clippy agree with CONTRIBUTING and with each other? |
//! | `figures` | does each measured figure appear on one page only? |

mod chapters;
mod clock_rules;
mod commands;
mod crates;
mod facts;
mod figures;
mod links;
mod names;
mod pages;
mod shown;

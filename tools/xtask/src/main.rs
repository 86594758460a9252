//! The build driver: `xtask TARGET [NAME=value ...] [-- ARGS ...]`.
//!
//! The Makefile calls it in the root of the workspace. Most targets build some programs and then
//! replace this process with one of them, so that signals and exit codes reach that program.

mod build;
mod help;
mod misspelling;
mod process;
mod recipes;
mod request;

use std::process::ExitCode;

use xtask::{labs, targets, workspace::WorkspaceKind};

use process::{Failure, Result};
use recipes::{lab, progress, project, real_servers, reuse, teaching, word_count};
use request::MakeInvocation;

fn main() -> ExitCode {
    match MakeInvocation::from_arguments().and_then(|request| run(&request)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.print_and_return_exit_code(),
    }
}

fn run(request: &MakeInvocation) -> Result {
    let (target, part) = find_target(&request.target)?;
    let pattern = WorkspaceKind::current().pattern_for(part);
    let part = pattern.as_deref().unwrap_or(part);
    match target.name {
        "test-PART" => lab::test(request, part),
        "soak-PART" => lab::run_tests_many_times(request, part),
        "watch-PART" => lab::watch(request, part),
        "explore-PART" => lab::explore(request, part),
        "play-PART" => lab::play_part(request, part),
        "figure2" => lab::report_figure2_rules(request),
        "doctor" => lab::check_machine(request),
        "hint" => lab::show_hint(request),
        "logs" => lab::show_trace_logs(request),
        "view" => lab::write_trace_page(request),
        "why" => lab::explain_server_behaviour(request),
        "shrink" => lab::shrink(request),
        "play" => lab::play(request),
        "debug" => lab::debug(request),
        "debug-build" => lab::build_for_debugger(request),
        "scenario" => lab::run_scenario(request),
        "wc" => word_count::run(request),
        "reuse" => reuse::run(request),
        "next" => progress::check_milestones(request),
        "watch" => progress::watch_milestones(request),
        "progress" => progress::show(),
        "update" => teaching::update_handout(request),
        "hand-in" => teaching::hand_in(request),
        "handout" => teaching::create_handout(request),
        "grade" => teaching::grade(request),
        "grade-all" => teaching::grade_all(request),
        "statistics" | "zoo" => teaching::run_staff_subcommand(request),
        "check-grade" => teaching::check_grade(request),
        "check-rule" => teaching::check_rule(request),
        "check-zoo" => teaching::check_zoo(request),
        "check-handout" => teaching::check_handout(request),
        "cluster" => real_servers::start_cluster(request),
        "torture" => real_servers::torture(request),
        "test-cluster" => real_servers::test_cluster(request),
        "test-disk" => real_servers::test_disk(request),
        "check-disks" => real_servers::check_disks(request),
        "bench-cluster" => real_servers::benchmark_against_etcd(request),
        "bench-peers" => real_servers::benchmark_against_openraft(request),
        "bench-engines" => real_servers::benchmark_storage_engines(request),
        "test" => project::test(request),
        "test-all" => project::test_all(request),
        "test-tools" => project::test_tools(request),
        "check-workspace" => project::check_workspace(request),
        "check-explore" => project::check_explore(request),
        "test-fixtures" => project::test_alternative_solutions(request),
        "lint-others" => project::lint_alternative_solutions(request),
        "verify" => project::verify(request),
        "fix" => project::fix(request),
        "docs" => project::build_documentation(request),
        "bench" => project::run_benchmarks(request),
        "bench-build" => project::compare_build_times(request),
        "help" => help::run(request),
        "all" => lab::test_whole_edition(request),
        name if name.ends_with("-build") => lab::build_tests(request, part),
        _ if !part.is_empty() => lab::test(request, part),
        other => unreachable!("the target {other} has no recipe"),
    }
}

/// Finds the target that `name` selects, and the part that it names, if any.
fn find_target(name: &str) -> Result<(&'static targets::Target, &str)> {
    if let Some(target) =
        targets::all().find(|target| target.name == name && !name.ends_with("PART"))
    {
        if !target.is_present() && name == "update" {
            return Err(Failure::usage_error(
                "run `make update OUT=this-folder` in an up-to-date clone of the full repository",
            ));
        }
        if !target.is_present() {
            return Err(Failure::usage_error(format!(
                "`make {name}` is not part of this handout; see `make help`"
            )));
        }
        let part = course::part_of_make_target(name.trim_end_matches("-build"));
        return Ok((target, part.unwrap_or_default()));
    }
    let (verb, part) = name.split_once('-').unwrap_or_default();
    let Some(target) = targets::all().find(|target| target.name == format!("{verb}-PART")) else {
        let lab = course::lab_of_part(name);
        let advice = match lab.parts.iter().zip(lab.course_targets).find(|(part, _)| **part == name)
        {
            Some((_, target)) => format!("the course calls it `make {target}`"),
            // The course's targets for packing a submission are `lab1`, `lab3a` and so on.
            None if matches!(name.as_bytes(), [b'l', b'a', b'b', b'1'..=b'5', ..]) => {
                "to pack a submission, use `make hand-in`".to_owned()
            }
            None => "see `make help`".to_owned(),
        };
        return Err(Failure::usage_error(format!("there is no target {name}; {advice}")));
    };
    let part = course::part_of_make_target(part).unwrap_or(part);
    let is_supported = |lab: &&course::Lab| match verb {
        "explore" => lab.simulated,
        "play" => lab.is_playable(),
        _ => true,
    };
    let mut parts = labs::part_names(labs::in_current_workspace().filter(is_supported));
    if verb == "play" {
        parts.retain(|part| course::lab_of_part(part).is_playable());
    }
    let is_known = match WorkspaceKind::current().pattern_for(part) {
        Some(pattern) => course::steps_selected_by(&pattern).all(|step| is_supported(&step.lab())),
        None => parts.iter().any(|known| known == part),
    };
    if is_known {
        return Ok((target, part));
    }
    let parts = labs::names_in_own_edition(parts);
    let choices = match &parts[..] {
        [] => "no lab in this workspace supports that".to_owned(),
        _ => format!("the parts are {}", parts.join(" ")),
    };
    Err(Failure::usage_error(format!("there is no part {part} to {verb}: {choices}")))
}

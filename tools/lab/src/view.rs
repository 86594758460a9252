//! `lab view`: writes a trace as a space-time diagram, in one HTML file that opens from disk and
//! needs no network. `trace::diagram` generates the page.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use runner::{
    exit::{PASSED, USAGE_ERROR},
    output,
    replace::{VIEW_PAGE_MARKER, check_may_overwrite},
};
use trace::{EventKind, Trace, history_page_path, view_page_path};

use super::cli;

/// The maximum number of damaged lines that are listed.
const DAMAGED_LINES_SHOWN_MAX: usize = 5;

/// Runs `lab view FILE [--out FILE.html]`, and returns its exit status.
pub(super) fn run_view_command(args: &cli::ViewArgs) -> io::Result<u8> {
    Ok(write_requested_diagram(args).unwrap_or_else(|error| {
        output::print_note(&format!("error: {error}"));
        USAGE_ERROR
    }))
}

/// Writes the diagram of `trace` to `page`, unless that would overwrite an unrelated file.
/// `history` is the path of its clients' history page, if there is one.
pub(super) fn write_diagram(trace: &Trace, page: &Path, history: Option<&Path>) -> io::Result<()> {
    let history = history.map(|history| link_path(page, history));
    check_may_overwrite(page, VIEW_PAGE_MARKER)?;
    let text = trace::diagram::render_page(trace, history)?;
    fs::write(page, text)
        .map_err(|error| io::Error::other(format!("{} cannot be written: {error}", page.display())))
}

/// If the trace `file` has a page with its clients' history, writes the trace's diagram next to
/// that page. Returns `None` if there is no history page.
pub(super) fn write_diagram_if_history_page_exists(file: &Path) -> Option<io::Result<()>> {
    if !history_page_path(file).exists() {
        return None;
    }
    let trace = Trace::read(file).ok()?;
    let history = history_page_of_trace(file, &trace)?;
    Some(write_diagram(&trace, &view_page_path(file), Some(&history)))
}

/// Reads the trace, writes its diagram, and prints the path of the page.
fn write_requested_diagram(args: &cli::ViewArgs) -> io::Result<u8> {
    let file = &trace_to_show(args);
    let page = args.out.clone().unwrap_or_else(|| view_page_path(file));
    let trace = Trace::read(file)
        .map_err(|error| io::Error::other(format!("{}: {error}", file.display())))?;
    if is_same_file(file, &page) {
        return Err(io::Error::other(format!(
            "the page would overwrite the trace {}; choose another file with --out FILE.html",
            file.display()
        )));
    }
    report_damaged_lines(file, &trace);
    write_diagram(&trace, &page, history_page_of_trace(file, &trace).as_deref())?;
    println!("{}", page.display());
    Ok(PASSED)
}

/// Returns the path of the trace to show. If `lab shrink` has since saved a smaller version of the
/// run, that version is chosen, unless `--whole` is given.
fn trace_to_show(args: &cli::ViewArgs) -> PathBuf {
    let (whole, small) = (&args.file, trace::shrunk_trace_path(&args.file));
    let written = |file: &Path| fs::metadata(file).and_then(|file| file.modified()).ok();
    if args.whole
        || written(&small).is_none_or(|small| written(whole).is_none_or(|whole| small < whole))
    {
        return whole.clone();
    }
    output::print_note(&format!(
        "this run has been shrunk to fewer faults, and the page shows the smaller run from {}",
        small.display()
    ));
    output::print_note("  to see the original run: make view FILE=… ARGS=--whole");
    small
}

/// Returns this trace's history page, ignoring a page that an earlier run has left there.
fn history_page_of_trace(file: &Path, trace: &Trace) -> Option<PathBuf> {
    let page = history_page_path(file);
    let is_from_this_run =
        trace.events.iter().any(|event| matches!(event.kind(), EventKind::NotLinearizable { .. }));
    (is_from_this_run && page.exists()).then_some(page)
}

/// Returns the path with which `page` can link to `other`.
fn link_path(page: &Path, other: &Path) -> String {
    let folder = |path: &Path| {
        path.parent().map(|parent| parent.join(".").canonicalize().unwrap_or_default())
    };
    let other = if folder(page) == folder(other) {
        PathBuf::from(other.file_name().unwrap_or_default())
    } else {
        other.canonicalize().unwrap_or_else(|_| other.to_owned())
    };
    other.to_string_lossy().into_owned()
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let real = |path: &Path| -> PathBuf { path.canonicalize().unwrap_or_else(|_| path.to_owned()) };
    real(one) == real(other)
}

/// Reports damaged lines. The rest is still shown, but the user must know that the diagram is
/// incomplete.
fn report_damaged_lines(file: &Path, trace: &Trace) {
    for (line, why) in trace.broken.iter().take(DAMAGED_LINES_SHOWN_MAX) {
        output::print_note(&format!("note: {}, line {line}: {why}", file.display()));
    }
    if let count @ 1.. = trace.broken.len() {
        output::print_note(&format!(
            "note: {count} damaged lines are skipped; the rest of the trace is shown"
        ));
    }
}

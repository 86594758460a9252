//! Produces the result of `lab check`: the printed verdict, the exit code, and the HTML page.

use std::{io, time::Duration};

use anyhow::{Context, Result};
use linearizability::{Budget, Caption, Model, Operation, Report, Verdict, check, write_html};
use runner::{
    exit::{FAILED, HARNESS_FAULT, PASSED},
    output::{print_line, print_note},
};

use super::{
    CheckResult,
    cli::CheckArgs,
    lines::{HistoryLine, Outcome},
    models::{ModelInput, ModelOutput, Translator},
};

/// The operations of a history, and two lists in the same order: each operation's line number in
/// the file, and the note that shows the extra fields of that line.
type OperationsWithLineInfo<W> =
    (Vec<Operation<ModelInput<W>, ModelOutput<W>>>, (Vec<usize>, Vec<String>));

/// The number of operations with each outcome, including those that cannot affect the verdict.
#[derive(Default)]
struct OutcomeCounts {
    succeeded: usize,
    failed: usize,
    unknown: usize,
}

impl OutcomeCounts {
    fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Done => self.succeeded += 1,
            Outcome::NotDone { .. } => self.failed += 1,
            Outcome::Unknown => self.unknown += 1,
        }
    }

    fn print(&self) -> io::Result<()> {
        let Self { succeeded, failed, unknown } = self;
        print_line(&format!(
            "outcomes: {succeeded} succeeded, {failed} failed, {unknown} unknown"
        ))?;
        if *succeeded == 0 {
            print_note(
                "warning: no operation succeeded, so this history does not show that the store works",
            );
        }
        Ok(())
    }
}

/// Checks the operations, and prints the verdict.
pub(crate) fn check_and_print_verdict<W: Translator>(
    translator: &mut W,
    args: &CheckArgs,
    lines: impl Iterator<Item = Result<HistoryLine>>,
) -> CheckResult {
    let mut counts = OutcomeCounts::default();
    let lines = lines.map(|line| line.inspect(|line| counts.add(W::outcome(line))));
    let (history, (lines, notes)) = translate_lines(translator, lines, args.out.is_some())?;
    if let Some(assumption) = translator.assumption() {
        print_note(&format!("note: {assumption}"));
    }
    let model = translator.model();
    let budget = Budget {
        wall: Duration::from_secs(args.seconds),
        memory: args.memory << 20,
        // No option could raise a limit on states, and the memory limit bounds them anyway.
        states: u64::MAX,
    };
    let report = check(&model, &history, &budget);
    Ok(print_verdict::<W>(&model, args, &history, (&lines, notes), &report, &counts))
}

/// Converts lines to operations. A line's extra fields are kept as a note only if `with_notes` is
/// set. Only the HTML page shows these notes, and they double the memory use.
fn translate_lines<W: Translator>(
    translator: &mut W,
    lines: impl Iterator<Item = Result<HistoryLine>>,
    with_notes: bool,
) -> Result<OperationsWithLineInfo<W>> {
    let (mut history, mut numbers, mut notes) = (Vec::new(), Vec::new(), Vec::new());
    for line in lines {
        let line = line?;
        let parsed =
            translator.operation(&line).with_context(|| format!("line {}", line.number))?;
        if let Some(operation) = parsed {
            history.push(operation);
            numbers.push(line.number);
            notes.extend(with_notes.then(|| format_extra_fields(&line.extra_fields)));
        }
    }
    Ok((history, (numbers, notes)))
}

/// Prints the verdict, writes the page, and returns the exit code.
fn print_verdict<W: Translator>(
    model: &W::Model,
    args: &CheckArgs,
    history: &[Operation<ModelInput<W>, ModelOutput<W>>],
    (lines, notes): (&[usize], Vec<String>),
    report: &Report,
    counts: &OutcomeCounts,
) -> io::Result<u8> {
    let size = format!("{} operations on {} keys", history.len(), report.parts.len());
    let code = match report.verdict {
        Verdict::Ok => {
            print_line(&format!("linearizable: {size}"))?;
            PASSED
        }
        Verdict::Illegal => {
            print_line(&format!("not linearizable: {size}"))?;
            for text in explain_violation::<W>(model, history, lines, report) {
                print_line(&text)?;
            }
            FAILED
        }
        Verdict::Unknown => {
            let limit = report.stopped_by.map_or_else(String::new, |limit| format!(": {limit}"));
            print_line(&format!("undecided: {size}{limit}"))?;
            HARNESS_FAULT
        }
    };
    counts.print()?;
    if let Some(page) = &args.out {
        let caption = Caption::titled(&args.history.display().to_string());
        let history: Vec<_> = history.iter().cloned().zip(notes).map(with_note).collect();
        write_html(page, &ModelWithNotes(model), &history, report, &[], &caption)?;
        print_line(&format!("page: {}", page.display()))?;
    }
    Ok(code)
}

/// Returns the lines that explain why a history is not linearizable. They name the operation whose
/// answer is impossible in every order, and count the operations that returned before it.
fn explain_violation<W: Translator>(
    model: &W::Model,
    history: &[Operation<ModelInput<W>, ModelOutput<W>>],
    lines: &[usize],
    report: &Report,
) -> Vec<String> {
    let Some((part, bad)) = report.illegal_part().and_then(|part| Some((part, part.first_bad?)))
    else {
        return Vec::new();
    };
    let Operation { client, input, output, call, ret } = &history[bad];
    let what = model.describe_operation(input, output);
    let seen = part.operations.iter().filter(|&&index| history[index].ret < *ret).count();
    let mut reason = vec![
        format!(
            "  line {}, client {client}, called at {call}, returned at {ret}: {what}",
            lines[bad]
        ),
        "  no order of the operations explains this answer".to_owned(),
        format!("  the {seen} operations on this key that returned earlier can all be explained"),
    ];
    let mut others = part.operations.iter().map(|&index| &history[index]);
    let follows_write =
        others.any(|other| other.call <= *ret && model.forgets(&other.input, &other.output));
    reason.extend(W::hint(output, follows_write).map(|hint| format!("  {hint}")));
    reason
}

/// Wraps a model so that each operation carries a note with the extra fields of its line.
struct ModelWithNotes<'a, M>(&'a M);

/// Attaches a note to the input of an operation, as the [`ModelWithNotes`] model expects.
fn with_note<I, O>((operation, note): (Operation<I, O>, String)) -> Operation<(I, String), O> {
    let Operation { client, input, output, call, ret } = operation;
    Operation { client, input: (input, note), output, call, ret }
}

/// Formats the extra fields of a line as `name=value` pairs, each preceded by a space.
fn format_extra_fields(extra_fields: &[(String, String)]) -> String {
    extra_fields.iter().map(|(name, value)| format!(" {name}={value}")).collect()
}

impl<M: Model> Model for ModelWithNotes<'_, M> {
    type State = M::State;
    type Input = (M::Input, String);
    type Output = M::Output;

    fn init(&self) -> M::State {
        self.0.init()
    }

    fn step(
        &self,
        state: &M::State,
        (input, _): &Self::Input,
        output: &M::Output,
    ) -> Option<M::State> {
        self.0.step(state, input, output)
    }

    fn describe_operation(&self, (input, note): &Self::Input, output: &M::Output) -> String {
        self.0.describe_operation(input, output) + note
    }

    fn describe_state(&self, state: &M::State) -> String {
        self.0.describe_state(state)
    }
}

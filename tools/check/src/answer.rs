//! Produces the result of `lab check`: the printed verdict, the exit code, and the HTML page.

use std::{io, time::Duration};

use anyhow::{Context, Result};
use linearizability::{
    Budget, Caption, Limit, Model, Operation, Report, Verdict, check, write_html,
};
use runner::{
    exit::{FAILED, HARNESS_FAULT, PASSED, USAGE_ERROR},
    output::{print_line, print_note},
};

use super::{
    CheckResult,
    cli::CheckArgs,
    json::Json,
    lines::{HistoryLine, Outcome},
    models::{ModelInput, ModelOutput, Translator},
    origin::{Origin, ValueHash, WriteAttempts},
};

/// A history as the checker needs it, and what the report says about its lines.
struct TranslatedHistory<W: Translator> {
    operations: Vec<Operation<ModelInput<W>, ModelOutput<W>>>,
    /// For each operation, its line number in the file and the value that it has found.
    lines: Vec<(usize, Option<ValueHash>)>,
    /// For each operation, the extra fields of its line. This is empty without `--out`, because
    /// only the HTML page shows these notes, and they double the memory use.
    notes: Vec<String>,
    counts: OutcomeCounts,
    writes: WriteAttempts,
}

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
        print_line(&format!("outcomes: {succeeded} succeeded, {failed} failed, {unknown} unknown"))
    }
}

/// Checks the operations, and prints the verdict.
pub(crate) fn check_and_print_verdict<W: Translator>(
    translator: &mut W,
    args: &CheckArgs,
    lines: impl Iterator<Item = Result<HistoryLine>>,
) -> CheckResult {
    let history = translate_lines(translator, lines, args)?;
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
    let mut report = check(&model, &history.operations, &budget);
    // Even a store that never answers is linearizable, so such a history proves nothing.
    if history.counts.succeeded == 0 && report.verdict == Verdict::Ok {
        report.verdict = Verdict::Unknown;
    }
    Ok(print_verdict(&model, args, history, &report))
}

/// Converts lines to operations.
fn translate_lines<W: Translator>(
    translator: &mut W,
    lines: impl Iterator<Item = Result<HistoryLine>>,
    args: &CheckArgs,
) -> Result<TranslatedHistory<W>> {
    let mut history = TranslatedHistory {
        operations: Vec::new(),
        lines: Vec::new(),
        notes: Vec::new(),
        counts: OutcomeCounts::default(),
        writes: WriteAttempts::default(),
    };
    let initial = args.initial.as_ref().unwrap_or(&Json::Null);
    for line in lines {
        let line = line?;
        let parsed =
            translator.operation(&line).with_context(|| format!("line {}", line.number))?;
        let outcome = W::outcome(&line);
        history.counts.add(outcome);
        history.writes.record(&line, outcome);
        if let Some(operation) = parsed {
            history.operations.push(operation);
            history.lines.push((line.number, history.writes.value_found_by(&line, initial)));
            history
                .notes
                .extend(args.out.as_ref().map(|_| format_extra_fields(&line.extra_fields)));
        }
    }
    Ok(history)
}

/// Prints the verdict, writes the page, and returns the exit code.
fn print_verdict<W: Translator>(
    model: &W::Model,
    args: &CheckArgs,
    history: TranslatedHistory<W>,
    report: &Report,
) -> io::Result<u8> {
    let size = format!("{} operations on {} keys", history.operations.len(), report.parts.len());
    let code = match report.verdict {
        Verdict::Ok => {
            print_line(&format!("linearizable: {size}"))?;
            PASSED
        }
        Verdict::Illegal => {
            print_line(&format!("not linearizable: {size}"))?;
            for text in explain_violation(model, &history, report) {
                print_line(&text)?;
            }
            FAILED
        }
        Verdict::Unknown => {
            let reason = match report.stopped_by {
                Some(limit @ Limit::Memory) => {
                    format!(": {limit}; raise it with `--memory`, which is {} MB", args.memory)
                }
                Some(limit @ Limit::Wall) => {
                    format!(": {limit}; raise it with `--seconds`, which is {}", args.seconds)
                }
                Some(limit @ Limit::States) => format!(": {limit}"),
                None if history.counts.succeeded == 0 => ": no operation succeeded".to_owned(),
                None => String::new(),
            };
            print_line(&format!("undecided: {size}{reason}"))?;
            HARNESS_FAULT
        }
    };
    history.counts.print()?;
    if let Some(page) = &args.out {
        let caption = Caption::titled(&args.history.display().to_string());
        let operations: Vec<_> =
            history.operations.into_iter().zip(history.notes).map(with_note).collect();
        let model = ModelWithNotes::<W>(model);
        if let Err(error) = write_html(page, &model, &operations, report, &[], &caption) {
            print_note(&format!("error: {} cannot be written: {error}", page.display()));
            return Ok(USAGE_ERROR);
        }
        print_line(&format!("page: {}", page.display()))?;
    }
    Ok(code)
}

/// Returns the lines that explain why a history is not linearizable. They name the operation whose
/// answer is impossible in every order, and count the operations that returned before it.
fn explain_violation<W: Translator>(
    model: &W::Model,
    history: &TranslatedHistory<W>,
    report: &Report,
) -> Vec<String> {
    let Some((part, bad)) = report.illegal_part().and_then(|part| Some((part, part.first_bad?)))
    else {
        return Vec::new();
    };
    let TranslatedHistory { operations, lines, writes, .. } = history;
    let (Operation { client, input, output, call, ret }, (line, found)) =
        (&operations[bad], lines[bad]);
    let what = W::describe_operation(model, input, output);
    let seen = part.operations.iter().filter(|&&index| operations[index].ret < *ret).count();
    let mut reason = vec![
        format!("  line {line}, client {client}, called at {call}, returned at {ret}: {what}"),
        "  no order of the operations explains this answer".to_owned(),
        format!("  the {seen} operations on this key that returned earlier can all be explained"),
    ];
    let hint = match found.and_then(|value| writes.origin(value, *ret)) {
        Some(Origin::FailedWrite { line }) => Some(format!(
            "the operation in line {line} tried to write this value, but is recorded as failed"
        )),
        Some(Origin::NeverWritten) if W::HAS_INITIAL_VALUE => Some(
            "no operation tried to write this value; if the register starts with it, pass it as \
             `--initial`"
                .to_owned(),
        ),
        _ => W::hint(output).map(str::to_owned),
    };
    reason.extend(hint.map(|hint| format!("  {hint}")));
    reason
}

/// Wraps a model so that each operation carries a note with the extra fields of its line.
struct ModelWithNotes<'a, W: Translator>(&'a W::Model);

/// Attaches a note to the input of an operation, as the [`ModelWithNotes`] model expects.
fn with_note<I, O>((operation, note): (Operation<I, O>, String)) -> Operation<(I, String), O> {
    let Operation { client, input, output, call, ret } = operation;
    Operation { client, input: (input, note), output, call, ret }
}

/// Formats the extra fields of a line as `name=value` pairs, each preceded by a space.
fn format_extra_fields(extra_fields: &[(String, String)]) -> String {
    extra_fields.iter().map(|(name, value)| format!(" {name}={value}")).collect()
}

impl<W: Translator> Model for ModelWithNotes<'_, W> {
    type State = <W::Model as Model>::State;
    type Input = (ModelInput<W>, String);
    type Output = ModelOutput<W>;

    fn init(&self) -> Self::State {
        self.0.init()
    }

    fn step(
        &self,
        state: &Self::State,
        (input, _): &Self::Input,
        output: &Self::Output,
    ) -> Option<Self::State> {
        self.0.step(state, input, output)
    }

    fn describe_operation(&self, (input, note): &Self::Input, output: &Self::Output) -> String {
        W::describe_operation(self.0, input, output) + note
    }

    fn describe_state(&self, state: &Self::State) -> String {
        W::describe_state(self.0, state)
    }
}

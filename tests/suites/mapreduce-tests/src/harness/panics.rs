//! Detects a panic of another process from the lines on its standard error.

/// The start of the note that Rust prints after the first panic message of a process.
const BACKTRACE_NOTE_PREFIX: &str = "note: run with `RUST_BACKTRACE";
const BACKTRACE_HEADING: &str = "stack backtrace:";
/// The text by which the first line of a panic message is recognised.
const PANIC_LINE_MARKER: &str = " panicked at ";
/// A panic's message stops growing at this size. Only the first panic of a process ends with a
/// note, so all further prints would otherwise be added to a later one.
const MESSAGE_BYTES_MAX: usize = 100_000;

/// A panic of another process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Panic {
    pub(crate) file: String,
    pub(crate) line: u32,
    pub(crate) message: String,
}

/// Reads a process's output line by line and detects the first panic.
#[derive(Default)]
pub(crate) struct PanicDetector {
    /// The panic whose message is currently being read.
    coming: Option<Panic>,
}

impl PanicDetector {
    /// Processes one more line. Returns a panic once its message is complete.
    pub(crate) fn process_line(&mut self, line: &str) -> Option<Panic> {
        let line = line.trim_end();
        match &mut self.coming {
            None => self.coming = parse_panic_line(line),
            Some(_) if line.starts_with(BACKTRACE_NOTE_PREFIX) || line == BACKTRACE_HEADING => {
                return self.coming.take();
            }
            Some(panic) if panic.message.is_empty() => panic.message = line.to_owned(),
            Some(panic) if panic.message.len() >= MESSAGE_BYTES_MAX => {}
            Some(panic) => panic.message += &format!("\n{line}"),
        }
        None
    }

    /// Handles the end of the output, and returns the panic that was being read, if any.
    pub(crate) fn finish(self) -> Option<Panic> {
        self.coming
    }
}

/// Returns the first panic in a process's complete output.
pub(crate) fn first_panic_in_log(text: &str) -> Option<Panic> {
    let mut listener = PanicDetector::default();
    text.lines().find_map(|line| listener.process_line(line)).or_else(|| listener.finish())
}

/// Parses a line such as `thread 'main' (1234) panicked at mapreduce/src/worker.rs:94:9:`
fn parse_panic_line(line: &str) -> Option<Panic> {
    let (thread, place) = line.split_once(PANIC_LINE_MARKER)?;
    let mut place = place.trim_end_matches(':').rsplitn(3, ':');
    let (_column, line, file) = (place.next()?, place.next()?.parse().ok()?, place.next()?);
    let is_ours = thread.starts_with("thread ");
    is_ours.then(|| Panic { file: file.to_owned(), line, message: String::new() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_distinguished_from_other_error_messages() {
        assert_eq!(
            first_panic_in_log("error: a worker panicked at noon\nmap: 8 tasks done\n"),
            None
        );
        let panic = |message: &str| {
            Some(Panic { file: "mapreduce/src/a.rs".into(), line: 7, message: message.into() })
        };
        let text = "x\n\nthread 'main' (12) panicked at mapreduce/src/a.rs:7:9:\nnot yet\nat all\n";
        assert_eq!(first_panic_in_log(text), panic("not yet\nat all"));
        let advice =
            "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace\nmore\n";
        assert_eq!(first_panic_in_log(&format!("{text}{advice}")), panic("not yet\nat all"));
        assert_eq!(
            first_panic_in_log(&format!("{text}stack backtrace:\n   0: main\n")),
            panic("not yet\nat all")
        );
    }
}

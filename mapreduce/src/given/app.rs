//! The [`Application`] trait: the map and reduce functions that a job runs.

use std::fs;

use anyhow::{Context, Result, ensure};

use crate::Values;

/// The callback through which a map function emits its pairs: `emit(key, value)`.
pub type Emit<'e> = dyn FnMut(&str, &str) + 'e;

/// Merges `times` occurrences of a value into the earlier values of the same key:
/// `combine(so_far, value, times)`.
pub type Combiner = fn(&mut String, &str, u64);

/// Where a large input file may be cut into several map tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Border {
    /// Nowhere, because the map function needs whole files.
    Whole,
    /// After any ASCII whitespace.
    Space,
    /// After a line break.
    Line,
}

/// A MapReduce application. Both functions must depend only on their arguments, because a task may
/// run twice, even on two workers at once, and either result may be used.
///
/// ```
/// use mapreduce::{Application, Emit, Values};
///
/// struct LineLengths;
///
/// impl Application for LineLengths {
///     fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
///         for line in contents.split(|byte| *byte == b'\n') {
///             emit(&line.len().to_string(), "1");
///         }
///     }
///     fn reduce(&self, _length: &str, ones: &Values) -> String {
///         ones.len().to_string()
///     }
/// }
/// ```
pub trait Application: Send + Sync {
    /// Emits pairs for one input file. `file` is the name that was passed to the coordinator.
    fn map(&self, file: &str, contents: &[u8], emit: &mut Emit<'_>);

    /// Reduces all values of `key` to one result. The values are in no particular order.
    fn reduce(&self, key: &str, values: &Values) -> String;

    /// Returns the function, if any, that may merge values of one key before they are written (§4.3
    /// of the paper). The reduce function then receives both merged and unmerged values, and must
    /// produce the same result either way. A solution of Lab 1 may ignore this method.
    fn combiner(&self) -> Option<Combiner> {
        None
    }

    /// Returns where an input file may be cut, if a job splits large files. Lab 1 does not.
    fn border(&self) -> Border {
        Border::Whole
    }

    /// Returns whether the input must be text. If so, a file with a NUL character, such as a
    /// compressed file or an image, makes the job fail. Other applications receive the bytes of
    /// such a file unchanged.
    fn needs_text(&self) -> bool {
        false
    }

    /// Returns whether the input must be text in which every character is valid. If so, a file in
    /// another encoding, such as Latin-1, makes the job fail too.
    fn needs_valid_utf8(&self) -> bool {
        self.splits_words()
    }

    /// Returns whether `map` splits its input with [`for_each_word`](crate::for_each_word). If so,
    /// the input must be valid text.
    fn splits_words(&self) -> bool {
        false
    }
}

impl dyn Application + '_ {
    /// Reads an input file for [`Application::map`]. If the application needs text, the file is
    /// converted to UTF-8 without a byte order mark.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or if the application needs text and the file is neither
    /// UTF-8 nor UTF-16 with a byte order mark.
    pub fn read_input(&self, file: &str) -> Result<Vec<u8>> {
        let cannot_read = || format!("cannot read {file}");
        let bytes = fs::read(file).with_context(cannot_read)?;
        if !self.needs_text() && !self.needs_valid_utf8() {
            return Ok(bytes);
        }
        let text = plain_text::decode(&bytes).with_context(cannot_read)?;
        ensure!(!text.contains('\0'), "{file} is not text, because it contains a NUL character");
        Ok(text.into_owned().into_bytes())
    }
}

/// An application made of two functions or closures: one for map and one for reduce.
///
/// ```
/// let sizes = mapreduce::Functions {
///     map: |file: &str, contents: &[u8], emit: &mut mapreduce::Emit<'_>| {
///         emit(file, &contents.len().to_string())
///     },
///     reduce: |_file: &str, sizes: &mapreduce::Values| sizes.iter().collect(),
/// };
/// # fn is_application(_: impl mapreduce::Application) {}
/// # is_application(sizes);
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Functions<M, R> {
    /// The map function.
    pub map: M,
    /// The reduce function.
    pub reduce: R,
}

impl<M, R> Application for Functions<M, R>
where
    M: Fn(&str, &[u8], &mut Emit<'_>) + Send + Sync,
    R: Fn(&str, &Values) -> String + Send + Sync,
{
    fn map(&self, file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        (self.map)(file, contents, emit);
    }

    fn reduce(&self, key: &str, values: &Values) -> String {
        (self.reduce)(key, values)
    }
}

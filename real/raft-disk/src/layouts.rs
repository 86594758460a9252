//! The text files in which a service records the layouts of its stored types.

use std::{fs, io, path::Path};

use super::{
    Storage,
    files::{self, RealFolder},
    open::Reason,
};

/// The end of the name of each of these files.
pub(super) const LAYOUT_SUFFIX: &str = "-layout";

impl Storage {
    /// Returns the directory in which layouts are recorded, if the storage has a directory.
    pub fn layout_directory(&self) -> Option<&Path> {
        self.disk()?.directory.as_deref()
    }

    /// Returns the text that [`Storage::record_layout`] has recorded for `subject`, if any.
    ///
    /// # Errors
    /// Returns the error of the disk, with the name of the file.
    pub fn recorded_layout(&self, subject: &str) -> Result<Option<String>, String> {
        let Some(directory) = self.layout_directory() else { return Ok(None) };
        match fs::read_to_string(directory.join(file_name(subject))) {
            Ok(recorded) => Ok(Some(recorded)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                Err(Reason::io(format!("read {}", file_name(subject)), error).to_string())
            }
        }
    }

    /// Durably replaces the text of the file `SUBJECT-layout`, if the storage has a directory.
    ///
    /// # Errors
    /// Returns the error of the disk, with the name of the file.
    pub fn record_layout(&self, subject: &str, layout: &str) -> Result<(), String> {
        let Some(directory) = self.layout_directory() else { return Ok(()) };
        if self.recorded_layout(subject)?.as_deref() == Some(layout) {
            return Ok(());
        }
        let name = file_name(subject);
        files::replace_durably(&mut RealFolder::new(directory), &name, |_| layout.into())
            .map_err(|error| Reason::io(format!("write {name}"), error).to_string())
    }
}

fn file_name(subject: &str) -> String {
    format!("{subject}{LAYOUT_SUFFIX}")
}

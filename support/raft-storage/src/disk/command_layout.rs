//! The file in which a service records the layout of the commands in its log.

use std::{fs, io, path::Path};

use super::{
    files::{self, RealFolder},
    open::Reason,
};

/// The name of the file, which contains text.
const FILE_NAME: &str = "command-layout";

/// Replaces the layout that is recorded in `directory` with the one that `update` returns.
pub(crate) fn update_command_layout(
    directory: &Path,
    update: impl FnOnce(Option<&str>) -> Result<String, String>,
) -> Result<(), String> {
    let recorded = match fs::read_to_string(directory.join(FILE_NAME)) {
        Ok(recorded) => Some(recorded),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(Reason::io(format!("read {FILE_NAME}"), error).to_string()),
    };
    let layout = update(recorded.as_deref())?;
    if recorded.as_ref() == Some(&layout) {
        return Ok(());
    }
    files::replace_durably(&mut RealFolder::new(directory), FILE_NAME, |_| layout.into())
        .map_err(|error| Reason::io(format!("write {FILE_NAME}"), error).to_string())
}

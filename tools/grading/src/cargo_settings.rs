//! Takes the source of crates from the user's Cargo configuration, and nothing else.
//!
//! A linker, a compiler wrapper or a profile in that configuration would make the points depend on
//! the machine, and a submission could print a password from it with `include_str!`. Cargo reads
//! the configuration in its working directory, in the folders above it, and in its home. Builds
//! therefore start in the root folder, and get a home in which they find no configuration.

use std::{
    collections::HashSet,
    env,
    ffi::OsString,
    fs, io,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use toml::Table;

use crate::{
    files::ignore_not_found,
    sandbox::{ISOLATION_NOTE_PREFIX, world_readable_folder},
};

/// The working directory of a build, which has no configuration above it.
pub(crate) const NEUTRAL_WORKING_DIRECTORY: &str = "/";
/// The names of the configuration file. If both exist, Cargo uses the first.
const CONFIGURATION_FILES: [&str; 2] = ["config", "config.toml"];
/// The folders of Cargo's home that hold downloaded crates.
const DOWNLOAD_FOLDERS: [&str; 2] = ["registry", "git"];
/// The empty files that Cargo locks while it uses the downloads. If it cannot open them for writing,
/// it goes on without a lock, and may read an index that another Cargo is rewriting.
const LOCK_FILES: [&str; 2] = [".package-cache", ".package-cache-mutate"];
/// The keys of a source whose values are folders.
const FOLDER_KEYS: [&str; 2] = ["directory", "local-registry"];

/// What a build takes from the user's configuration.
pub(crate) struct CargoSettings {
    /// The value of `CARGO_HOME`.
    pub(crate) home: PathBuf,
    /// The options `--config` that say where crates come from.
    pub(crate) arguments: Vec<String>,
    /// The files and folders that Cargo must read to find the crates.
    pub(crate) readable: Vec<PathBuf>,
    /// The files that Cargo must open for writing to lock them.
    pub(crate) locks: [PathBuf; 2],
}

impl CargoSettings {
    /// Reads the settings that Cargo would use in `workspace`. If the user's home has a
    /// configuration that no private root hides, a home with only the downloads and the locks is
    /// prepared in the folder `spare_home`.
    pub(crate) fn read(
        workspace: &Path,
        spare_home: &Path,
        has_private_root: bool,
    ) -> io::Result<Self> {
        Self::read_with_home(&user_cargo_home(), workspace, spare_home, has_private_root)
    }

    fn read_with_home(
        home: &Path,
        workspace: &Path,
        spare_home: &Path,
        has_private_root: bool,
    ) -> io::Result<Self> {
        // Allow only these parts of the home, because it also holds passwords and tokens.
        let readable = DOWNLOAD_FOLDERS.map(|name| home.join(name)).to_vec();
        let locks = LOCK_FILES.map(|name| home.join(name));
        let mut settings = Self { home: home.to_owned(), arguments: Vec::new(), readable, locks };
        let own = read_configurations(home);
        own.iter().for_each(|(file, table)| settings.add_sources(file, table));
        // A later option overrides an earlier one, so the workspace's own folder comes last.
        let workspace = workspace.canonicalize()?;
        for folder in workspace.ancestors().collect::<Vec<_>>().into_iter().rev() {
            for (file, table) in read_configurations(&folder.join(".cargo")) {
                settings.add_sources(&file, &table);
            }
        }
        // Prefer the user's home, because Cargo compiles a crate again if its path has changed.
        let is_hidden = has_private_root && world_readable_folder(home).is_none();
        if is_hidden || !CONFIGURATION_FILES.iter().any(|name| home.join(name).exists()) {
            return Ok(settings);
        }
        fs::create_dir_all(spare_home)?;
        for name in DOWNLOAD_FOLDERS.into_iter().chain(LOCK_FILES) {
            let link = spare_home.join(name);
            // An unconfined Cargo may have created a folder or a file in place of a missing link.
            let remove = if link.is_dir() { fs::remove_dir_all } else { fs::remove_file };
            ignore_not_found(remove(&link))?;
            if home.join(name).exists() {
                symlink(home.join(name), &link)?;
            }
        }
        spare_home.clone_into(&mut settings.home);
        settings.readable.push(spare_home.to_owned());
        Ok(settings)
    }

    /// Adds the sources and registries of the configuration in `file`.
    fn add_sources(&mut self, file: &Path, configuration: &Table) {
        for table in ["source", "registries"] {
            let entries = configuration.get(table).and_then(toml::Value::as_table);
            for (name, entry) in entries.into_iter().flatten() {
                for (key, value) in entry.as_table().into_iter().flatten() {
                    let is_needed = table == "source" || ["index", "protocol"].contains(&&**key);
                    let Some(mut text) = value.as_str().filter(|_| is_needed).map(str::to_owned)
                    else {
                        continue;
                    };
                    if FOLDER_KEYS.contains(&&**key) {
                        let path = file.ancestors().take(3).last().unwrap_or(file).join(text);
                        text = path.to_string_lossy().into_owned();
                        self.readable.push(path);
                    }
                    let (name, text) = (toml_edit::Key::new(name), toml_edit::Value::from(text));
                    self.arguments.push(format!("--config={table}.{name}.{key}={text}"));
                }
            }
        }
    }
}

/// Returns a note for staff if Cargo's home has secrets in a folder that no sandbox hides.
pub(crate) fn exposed_configuration_note(home: &Path) -> Option<String> {
    let names = CONFIGURATION_FILES.into_iter().chain(["credentials", "credentials.toml"]);
    names.map(|name| home.join(name)).filter(|file| file.is_file()).find_map(|file| {
        Some(format!(
            "{ISOLATION_NOTE_PREFIX}a submission can read {}, because every build can read {}. \
             Keep passwords out of that file, or move CARGO_HOME",
            file.display(),
            world_readable_folder(&file)?
        ))
    })
}

/// Returns the environment variables that say where a registry is.
pub(crate) fn registry_env_vars() -> impl Iterator<Item = (OsString, OsString)> {
    env::vars_os().filter(|(name, _)| {
        let setting = name.to_str().and_then(|name| name.strip_prefix("CARGO_REGISTRIES_"));
        setting.is_some_and(|name| name.ends_with("_INDEX") || name.ends_with("_PROTOCOL"))
    })
}

/// Returns the home folder that Cargo uses outside grading.
pub(crate) fn user_cargo_home() -> PathBuf {
    let named = env::var_os("CARGO_HOME").filter(|home| !home.is_empty());
    let named = named.and_then(|home| std::path::absolute(home).ok());
    // Like Cargo, look up the user's home folder even if HOME is unset, as in some nightly jobs.
    named.unwrap_or_else(|| env::home_dir().unwrap_or_default().join(".cargo"))
}

/// Returns the configuration in `folder` and the files that it includes. A later file overrides an
/// earlier one.
fn read_configurations(folder: &Path) -> Vec<(PathBuf, Table)> {
    let own = CONFIGURATION_FILES.iter().map(|name| folder.join(name)).find(|file| file.is_file());
    let (mut waiting, mut found, mut seen) = (Vec::from_iter(own), Vec::new(), HashSet::new());
    while let Some(file) = waiting.pop() {
        // Cargo itself reports invalid files, missing files and cycles.
        let is_new = file.canonicalize().is_ok_and(|real| seen.insert(real));
        let Some(table) = read_table(&file).filter(|_| is_new) else { continue };
        let entries = table.get("include").and_then(toml::Value::as_array).into_iter().flatten();
        let paths = entries.filter_map(|entry| entry.get("path").unwrap_or(entry).as_str());
        waiting.extend(paths.map(|path| file.parent().unwrap_or(folder).join(path)));
        found.push((file, table));
    }
    found.reverse();
    found
}

fn read_table(file: &Path) -> Option<Table> {
    plain_text::decode(&fs::read(file).ok()?).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_files_are_read_with_the_precedence_that_cargo_gives_them() {
        let root = tempfile::tempdir().expect("a folder");
        let root = root.path().canonicalize().expect("it exists");
        let [home, spare] = ["home", "spare"].map(|name| root.join(name));
        fs::create_dir_all(home.join("more")).expect("made");
        let includes =
            "include = ['a.toml', { path = 'more/b.toml' }, { path = 'no.toml', optional = true }]";
        for (file, text) in [
            ("config.toml", &*format!("{includes}\nsource.own.registry = 'own'")),
            ("a.toml", "source.a.registry = 'a'"),
            ("more/b.toml", "include = ['c.toml']\nsource.b.registry = 'b'"),
            ("more/c.toml", "include = ['../config.toml']\nsource.c.directory = 'vendor'"),
        ] {
            fs::write(home.join(file), text).expect("written");
        }
        let mut found =
            CargoSettings::read_with_home(&home, &root, &spare, false).expect("readable");
        let expected = [
            "--config=source.a.registry=\"a\"".to_owned(),
            format!("--config=source.c.directory=\"{}/vendor\"", home.display()),
            "--config=source.b.registry=\"b\"".to_owned(),
            "--config=source.own.registry=\"own\"".to_owned(),
        ];
        // The folders above the temporary one may have configurations too.
        found.arguments.truncate(expected.len());
        assert_eq!(found.arguments, expected);
        assert_eq!(found.home, spare, "the sandbox could not read the included files");
    }

    #[test]
    fn only_the_source_of_crates_is_taken_from_the_configuration() {
        let root = tempfile::tempdir().expect("a folder");
        let root = root.path().canonicalize().expect("it exists");
        let [home, workspace, spare] = ["home", "labs", "spare"].map(|name| root.join(name));
        fs::create_dir_all(home.join("registry")).expect("made");
        fs::create_dir_all(workspace.join(".cargo")).expect("made");
        let vendored = "build.rustc-wrapper = 'x'\r\n[source.'my copy']\r\ndirectory = 'vendor'";
        fs::write(workspace.join(".cargo/config"), vendored).expect("written");
        let mirror = "source.crates-io.replace-with = 'near'\nregistries.near.token = 'secret'\n";
        fs::write(home.join(".package-cache"), "").expect("written");
        for (setting, has_private_root, expected_home) in [
            ("http.proxy = 'http://teacher:secret@proxy.invalid'", true, &home),
            ("http.proxy = 'http://teacher:secret@proxy.invalid'", false, &spare),
            ("build.rustc-wrapper = 'sccache'", true, &home),
            ("build.rustc-wrapper = 'sccache'", false, &spare),
        ] {
            let file = home.join("config.toml");
            fs::write(&file, format!("{mirror}{setting}")).expect("written");
            let found = CargoSettings::read_with_home(&home, &workspace, &spare, has_private_root)
                .expect(setting);
            assert_eq!(&found.home, expected_home, "{setting}");
            assert!(!found.readable.iter().any(|path| file.starts_with(path)), "{setting}");
            for name in ["registry", ".package-cache"] {
                assert_eq!(found.home.join(name).canonicalize().ok(), Some(home.join(name)));
            }
            let vendor = workspace.join("vendor");
            let expected = [
                "--config=source.crates-io.replace-with=\"near\"".to_owned(),
                format!("--config=source.\"my copy\".directory=\"{}\"", vendor.display()),
            ];
            assert!(expected.iter().all(|one| found.arguments.contains(one)), "{setting}");
            assert!(
                !found.arguments.concat().contains("secret") && found.readable.contains(&vendor)
            );
        }
    }
}

//! The table of supported commands, and `COMMAND`, which describes them to clients.

use bytes::Bytes;

use crate::{ErrorReply, Frame, text};

/// The description of one command.
pub(crate) struct CommandSpec {
    pub(crate) name: &'static str,
    /// The number of arguments, including the name. A negative number means "at least".
    arity: i64,
    keys: KeyArguments,
    access: KeyAccess,
    /// A topic in the help of `redis-cli`.
    group: &'static str,
    summary: &'static str,
}

/// Which arguments of a command are keys.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyArguments {
    None,
    /// The first argument.
    One,
    /// All arguments.
    All,
    /// Every second argument, starting with the first.
    Pairs,
}

/// Whether a command reads keys, writes keys, or does neither.
#[derive(Clone, Copy)]
enum KeyAccess {
    Read,
    Write,
    /// The command does not access keys.
    Other,
}

use KeyAccess::{Other, Read, Write};
use KeyArguments::{All, None as No, One, Pairs};

/// Creates one row of the table of commands.
const fn spec(
    (name, arity): (&'static str, i64),
    (keys, access): (KeyArguments, KeyAccess),
    group: &'static str,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec { name, arity, keys, access, group, summary }
}

/// The supported commands. `docs/src/real-cluster.md` has the same list.
pub(crate) const COMMANDS: &[CommandSpec] = &[
    spec(("append", 3), (One, Write), "string", "Appends to a value, creating it if needed"),
    spec(("client", -2), (No, Other), "connection", "SETINFO, SETNAME, GETNAME, ID"),
    spec(("cluster", -2), (No, Other), "cluster", "INFO, NODES, SLOTS, SHARDS, KEYSLOT, MYID"),
    spec(("command", -1), (No, Other), "server", "Lists commands; COUNT, INFO, DOCS, GETKEYS"),
    spec(("config", -2), (No, Other), "server", "GET only: returns a few settings"),
    spec(("dbsize", 1), (No, Read), "server", "Returns the number of keys"),
    spec(("decr", 2), (One, Write), "string", "Subtracts one from a number"),
    spec(("decrby", 3), (One, Write), "string", "Subtracts from a number"),
    spec(("del", -2), (All, Write), "generic", "Deletes keys"),
    spec(("discard", 1), (No, Other), "transactions", "Discards the open transaction"),
    spec(("echo", 2), (No, Other), "connection", "Returns its argument"),
    spec(("exec", 1), (No, Other), "transactions", "Executes the open transaction atomically"),
    spec(("exists", -2), (All, Read), "generic", "Counts the given keys that exist"),
    spec(("get", 2), (One, Read), "string", "Returns the value of a key"),
    spec(("getdel", 2), (One, Write), "string", "Deletes a key and returns its value"),
    spec(("getrange", 4), (One, Read), "string", "Returns a substring of a value"),
    spec(("getset", 3), (One, Write), "string", "Replaces a value and returns the old one"),
    spec(("hello", -1), (No, Other), "connection", "Chooses version 2 or 3 of the protocol"),
    spec(("incr", 2), (One, Write), "string", "Adds one to a number"),
    spec(("incrby", 3), (One, Write), "string", "Adds to a number"),
    spec(("info", -1), (No, Other), "server", "Returns the status of the server"),
    spec(("keys", 2), (No, Read), "generic", "Returns all keys that match a pattern"),
    spec(("mget", -2), (All, Read), "string", "Returns the values of several keys"),
    spec(("mset", -3), (Pairs, Write), "string", "Replaces several values"),
    spec(("multi", 1), (No, Other), "transactions", "Begins a transaction"),
    spec(("persist", 2), (One, Read), "generic", "Does nothing, because keys never expire"),
    spec(("ping", -1), (No, Other), "connection", "Checks that the server responds"),
    spec(
        ("pttl", 2),
        (One, Read),
        "generic",
        "Returns -1 because keys never expire, or -2 for a missing key",
    ),
    spec(("quit", -1), (No, Other), "connection", "Ends the connection"),
    spec(("readonly", 1), (No, Other), "cluster", "Allows reads from a follower"),
    spec(("readwrite", 1), (No, Other), "cluster", "Undoes READONLY"),
    spec(("scan", -2), (No, Read), "generic", "Iterates over all keys"),
    spec(("select", 2), (No, Other), "connection", "Selects database 0, the only one"),
    spec(("set", -3), (One, Write), "string", "Sets a value; has the options NX, XX and GET"),
    spec(("setnx", 3), (One, Write), "string", "Sets a value if the key is missing"),
    spec(("strlen", 2), (One, Read), "string", "Returns the length of a value"),
    spec(
        ("ttl", 2),
        (One, Read),
        "generic",
        "Returns -1 because keys never expire, or -2 for a missing key",
    ),
    spec(
        ("type", 2),
        (One, Read),
        "generic",
        "Returns the type 'string', or 'none' for a missing key",
    ),
    spec(("unlink", -2), (All, Write), "generic", "An alias of DEL"),
    spec(("unwatch", 1), (No, Other), "transactions", "Does nothing; WATCH is not supported"),
];

/// Looks up a command by its lower-case name.
pub(crate) fn find(name: &str) -> Option<&'static CommandSpec> {
    COMMANDS.iter().find(|spec| spec.name == name)
}

impl CommandSpec {
    /// Returns whether the command accepts this many arguments, including its name.
    pub(crate) fn accepts_argument_count(&self, args: usize) -> bool {
        let args = args as i64;
        args == self.arity || (self.arity < 0 && args >= -self.arity)
    }

    /// Returns the positions of the first and last key among the arguments, and the step between
    /// keys. A negative position counts from the end.
    fn key_positions(&self) -> [i64; 3] {
        match self.keys {
            KeyArguments::None => [0, 0, 0],
            KeyArguments::One => [1, 1, 1],
            KeyArguments::All => [1, -1, 1],
            KeyArguments::Pairs => [1, -1, 2],
        }
    }

    /// Returns this command's entry in the reply to `COMMAND`.
    fn description(&self) -> Frame {
        let flags = match self.access {
            KeyAccess::Read => &["readonly"][..],
            KeyAccess::Write => &["write", "denyoom"],
            KeyAccess::Other => &["loading", "stale"],
        };
        let flags = flags.iter().map(|flag| Frame::bulk(*flag)).collect();
        let key_positions = self.key_positions().map(Frame::Integer);
        let name = [Frame::bulk(self.name), Frame::Integer(self.arity), Frame::Array(flags)];
        // The ACL categories, tips, key specifications and subcommands are all empty.
        let rest = [const { Frame::Array(Vec::new()) }; 4];
        Frame::Array(name.into_iter().chain(key_positions).chain(rest).collect())
    }

    /// Returns this command's name and its entry in the reply to `COMMAND DOCS`.
    fn documentation(&self) -> (Frame, Frame) {
        let fields = [("summary", self.summary), ("since", "1.0.0"), ("group", self.group)];
        (Frame::bulk(self.name), Frame::map(fields.map(|(name, value)| (name, Frame::bulk(value)))))
    }
}

/// Answers `COMMAND`, given the arguments after that name.
///
/// # Errors
/// Returns the error reply if the subcommand or its arguments are invalid.
pub(crate) fn answer_command_query(args: &[Bytes]) -> Result<Frame, ErrorReply> {
    let Some((subcommand, args)) = args.split_first() else {
        return Ok(Frame::Array(COMMANDS.iter().map(CommandSpec::description).collect()));
    };
    let name = |arg: &Bytes| text::from_bytes(arg).to_ascii_lowercase();
    let named: Vec<Option<&CommandSpec>> = args.iter().map(|arg| find(&name(arg))).collect();
    let all = || COMMANDS.iter().map(Some).collect();
    Ok(match name(subcommand).as_str() {
        "count" if args.is_empty() => Frame::Integer(COMMANDS.len() as i64),
        "info" => {
            let named: Vec<_> = if args.is_empty() { all() } else { named };
            Frame::Array(
                named
                    .into_iter()
                    .map(|spec| spec.map_or(Frame::Null, CommandSpec::description))
                    .collect(),
            )
        }
        "docs" => {
            let named: Vec<_> = if args.is_empty() { all() } else { named };
            Frame::Map(named.into_iter().flatten().map(CommandSpec::documentation).collect())
        }
        "getkeys" => return getkeys_reply(named.first().copied().flatten(), args),
        subcommand => {
            return Err(ErrorReply(format!(
                "ERR COMMAND supports only COUNT, INFO, DOCS and GETKEYS, not {subcommand}"
            )));
        }
    })
}

/// Answers `COMMAND GETKEYS`, which lists the keys among the arguments of a command.
fn getkeys_reply(spec: Option<&CommandSpec>, args: &[Bytes]) -> Result<Frame, ErrorReply> {
    let spec = spec.ok_or("ERR Invalid command specified")?;
    if !spec.accepts_argument_count(args.len()) {
        return Err("ERR Invalid number of arguments specified for command".into());
    }
    let [first, last, step] = spec.key_positions().map(|position| position as usize);
    if first == 0 {
        return Err("ERR The command has no key arguments".into());
    }
    let keys = args[first..].iter().step_by(step).take(if last == 1 { 1 } else { usize::MAX });
    Ok(Frame::Array(keys.map(|key| Frame::Bulk(text::from_bytes(key))).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers a `COMMAND` query whose arguments are the words of `line`.
    fn answer_query_line(line: &str) -> Result<Frame, ErrorReply> {
        answer_command_query(
            &line
                .split_whitespace()
                .map(|arg| Bytes::copy_from_slice(arg.as_bytes()))
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn getkeys_finds_the_keys_among_the_arguments() {
        let keys =
            |keys: &[&str]| Ok(Frame::Array(keys.iter().map(|key| Frame::bulk(*key)).collect()));
        assert_eq!(answer_query_line("getkeys SET k v NX"), keys(&["k"]));
        assert_eq!(answer_query_line("getkeys mset a 1 b 2"), keys(&["a", "b"]));
        assert_eq!(answer_query_line("getkeys del a b c"), keys(&["a", "b", "c"]));
        assert!(
            answer_query_line("getkeys ping")
                .is_err_and(|args| args.0.contains("no key arguments"))
        );
        assert!(answer_query_line("getkeys").is_err());
    }

    /// A write that counted as a read would bypass the log, and never reach the other servers.
    #[test]
    fn the_command_table_and_the_parsed_steps_agree_on_which_commands_are_reads() {
        for spec in COMMANDS.iter().filter(|spec| spec.keys != KeyArguments::None) {
            let mut args = vec![Bytes::from_static(b"1"); spec.arity.unsigned_abs() as usize];
            args[0] = spec.name.into();
            let Ok(crate::Command::Data(step, _)) = crate::parse(&args) else {
                panic!("{} is not a data command", spec.name)
            };
            assert_eq!(step.is_read(), matches!(spec.access, KeyAccess::Read), "{}", spec.name);
        }
    }
}

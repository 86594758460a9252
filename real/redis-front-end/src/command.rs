//! Parses the arguments of a Redis command into a [`Command`]. Unsupported commands are rejected
//! with an explanation.

use bytes::Bytes;

use crate::{Condition, ErrorReply, Frame, Step, cluster, command_table, glob, global, text};

/// Tells the user where the supported commands are listed.
const SEE_DOCS_HINT: &str = "see the table of commands in docs/src/real-cluster.md";

/// Expiry would require all servers to agree on the time, but log entries have no timestamps.
const NO_EXPIRY_HINT: &str = "keys do not expire on this server, so delete them explicitly";

/// A parsed command.
#[derive(Debug, PartialEq, Eq)]
pub enum Command {
    /// A step for the state machine, and how to convert its result to the reply.
    Data(Step, ReplyFormat),
    /// A command whose reply is already known.
    Immediate(Frame),
    /// A command that concerns only the connection, with its name and arguments.
    Connection(&'static str, Vec<String>),
    /// A command about the servers, or about all keys.
    Global(GlobalCommand),
}

/// A command that cannot be routed by a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GlobalCommand {
    /// `INFO`, with the requested sections.
    Info(Vec<String>),
    /// `CLUSTER`, with a subcommand that needs the status of the servers.
    Cluster(String),
    /// `DBSIZE`
    Size,
    /// `KEYS`, with its pattern.
    Keys(Bytes),
    /// `SCAN`, with its cursor and pattern.
    Scan(u64, Bytes),
}

/// How the state machine's result is converted to the client's reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyFormat {
    /// Return the result as it is.
    Unchanged,
    /// Return 1 if the step took effect, and 0 otherwise.
    Boolean,
    /// Return the key's time to live: -1 (forever) if it exists, and -2 otherwise.
    TimeToLive,
    /// Return the type of the key's value.
    TypeName,
    /// Always return 0, as `PERSIST` does for a key without an expiry.
    Zero,
}

impl ReplyFormat {
    /// Converts a step's result to the reply.
    pub fn apply(self, answer: Frame) -> Frame {
        let found = !matches!(answer, Frame::Null | Frame::Integer(0));
        match self {
            ReplyFormat::Unchanged => answer,
            ReplyFormat::Boolean => Frame::Integer(found.into()),
            ReplyFormat::TimeToLive => Frame::Integer(if found { -1 } else { -2 }),
            ReplyFormat::TypeName => Frame::Simple(if found { "string" } else { "none" }),
            ReplyFormat::Zero => Frame::Integer(0),
        }
    }
}

/// Parses a command. `args` begins with the command's name.
///
/// # Errors
/// Returns the error reply if the command is unsupported or its arguments are invalid.
pub fn parse(args: &[Bytes]) -> Result<Command, ErrorReply> {
    let Some((name, arguments)) = args.split_first() else {
        return Err("ERR empty command".into());
    };
    let name = text::from_bytes(name).to_ascii_lowercase();
    let spec = command_table::find(&name).ok_or_else(|| unknown_command_error(&name))?;
    if !spec.accepts_argument_count(args.len()) {
        return Err(wrong_argument_count_error(&name));
    }
    let text = |arg: &Bytes| text::from_bytes(arg);
    match (spec.name, arguments) {
        (
            "client" | "discard" | "exec" | "hello" | "multi" | "quit" | "readonly" | "readwrite",
            _,
        ) => Ok(Command::Connection(spec.name, arguments.iter().map(text).collect())),
        ("command", _) => command_table::answer_command_query(arguments).map(Command::Immediate),
        ("config", [get, patterns @ ..]) if get.eq_ignore_ascii_case(b"get") => {
            Ok(Command::Immediate(config_get_reply(patterns)))
        }
        ("config", _) => {
            Err("ERR CONFIG supports only GET; settings are fixed when the server starts".into())
        }
        ("echo", [arg]) | ("ping", [arg]) => Ok(Command::Immediate(Frame::Bulk(text(arg)))),
        ("ping", []) => Ok(Command::Immediate(Frame::Simple("PONG"))),
        ("select", [integer]) if integer == "0" => Ok(Command::Immediate(Frame::OK)),
        ("select", _) => Err("ERR DB index is out of range: there is only database 0".into()),
        ("unwatch", _) => Ok(Command::Immediate(Frame::OK)),
        ("info", sections) => Ok(Command::Global(GlobalCommand::Info(
            sections.iter().map(|arg| text(arg).to_ascii_lowercase()).collect(),
        ))),
        ("dbsize", _) => Ok(Command::Global(GlobalCommand::Size)),
        ("keys", [pattern]) => Ok(Command::Global(GlobalCommand::Keys(pattern.clone()))),
        ("scan", [cursor, options @ ..]) => parse_scan(cursor, options),
        ("cluster", [subcommand, key]) if subcommand.eq_ignore_ascii_case(b"keyslot") => {
            Ok(Command::Immediate(Frame::Integer(cluster::slot(&text(key)).into())))
        }
        ("cluster", [subcommand, ..]) => {
            Ok(Command::Global(GlobalCommand::Cluster(text(subcommand).to_ascii_lowercase())))
        }
        (name, _) => {
            parse_data_command(name, arguments).map(|(step, format)| Command::Data(step, format))
        }
    }
}

fn wrong_argument_count_error(name: &str) -> ErrorReply {
    ErrorReply(format!("ERR wrong number of arguments for '{name}' command"))
}

fn unknown_command_error(name: &str) -> ErrorReply {
    let reason = match name {
        "watch" => "use SET with NX, XX or GET, or INCR",
        "expire" | "pexpire" | "expireat" | "pexpireat" | "setex" | "psetex" | "getex" => {
            NO_EXPIRY_HINT
        }
        _ => "it is not supported",
    };
    ErrorReply(format!("ERR unknown command '{}': {reason}; {SEE_DOCS_HINT}", name.escape_debug()))
}

/// Parses a command that reads or writes the keys in its arguments.
fn parse_data_command(name: &str, arguments: &[Bytes]) -> Result<(Step, ReplyFormat), ErrorReply> {
    let text = |arg: &Bytes| text::from_bytes(arg);
    let all = || arguments.iter().map(text).collect();
    let step = match (name, arguments) {
        ("get", [key]) => Step::Get(text(key)),
        ("mget", _) => Step::GetAll(all()),
        ("set", [key, value, options @ ..]) => return parse_set(text(key), text(value), options),
        ("getset", [key, value]) => {
            step_for_set_command(vec![(text(key), text(value))], Condition::Always, true)
        }
        ("setnx", [key, value]) => {
            return Ok((
                step_for_set_command(vec![(text(key), text(value))], Condition::New, false),
                ReplyFormat::Boolean,
            ));
        }
        ("mset", _) => {
            let (pairs, []) = arguments.as_chunks() else {
                return Err(wrong_argument_count_error(name));
            };
            step_for_set_command(
                pairs.iter().map(|[key, value]| (text(key), text(value))).collect(),
                Condition::Always,
                false,
            )
        }
        ("append", [key, value]) => Step::Append(text(key), text(value)),
        ("incr", [key]) => Step::Add(text(key), 1),
        ("decr", [key]) => Step::Add(text(key), -1),
        ("incrby", [key, by]) => Step::Add(text(key), parse_integer(by)?),
        ("decrby", [key, by]) => Step::Add(
            text(key),
            parse_integer(by)?.checked_neg().ok_or("ERR decrement would overflow")?,
        ),
        ("del" | "unlink", _) => Step::Delete(all()),
        ("getdel", [key]) => Step::Take(text(key)),
        ("getrange", [key, first, last]) => {
            Step::Part(text(key), parse_integer(first)?, parse_integer(last)?)
        }
        ("strlen", [key]) => Step::Length(text(key)),
        ("exists", _) => Step::Count(all()),
        ("persist", _) => return Ok((Step::Count(all()), ReplyFormat::Zero)),
        ("ttl" | "pttl", _) => return Ok((Step::Count(all()), ReplyFormat::TimeToLive)),
        ("type", _) => return Ok((Step::Count(all()), ReplyFormat::TypeName)),
        _ => return Err(wrong_argument_count_error(name)),
    };
    Ok((step, ReplyFormat::Unchanged))
}

/// Returns the step that sets each key in `pairs` to its value.
fn step_for_set_command(pairs: Vec<(String, String)>, only: Condition, give_old: bool) -> Step {
    Step::Set { pairs, only, give_old }
}

fn parse_set(
    key: String,
    value: String,
    options: &[Bytes],
) -> Result<(Step, ReplyFormat), ErrorReply> {
    let (mut only, mut give_old) = (Condition::Always, false);
    for option in options {
        match (option.to_ascii_uppercase().as_slice(), only) {
            (b"NX", Condition::Always | Condition::New) => only = Condition::New,
            (b"XX", Condition::Always | Condition::Present) => only = Condition::Present,
            (b"GET", _) => give_old = true,
            (b"KEEPTTL", _) => {}
            (b"EX" | b"PX" | b"EXAT" | b"PXAT", _) => {
                return Err(ErrorReply(format!("ERR {NO_EXPIRY_HINT}; {SEE_DOCS_HINT}")));
            }
            _ => return Err("ERR syntax error: SET accepts only the option GET and at most one of the options NX and XX".into()),
        }
    }
    Ok((step_for_set_command(vec![(key, value)], only, give_old), ReplyFormat::Unchanged))
}

fn parse_integer(arg: &Bytes) -> Result<i64, ErrorReply> {
    text::number(arg).ok_or_else(|| "ERR value is not an integer or out of range".into())
}

/// Parses `SCAN`. `COUNT` is only a hint in Redis, so it is validated and then ignored.
fn parse_scan(cursor: &Bytes, options: &[Bytes]) -> Result<Command, ErrorReply> {
    let cursor =
        str::from_utf8(cursor).ok().and_then(|arg| arg.parse().ok()).ok_or("ERR invalid cursor")?;
    let (options, []) = options.as_chunks() else { return Err("ERR syntax error".into()) };
    let (mut pattern, mut matches_type) = (Bytes::from_static(b"*"), true);
    for [name, value] in options {
        match name.to_ascii_uppercase().as_slice() {
            b"MATCH" => pattern = value.clone(),
            b"COUNT" if parse_integer(value)? > 0 => {}
            // All values are strings.
            b"TYPE" => matches_type = value.eq_ignore_ascii_case(b"string"),
            _ => return Err("ERR syntax error: SCAN takes MATCH, COUNT and TYPE".into()),
        }
    }
    Ok(if matches_type {
        Command::Global(GlobalCommand::Scan(cursor, pattern))
    } else {
        Command::Immediate(global::scan_reply(0, Vec::new()))
    })
}

/// Answers `CONFIG GET` for the settings that clients query when they connect.
fn config_get_reply(patterns: &[Bytes]) -> Frame {
    let settings = [("appendonly", "yes"), ("databases", "1"), ("maxmemory", "0"), ("save", "")];
    let requested = settings.into_iter().filter(|(name, _)| {
        patterns.iter().any(|pattern| glob::matches(&pattern.to_ascii_lowercase(), name.as_bytes()))
    });
    Frame::Map(requested.map(|(name, value)| (Frame::bulk(name), Frame::bulk(value))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Command, ErrorReply> {
        parse(
            &line.split(' ').map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect::<Vec<_>>(),
        )
    }

    #[test]
    fn supported_commands_are_parsed() {
        let step = |step| Ok(Command::Data(step, ReplyFormat::Unchanged));
        assert_eq!(parse_line("get k"), step(Step::Get("k".into())));
        assert_eq!(parse_line("INCR k"), step(Step::Add("k".into(), 1)));
        assert_eq!(parse_line("DECR k"), step(Step::Add("k".into(), -1)));
        assert_eq!(parse_line("DECRBY k 5"), step(Step::Add("k".into(), -5)));
        let set = |only, give_old| {
            step(step_for_set_command(vec![("k".into(), "v".into())], only, give_old))
        };
        assert_eq!(parse_line("SET k v"), set(Condition::Always, false));
        assert_eq!(parse_line("SET k v get nx keepttl"), set(Condition::New, true));
        for (line, answer) in
            [("PING", Frame::Simple("PONG")), ("PING a", Frame::bulk("a")), ("SELECT 0", Frame::OK)]
        {
            assert_eq!(parse_line(line), Ok(Command::Immediate(answer)));
        }
        assert_eq!(parse_line("cluster KEYSLOT {a}b"), parse_line("CLUSTER keyslot a"));
        assert_eq!(
            parse_line("scan 7 COUNT 3 match a* TYPE string"),
            Ok(Command::Global(GlobalCommand::Scan(7, "a*".into())))
        );
    }

    #[test]
    fn unsupported_commands_are_rejected_with_a_reason() {
        for (line, expected) in [
            ("SET k v EX 10", "keys do not expire"),
            ("SET k v NX XX", "syntax error"),
            ("EXPIRE k 10", "keys do not expire"),
            ("SET k", "wrong number of arguments for 'set'"),
            ("MSET a 1 b", "wrong number of arguments for 'mset'"),
            ("DECRBY k -9223372036854775808", "overflow"),
            ("INCRBY k 1.5", "not an integer"),
            ("LPUSH k v", "unknown command 'lpush'"),
            ("LPUSH k v", "docs/src/real-cluster.md"),
            ("WATCH k", "SET with NX"),
            ("SELECT 1", "only database 0"),
            ("SCAN x", "invalid cursor"),
            ("SCAN 0 COUNT x", "not an integer"),
            ("SCAN 0 COUNT 0", "syntax error"),
            ("INCRBY k +5", "not an integer"),
            ("CONFIG SET a b", "only GET"),
        ] {
            let error_reply = parse_line(line).expect_err(line);
            assert!(error_reply.0.contains(expected), "{line}: {error_reply}");
        }
    }

    #[test]
    fn replies_are_formatted_as_in_redis() {
        for (format, none, some) in [
            (ReplyFormat::TimeToLive, Frame::Integer(-2), Frame::Integer(-1)),
            (ReplyFormat::TypeName, Frame::Simple("none"), Frame::Simple("string")),
            (ReplyFormat::Zero, Frame::Integer(0), Frame::Integer(0)),
        ] {
            assert_eq!(
                (format.apply(Frame::Integer(0)), format.apply(Frame::Integer(1))),
                (none, some)
            );
        }
        assert_eq!(ReplyFormat::Boolean.apply(Frame::OK), Frame::Integer(1));
        assert_eq!(ReplyFormat::Boolean.apply(Frame::Null), Frame::Integer(0));
    }
}

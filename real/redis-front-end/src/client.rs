//! The state of one client's connection, including its open transaction.

use std::sync::atomic::{AtomicI64, Ordering};

use crate::{
    Command, ErrorReply, Frame, GlobalCommand, ReplyFormat, Step,
    encode::ProtocolVersion,
    limits::{ARGUMENTS_MAX, COMMAND_BYTES_MAX, TRANSACTION_TOO_LARGE},
    redirects::Redirects,
    text,
};

/// The Redis version that this server reports to clients.
pub(crate) const REDIS_VERSION: &str = "7.0.0";

/// The state of one connection.
pub(crate) struct Client {
    id: i64,
    name: String,
    pub(crate) version: ProtocolVersion,
    /// Whether the client has sent `QUIT`.
    pub(crate) has_quit: bool,
    /// Whether the client has sent `READONLY`, so that its reads are not redirected.
    pub(crate) reads_anywhere: bool,
    pub(crate) redirects: Redirects,
    transaction: Option<Transaction>,
}

/// The commands that have been queued since `MULTI`.
#[derive(Default)]
struct Transaction {
    commands: Vec<QueuedCommand>,
    /// Whether a command was rejected, in which case `EXEC` rejects the whole transaction.
    is_aborted: bool,
    /// The total size of the queued commands, and their total number of arguments.
    bytes: usize,
    arguments: usize,
}

/// One command of a transaction.
pub(crate) enum QueuedCommand {
    Data(Step, ReplyFormat),
    Immediate(Frame),
}

/// What the dispatcher has to do for a command.
pub(crate) enum CommandAction {
    /// Send this reply.
    Reply(Frame),
    /// Execute one step.
    Data(Step, ReplyFormat),
    /// Execute the commands of a transaction atomically.
    Transaction(Vec<QueuedCommand>),
    Global(GlobalCommand),
}

impl Client {
    pub(crate) fn new() -> Client {
        static LAST: AtomicI64 = AtomicI64::new(0);
        let id = LAST.fetch_add(1, Ordering::Relaxed) + 1;
        Client {
            id,
            name: String::new(),
            version: ProtocolVersion::Two,
            has_quit: false,
            reads_anywhere: false,
            redirects: Redirects::default(),
            transaction: None,
        }
    }

    /// Updates the connection's state for a command, and returns the work that remains.
    pub(crate) fn handle_command(&mut self, parsed: Result<Command, ErrorReply>) -> CommandAction {
        let task = match parsed {
            Ok(Command::Connection(name, args)) => self.handle_connection_command(name, &args),
            Ok(Command::Data(step, format)) => Ok(CommandAction::Data(step, format)),
            Ok(Command::Immediate(answer)) if self.transaction.is_some() => {
                Ok(CommandAction::Reply(self.queue(QueuedCommand::Immediate(answer))))
            }
            Ok(Command::Immediate(answer)) => Ok(CommandAction::Reply(answer)),
            Ok(Command::Global(_)) if self.transaction.is_some() => {
                Err("ERR a transaction can contain only commands that name their keys".into())
            }
            Ok(Command::Global(global_command)) => Ok(CommandAction::Global(global_command)),
            Err(error_reply) => Err(error_reply),
        };
        task.unwrap_or_else(|error_reply| {
            self.abort_transaction();
            CommandAction::Reply(Frame::Error(error_reply.0))
        })
    }

    /// Marks the open transaction, if any, as failed.
    pub(crate) fn abort_transaction(&mut self) {
        if let Some(transaction) = &mut self.transaction {
            transaction.is_aborted = true;
        }
    }

    pub(crate) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Queues one more command of a transaction, unless that would make it too large.
    pub(crate) fn queue(&mut self, mut command: QueuedCommand) -> Frame {
        let transaction = self.transaction.get_or_insert_default();
        let (bytes, arguments) = match &mut command {
            QueuedCommand::Data(step, _) => (step.argument_bytes(), step.keys_mut().len()),
            QueuedCommand::Immediate(answer) => (answer.size(), 1),
        };
        transaction.bytes += bytes;
        transaction.arguments += arguments;
        if transaction.bytes > COMMAND_BYTES_MAX || transaction.arguments > ARGUMENTS_MAX {
            (transaction.is_aborted, transaction.commands) = (true, Vec::new());
            return Frame::Error(TRANSACTION_TOO_LARGE.into());
        }
        transaction.commands.push(command);
        Frame::Simple("QUEUED")
    }

    fn handle_connection_command(
        &mut self,
        name: &str,
        args: &[String],
    ) -> Result<CommandAction, ErrorReply> {
        match name {
            // As in Redis, this error does not abort the transaction.
            "multi" if self.transaction.is_some() => {
                Ok(CommandAction::Reply(Frame::Error("ERR MULTI calls can not be nested".into())))
            }
            "multi" => {
                self.transaction = Some(Transaction::default());
                Ok(CommandAction::Reply(Frame::OK))
            }
            "exec" | "discard" => {
                let transaction = self.transaction.take();
                let transaction = transaction.ok_or_else(|| {
                    ErrorReply(format!("ERR {} without MULTI", name.to_uppercase()))
                })?;
                if name == "discard" {
                    return Ok(CommandAction::Reply(Frame::OK));
                }
                if transaction.is_aborted {
                    return Err(
                        "EXECABORT Transaction discarded because of previous errors.".into()
                    );
                }
                Ok(CommandAction::Transaction(transaction.commands))
            }
            "quit" => {
                self.has_quit = true;
                Ok(CommandAction::Reply(Frame::OK))
            }
            _ if self.transaction.is_some() => Err(ErrorReply(format!(
                "ERR {} is not supported in a transaction",
                name.to_uppercase()
            ))),
            "hello" => self.handle_hello(args).map(CommandAction::Reply),
            "readonly" | "readwrite" => {
                self.reads_anywhere = name == "readonly";
                Ok(CommandAction::Reply(Frame::OK))
            }
            _ => self.handle_client_command(args).map(CommandAction::Reply),
        }
    }

    /// Handles `CLIENT`.
    fn handle_client_command(&mut self, args: &[String]) -> Result<Frame, ErrorReply> {
        let (command, args) = args.split_first().ok_or("ERR empty command")?;
        match (command.to_ascii_lowercase().as_str(), args) {
            ("setinfo", [_, _]) => Ok(Frame::OK),
            ("setname", [name]) => {
                self.name = validate_client_name(name)?;
                Ok(Frame::OK)
            }
            ("getname", []) => {
                Ok(Frame::bulk_or_null(Some(self.name.clone()).filter(|name| !name.is_empty())))
            }
            ("id", []) => Ok(Frame::Integer(self.id)),
            _ => Err("ERR CLIENT supports only SETINFO, SETNAME, GETNAME and ID".into()),
        }
    }

    /// Handles `HELLO`, which selects the protocol version and may set the client's name.
    fn handle_hello(&mut self, args: &[String]) -> Result<Frame, ErrorReply> {
        let (mut version, mut name) = (self.version, None);
        let mut rest = args;
        if let [number, options @ ..] = rest {
            version = match number.as_str() {
                "2" => ProtocolVersion::Two,
                "3" => ProtocolVersion::Three,
                other if text::number(other.as_bytes()).is_none() => {
                    return Err("ERR Protocol version is not an integer or out of range".into());
                }
                _ => return Err("NOPROTO unsupported protocol version".into()),
            };
            rest = options;
        }
        match rest {
            [] => {}
            [option, given] if option.eq_ignore_ascii_case("setname") => {
                name = Some(validate_client_name(given)?);
            }
            [option, ..] if option.eq_ignore_ascii_case("auth") => {
                return Err(
                    "ERR this server has no passwords; clients authenticate with certificates"
                        .into(),
                );
            }
            _ => return Err("ERR syntax error in HELLO".into()),
        }
        self.version = version;
        self.name = name.unwrap_or(std::mem::take(&mut self.name));
        Ok(Frame::map([
            ("server", Frame::bulk("redis")),
            ("version", Frame::bulk(REDIS_VERSION)),
            ("proto", Frame::Integer(if version == ProtocolVersion::Three { 3 } else { 2 })),
            ("id", Frame::Integer(self.id)),
            ("mode", Frame::bulk("cluster")),
            ("role", Frame::bulk("master")),
            ("modules", Frame::Array(Vec::new())),
        ]))
    }
}

/// Returns the name if Redis would accept it as a client's name.
fn validate_client_name(name: &str) -> Result<String, ErrorReply> {
    if name.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(name.into());
    }
    Err("ERR Client names cannot contain spaces, newlines or special characters.".into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    fn handle_command_line(client: &mut Client, line: &str) -> CommandAction {
        let args: Vec<bytes::Bytes> = line.split(' ').map(|arg| arg.to_owned().into()).collect();
        client.handle_command(parse(&args))
    }

    #[track_caller]
    fn assert_reply(client: &mut Client, line: &str, expected: &str) {
        let CommandAction::Reply(answer) = handle_command_line(client, line) else {
            panic!("{line} has no immediate reply")
        };
        assert!(format!("{answer:?}").contains(expected), "{line}: {answer:?}");
    }

    #[test]
    fn one_invalid_command_aborts_the_transaction() {
        let client = &mut Client::new();
        assert_reply(client, "EXEC", "EXEC without MULTI");
        for invalid in ["LPUSH k v", "SET k", "DBSIZE", "CLIENT ID"] {
            assert_reply(client, "MULTI", "OK");
            assert_reply(client, "PING", "QUEUED");
            assert_reply(client, invalid, "ERR");
            assert_reply(client, "EXEC", "EXECABORT");
        }
        assert_reply(client, "MULTI", "OK");
        assert_reply(client, "PING", "QUEUED");
        assert_reply(client, "MULTI", "can not be nested");
        assert!(
            matches!(handle_command_line(client, "EXEC"), CommandAction::Transaction(commands) if commands.len() == 1)
        );
        assert_reply(client, "MULTI", "OK");
        assert_reply(client, "DISCARD", "OK");
        assert_reply(client, "PING", "PONG");
    }

    #[test]
    fn a_transaction_over_the_command_size_limit_is_aborted() {
        let client = &mut Client::new();
        assert_reply(client, "MULTI", "OK");
        let append = || {
            QueuedCommand::Data(
                Step::Append("k".into(), "x".repeat(COMMAND_BYTES_MAX / 2)),
                ReplyFormat::Unchanged,
            )
        };
        assert_eq!(client.queue(append()), Frame::Simple("QUEUED"));
        assert_eq!(client.queue(append()), Frame::Error(TRANSACTION_TOO_LARGE.into()));
        assert_reply(client, "EXEC", "EXECABORT");
    }

    #[test]
    fn a_rejected_hello_changes_nothing() {
        let client = &mut Client::new();
        assert_reply(client, "HELLO 4 SETNAME me", "NOPROTO");
        assert_reply(client, "HELLO 3 AUTH me secret", "no passwords");
        assert_reply(client, "CLIENT GETNAME", "Null");
        assert_reply(client, "CLIENT SETNAME é", "cannot contain");
        assert_eq!(client.version, ProtocolVersion::Two);
        assert_reply(client, "HELLO 3 SETNAME me", "Bulk(\"proto\"), Integer(3)");
        assert_reply(client, "CLIENT GETNAME", "me");
        assert_reply(client, "HELLO", "Bulk(\"proto\"), Integer(3)");
        assert_eq!(client.version, ProtocolVersion::Three);
        assert_reply(client, "CLIENT SETNAME you", "OK");
        assert_reply(client, "HELLO 2", "Bulk(\"proto\"), Integer(2)");
        assert_reply(client, "CLIENT GETNAME", "you");
    }
}

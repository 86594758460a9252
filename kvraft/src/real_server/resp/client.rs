//! What is known of one client, and the transaction that it is about to say.

use std::sync::atomic::{AtomicI64, Ordering};

use super::{
    command::{Asked, Survey, Wording},
    reply::Version,
};
use crate::real_server::{
    answer::Answer,
    limits::{ARGUMENTS_MAX, COMMAND_BYTES_MAX, TRANSACTION_TOO_LARGE},
    steps::Step,
    text,
};

/// The version of Redis whose answers these are.
pub(super) const LIKE_REDIS: &str = "7.0.0";

/// One client.
pub(super) struct Client {
    id: i64,
    name: String,
    pub(super) version: Version,
    /// Whether it has said good-bye.
    pub(super) is_gone: bool,
    /// Whether it reads from any server, as after `READONLY`.
    pub(super) reads_anywhere: bool,
    transaction: Option<Transaction>,
}

/// What has come since `MULTI`.
#[derive(Default)]
struct Transaction {
    parts: Vec<Part>,
    /// Something in it was refused: so all of it will be.
    is_refused: bool,
    /// The bytes of its parts, and how many arguments they have.
    bytes: usize,
    arguments: usize,
}

/// One command of a transaction.
pub(super) enum Part {
    Data(Step, Wording),
    Said(Answer),
}

/// What is to be done for a client.
pub(super) enum Task {
    /// Nothing but to say this.
    Say(Answer),
    /// One command.
    Data(Step, Wording),
    /// Several, together.
    Transaction(Vec<Part>),
    Survey(Survey),
}

impl Client {
    pub(super) fn new() -> Client {
        static LAST: AtomicI64 = AtomicI64::new(0);
        let id = LAST.fetch_add(1, Ordering::Relaxed) + 1;
        Client {
            id,
            name: String::new(),
            version: Version::Two,
            is_gone: false,
            reads_anywhere: false,
            transaction: None,
        }
    }

    /// What is to be done for what the client has said.
    pub(super) fn hears(&mut self, asked: Result<Asked, String>) -> Task {
        let task = match asked {
            Ok(Asked::Talk(name, words)) => self.talk(name, &words),
            Ok(Asked::Data(step, wording)) => Ok(Task::Data(step, wording)),
            Ok(Asked::Said(answer)) if self.transaction.is_some() => {
                Ok(Task::Say(self.keep(Part::Said(answer))))
            }
            Ok(Asked::Said(answer)) => Ok(Task::Say(answer)),
            Ok(Asked::Survey(_)) if self.transaction.is_some() => {
                Err("ERR a transaction is about the keys that it names: this cannot be in one"
                    .into())
            }
            Ok(Asked::Survey(survey)) => Ok(Task::Survey(survey)),
            Err(refusal) => Err(refusal),
        };
        task.unwrap_or_else(|refusal| {
            self.refuse();
            Task::Say(Answer::Error(refusal))
        })
    }

    /// A command is refused. So is the whole transaction that it belongs to.
    pub(super) fn refuse(&mut self) {
        if let Some(transaction) = &mut self.transaction {
            transaction.is_refused = true;
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Queues one more command of a transaction, unless that would make it too large.
    pub(super) fn keep(&mut self, mut part: Part) -> Answer {
        let transaction = self.transaction.get_or_insert_default();
        let (bytes, arguments) = match &mut part {
            Part::Data(step, _) => (step.argument_bytes(), step.keys().len()),
            Part::Said(answer) => (answer.size(), 1),
        };
        transaction.bytes += bytes;
        transaction.arguments += arguments;
        if transaction.bytes > COMMAND_BYTES_MAX || transaction.arguments > ARGUMENTS_MAX {
            (transaction.is_refused, transaction.parts) = (true, Vec::new());
            return Answer::Error(TRANSACTION_TOO_LARGE.into());
        }
        transaction.parts.push(part);
        Answer::Word("QUEUED")
    }

    fn talk(&mut self, name: &str, words: &[String]) -> Result<Task, String> {
        match name {
            // That one is refused, and the transaction goes on.
            "multi" if self.transaction.is_some() => {
                Ok(Task::Say(Answer::Error("ERR MULTI calls can not be nested".into())))
            }
            "multi" => {
                self.transaction = Some(Transaction::default());
                Ok(Task::Say(Answer::OK))
            }
            "exec" | "discard" => {
                let transaction = self.transaction.take();
                let transaction = transaction
                    .ok_or_else(|| format!("ERR {} without MULTI", name.to_uppercase()))?;
                if name == "discard" {
                    return Ok(Task::Say(Answer::OK));
                }
                if transaction.is_refused {
                    return Err(
                        "EXECABORT Transaction discarded because of previous errors.".into()
                    );
                }
                Ok(Task::Transaction(transaction.parts))
            }
            "quit" => {
                self.is_gone = true;
                Ok(Task::Say(Answer::OK))
            }
            _ if self.transaction.is_some() => {
                Err(format!("ERR {} cannot be in a transaction here", name.to_uppercase()))
            }
            "hello" => self.hello(words).map(Task::Say),
            "readonly" | "readwrite" => {
                self.reads_anywhere = name == "readonly";
                Ok(Task::Say(Answer::OK))
            }
            _ => self.client(words).map(Task::Say),
        }
    }

    /// `CLIENT`
    fn client(&mut self, words: &[String]) -> Result<Answer, String> {
        let (part, words) = words.split_first().ok_or("ERR an empty command")?;
        match (part.to_ascii_lowercase().as_str(), words) {
            ("setinfo", [_, _]) => Ok(Answer::OK),
            ("setname", [name]) => {
                self.name = checked(name)?;
                Ok(Answer::OK)
            }
            ("getname", []) => {
                Ok(Answer::maybe(Some(self.name.clone()).filter(|name| !name.is_empty())))
            }
            ("id", []) => Ok(Answer::Number(self.id)),
            _ => Err("ERR of CLIENT there are SETINFO, SETNAME, GETNAME and ID here".into()),
        }
    }

    /// `HELLO`, with the version of the protocol, and who it is.
    fn hello(&mut self, words: &[String]) -> Result<Answer, String> {
        let (mut version, mut name) = (self.version, None);
        let mut rest = words;
        if let [number, options @ ..] = rest {
            version = match number.as_str() {
                "2" => Version::Two,
                "3" => Version::Three,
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
                name = Some(checked(given)?)
            }
            [option, ..] if option.eq_ignore_ascii_case("auth") => {
                return Err(
                    "ERR there are no passwords here: who may come in is said by certificates"
                        .into(),
                );
            }
            _ => return Err("ERR syntax error in HELLO".into()),
        }
        self.version = version;
        self.name = name.unwrap_or(std::mem::take(&mut self.name));
        Ok(Answer::map([
            ("server", Answer::text("redis")),
            ("version", Answer::text(LIKE_REDIS)),
            ("proto", Answer::Number(if version == Version::Three { 3 } else { 2 })),
            ("id", Answer::Number(self.id)),
            ("mode", Answer::text("cluster")),
            ("role", Answer::text("master")),
            ("modules", Answer::List(Vec::new())),
        ]))
    }
}

/// The name of a client, if it can be part of a list of clients.
fn checked(name: &str) -> Result<String, String> {
    if name.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Ok(name.into());
    }
    Err("ERR Client names cannot contain spaces, newlines or special characters.".into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::real_server::resp::command::understood;

    fn say(client: &mut Client, line: &str) -> Task {
        let words: Vec<bytes::Bytes> = line.split(' ').map(|word| word.to_owned().into()).collect();
        client.hears(understood(&words))
    }

    #[track_caller]
    fn hears(client: &mut Client, line: &str, beginning: &str) {
        let Task::Say(answer) = say(client, line) else { panic!("{line} is to be done") };
        assert!(format!("{answer:?}").contains(beginning), "{line}: {answer:?}");
    }

    #[test]
    fn a_transaction_with_a_mistake_is_refused_whole() {
        let client = &mut Client::new();
        hears(client, "EXEC", "EXEC without MULTI");
        for mistake in ["LPUSH k v", "SET k", "DBSIZE", "CLIENT ID"] {
            hears(client, "MULTI", "OK");
            hears(client, "PING", "QUEUED");
            hears(client, mistake, "ERR");
            hears(client, "EXEC", "EXECABORT");
        }
        hears(client, "MULTI", "OK");
        hears(client, "PING", "QUEUED");
        hears(client, "MULTI", "can not be nested");
        assert!(matches!(say(client, "EXEC"), Task::Transaction(parts) if parts.len() == 1));
        hears(client, "MULTI", "OK");
        hears(client, "DISCARD", "OK");
        hears(client, "PING", "PONG");
    }

    #[test]
    fn a_transaction_is_no_larger_than_a_command() {
        let client = &mut Client::new();
        hears(client, "MULTI", "OK");
        let append = || {
            Part::Data(Step::Append("k".into(), "x".repeat(COMMAND_BYTES_MAX / 2)), Wording::Whole)
        };
        assert_eq!(client.keep(append()), Answer::Word("QUEUED"));
        assert_eq!(client.keep(append()), Answer::Error(TRANSACTION_TOO_LARGE.into()));
        hears(client, "EXEC", "EXECABORT");
    }

    #[test]
    fn a_greeting_changes_everything_or_nothing() {
        let client = &mut Client::new();
        hears(client, "HELLO 4 SETNAME me", "NOPROTO");
        hears(client, "HELLO 3 AUTH me secret", "no passwords");
        hears(client, "CLIENT GETNAME", "Nothing");
        hears(client, "CLIENT SETNAME é", "cannot contain");
        assert_eq!(client.version, Version::Two);
        hears(client, "HELLO 3 SETNAME me", "Text(\"proto\"), Number(3)");
        hears(client, "CLIENT GETNAME", "me");
        hears(client, "HELLO", "Text(\"proto\"), Number(3)");
        assert_eq!(client.version, Version::Three);
        hears(client, "CLIENT SETNAME you", "OK");
        hears(client, "HELLO 2", "Text(\"proto\"), Number(2)");
        hears(client, "CLIENT GETNAME", "you");
    }
}

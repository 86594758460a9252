//! The commands that there are: what clients ask about them, and where their keys stand.

use bytes::Bytes;

use crate::real_server::{answer::Answer, text};

/// One command.
pub(super) struct Known {
    pub(super) name: &'static str,
    /// Number of words; a minus for "at least".
    arity: i64,
    keys: Keys,
    does: Does,
    /// A topic in the help of `redis-cli`.
    group: &'static str,
    summary: &'static str,
}

/// Where the keys stand.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    None,
    /// Behind the name.
    One,
    /// All words behind the name.
    All,
    /// Every other word behind the name.
    Pairs,
}

#[derive(Clone, Copy)]
enum Does {
    Read,
    Write,
    /// Nothing to keys.
    Other,
}

use Does::{Other, Read, Write};
use Keys::{All, None as No, One, Pairs};

const fn known(
    (name, arity): (&'static str, i64),
    (keys, does): (Keys, Does),
    group: &'static str,
    summary: &'static str,
) -> Known {
    Known { name, arity, keys, does, group, summary }
}

/// All that is understood. The page about the real cluster has the same list, for people.
pub(super) const COMMANDS: &[Known] = &[
    known(("append", 3), (One, Write), "string", "Appends to a value; to a missing one like SET"),
    known(("client", -2), (No, Other), "connection", "SETINFO, SETNAME, GETNAME, ID"),
    known(("cluster", -2), (No, Other), "cluster", "INFO, NODES, SLOTS, SHARDS, KEYSLOT, MYID"),
    known(("command", -1), (No, Other), "server", "All commands; COUNT, INFO, DOCS, GETKEYS"),
    known(("config", -2), (No, Other), "server", "GET: what clients ask for at the start"),
    known(("dbsize", 1), (No, Read), "server", "How many keys there are"),
    known(("decr", 2), (One, Write), "string", "Subtracts one from a number"),
    known(("decrby", 3), (One, Write), "string", "Subtracts from a number"),
    known(("del", -2), (All, Write), "generic", "Deletes keys"),
    known(("discard", 1), (No, Other), "transactions", "Forgets what has come since MULTI"),
    known(("echo", 2), (No, Other), "connection", "Says the same"),
    known(
        ("exec", 1),
        (No, Other),
        "transactions",
        "Carries out at one time what has come since MULTI",
    ),
    known(("exists", -2), (All, Read), "generic", "How many of these keys there are"),
    known(("get", 2), (One, Read), "string", "The value of a key"),
    known(("getdel", 2), (One, Write), "string", "Deletes a key, and gives its value"),
    known(("getrange", 4), (One, Read), "string", "A part of a value"),
    known(("getset", 3), (One, Write), "string", "Replaces a value, and gives the old one"),
    known(("hello", -1), (No, Other), "connection", "Chooses version 2 or 3 of the protocol"),
    known(("incr", 2), (One, Write), "string", "Adds one to a number"),
    known(("incrby", 3), (One, Write), "string", "Adds to a number"),
    known(("info", -1), (No, Other), "server", "How the server is"),
    known(("keys", 2), (No, Read), "generic", "The names of all keys that fit a pattern"),
    known(("mget", -2), (All, Read), "string", "The values of several keys"),
    known(("mset", -3), (Pairs, Write), "string", "Replaces several values"),
    known(("multi", 1), (No, Other), "transactions", "Begins a transaction"),
    known(("persist", 2), (One, Read), "generic", "Changes nothing: no key expires"),
    known(("ping", -1), (No, Other), "connection", "Whether the server is there"),
    known(("pttl", 2), (One, Read), "generic", "Whether there is a key: it does not expire"),
    known(("quit", -1), (No, Other), "connection", "Ends the connection"),
    known(("readonly", 1), (No, Other), "cluster", "Reads from a server that does not lead, too"),
    known(("readwrite", 1), (No, Other), "cluster", "Undoes READONLY"),
    known(("scan", -2), (No, Read), "generic", "The names of all keys, in parts"),
    known(("select", 2), (No, Other), "connection", "Chooses database 0: there is no other"),
    known(("set", -3), (One, Write), "string", "Replaces a value; NX, XX, GET"),
    known(("setnx", 3), (One, Write), "string", "Sets a value if there is none"),
    known(("strlen", 2), (One, Read), "string", "The length of a value"),
    known(("ttl", 2), (One, Read), "generic", "Whether there is a key: it does not expire"),
    known(("type", 2), (One, Read), "generic", "Whether there is a key: all are strings"),
    known(("unlink", -2), (All, Write), "generic", "DEL by another name"),
    known(("unwatch", 1), (No, Other), "transactions", "Changes nothing: no key is watched"),
];

/// A command by its name, in small letters.
pub(super) fn find(name: &str) -> Option<&'static Known> {
    COMMANDS.iter().find(|known| known.name == name)
}

impl Known {
    /// Whether a command may have so many words, its name among them.
    pub(super) fn takes(&self, words: usize) -> bool {
        let words = words as i64;
        words == self.arity || (self.arity < 0 && words >= -self.arity)
    }

    /// The places of the first and the last key among the words, and how far it is from one to the next. A place
    /// below 0 counts from the end.
    fn places(&self) -> [i64; 3] {
        match self.keys {
            Keys::None => [0, 0, 0],
            Keys::One => [1, 1, 1],
            Keys::All => [1, -1, 1],
            Keys::Pairs => [1, -1, 2],
        }
    }

    /// As `COMMAND` describes it.
    fn described(&self) -> Answer {
        let flags = match self.does {
            Does::Read => &["readonly"][..],
            Does::Write => &["write", "denyoom"],
            Does::Other => &["loading", "stale"],
        };
        let flags = flags.iter().map(|flag| Answer::text(*flag)).collect();
        let places = self.places().map(Answer::Number);
        let name = [Answer::text(self.name), Answer::Number(self.arity), Answer::List(flags)];
        // Categories of rights, tips, further places of keys, and subcommands.
        let rest = [const { Answer::List(Vec::new()) }; 4];
        Answer::List(name.into_iter().chain(places).chain(rest).collect())
    }

    fn documented(&self) -> (Answer, Answer) {
        let facts = [("summary", self.summary), ("since", "1.0.0"), ("group", self.group)];
        (Answer::text(self.name), Answer::map(facts.map(|(name, fact)| (name, Answer::text(fact)))))
    }
}

/// `COMMAND`, with what stands behind it.
///
/// # Errors
/// What is wrong with it.
pub(super) fn asked(words: &[Bytes]) -> Result<Answer, String> {
    let Some((part, words)) = words.split_first() else {
        return Ok(Answer::List(COMMANDS.iter().map(Known::described).collect()));
    };
    let name = |word: &Bytes| text::from_bytes(word).to_ascii_lowercase();
    let named: Vec<Option<&Known>> = words.iter().map(|word| find(&name(word))).collect();
    let all = || COMMANDS.iter().map(Some).collect();
    Ok(match name(part).as_str() {
        "count" if words.is_empty() => Answer::Number(COMMANDS.len() as i64),
        "info" => {
            let named: Vec<_> = if words.is_empty() { all() } else { named };
            Answer::List(
                named
                    .into_iter()
                    .map(|known| known.map_or(Answer::Nothing, Known::described))
                    .collect(),
            )
        }
        "docs" => {
            let named: Vec<_> = if words.is_empty() { all() } else { named };
            Answer::Map(named.into_iter().flatten().map(Known::documented).collect())
        }
        "getkeys" => return keys(named.first().copied().flatten(), words),
        part => {
            return Err(format!(
                "ERR of COMMAND there are COUNT, INFO, DOCS and GETKEYS here, not {part}"
            ));
        }
    })
}

fn keys(known: Option<&Known>, words: &[Bytes]) -> Result<Answer, String> {
    let known = known.ok_or("ERR Invalid command specified")?;
    if !known.takes(words.len()) {
        return Err("ERR Invalid number of arguments specified for command".into());
    }
    let [first, last, step] = known.places().map(|place| place as usize);
    if first == 0 {
        return Err("ERR The command has no key arguments".into());
    }
    let keys = words[first..].iter().step_by(step).take(if last == 1 { 1 } else { usize::MAX });
    Ok(Answer::List(keys.map(|key| Answer::Text(text::from_bytes(key))).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(line: &str) -> Result<Answer, String> {
        asked(
            &line
                .split_whitespace()
                .map(|word| Bytes::copy_from_slice(word.as_bytes()))
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn keys_are_found_where_they_stand() {
        let keys =
            |keys: &[&str]| Ok(Answer::List(keys.iter().map(|key| Answer::text(*key)).collect()));
        assert_eq!(command("getkeys SET k v NX"), keys(&["k"]));
        assert_eq!(command("getkeys mset a 1 b 2"), keys(&["a", "b"]));
        assert_eq!(command("getkeys del a b c"), keys(&["a", "b", "c"]));
        assert!(command("getkeys ping").is_err_and(|words| words.contains("no key arguments")));
        assert!(command("getkeys").is_err());
    }
}

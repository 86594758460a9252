//! Checks that no input makes decoding panic, and that every decoded value survives a round trip.
//! The million inputs come from a fixed seed. Most are corrupted valid encodings, and each is
//! decoded as two types.

mod zoo;

use std::fmt::Debug;

use labgob::{DecodeError, decode, encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use zoo::{Append, Bits, Command, Entry, Scalars, Snapshot, Tree};

const INPUT_COUNT: usize = 1_000_000;
const SEED: u64 = 0x6824_6824_6824_6824;

/// A xorshift generator, whose output never changes with a platform or a library version.
struct XorshiftRng(u64);

impl XorshiftRng {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }

    /// Returns a random number below `bound`, or 0 if `bound` is 0.
    fn number_below(&mut self, bound: usize) -> usize {
        (self.next() % bound.max(1) as u64) as usize
    }

    /// Returns up to `len_max` random bytes.
    fn bytes(&mut self, len_max: usize) -> Vec<u8> {
        let len = self.number_below(len_max + 1);
        // Small bytes are valid lengths, variants and booleans, so they reach deeper into the
        // decoder.
        let mask = if self.number_below(2) == 0 { 0xFF } else { 0x03 };
        (0..len).map(|_| self.next() as u8 & mask).collect()
    }
}

/// A type to decode the inputs as.
struct FuzzTarget {
    tag: [u8; 4],
    /// A valid value without its tag.
    body: Vec<u8>,
    attempt: fn(&[u8]) -> DecodeOutcome,
}

enum DecodeOutcome {
    Decoded,
    Refused(DecodeError),
}

/// Creates the target for the type `T`, with `value` as its valid example.
fn fuzz_target<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) -> FuzzTarget {
    let bytes = encode(value).unwrap();
    let (tag, body) = bytes.split_first_chunk().unwrap();
    FuzzTarget { tag: *tag, body: body.to_vec(), attempt: try_decode_and_round_trip::<T> }
}

/// Tries to decode `bytes` as `T`. If that succeeds, checks that the value survives a round trip.
fn try_decode_and_round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(
    bytes: &[u8],
) -> DecodeOutcome {
    match decode::<T>(bytes) {
        Ok(value) => {
            let again = decode::<T>(&encode(&value).unwrap());
            assert_eq!(again.as_ref(), Ok(&value), "decoded from {bytes:02x?}");
            DecodeOutcome::Decoded
        }
        Err(error) => DecodeOutcome::Refused(error),
    }
}

fn fuzz_targets() -> Vec<FuzzTarget> {
    let put = Command::Put("key".into(), vec![0xAB; 40].into());
    let entry = |index, command| Entry { term: 7, index, command };
    let log =
        vec![entry(1, put), entry(300, Command::Move { shard: 9, gid: -100 }), Entry::default()];
    let leaf = Tree { value: 1000, ..Tree::default() };
    vec![
        fuzz_target(&Scalars {
            letter: 'ö',
            huge: (u128::MAX, i128::MIN),
            float: Bits(0.5),
            ..Scalars::default()
        }),
        fuzz_target(&Append { term: 70_000, leader: 2, entries: log, hint: Some(Some(8)) }),
        fuzz_target(&Snapshot {
            values: [("a".to_owned(), vec![1, 2, 3]), ("bc".to_owned(), vec![])].into(),
            sessions: [(u64::MAX, (1, Some("reply".to_owned())))].into(),
            groups: [vec![1, -1], vec![], vec![i32::MAX]],
            nothing: vec![(); 3],
        }),
        fuzz_target(&Tree {
            value: 1,
            children: vec![leaf.clone(), leaf.clone()],
            next: Some(Box::new(leaf)),
        }),
        fuzz_target(&"some text, with ümläuts".to_owned()),
        fuzz_target(&vec![1_u64, 1 << 10, 1 << 20, 1 << 40]),
        fuzz_target(&(vec![vec![(), ()]], Some(bytes::Bytes::from_static(b"raw")), 'x')),
    ]
}

/// Returns a huge integer, which acts as a false length prefix wherever it is inserted.
fn huge_length(random: &mut XorshiftRng) -> Vec<u8> {
    let value = random.next() >> random.number_below(64);
    match random.number_below(3) {
        0 => [&[251], &(value as u16).to_le_bytes()[..]].concat(),
        1 => [&[252], &(value as u32).to_le_bytes()[..]].concat(),
        _ => [&[253], &value.to_le_bytes()[..]].concat(),
    }
}

/// Makes one random change to `bytes`: flips a bit, replaces or inserts bytes, or truncates them.
fn corrupt_randomly(bytes: &mut Vec<u8>, random: &mut XorshiftRng) {
    let at = random.number_below(bytes.len());
    match random.number_below(6) {
        0 if !bytes.is_empty() => bytes[at] ^= 1 << random.number_below(8),
        1 if !bytes.is_empty() => bytes[at] = random.next() as u8,
        2 => bytes.truncate(at),
        3 => bytes.extend(random.bytes(20)),
        4 => {
            let end = (at + random.number_below(3)).min(bytes.len());
            bytes.splice(at..end, huge_length(random));
        }
        _ => {
            let end = (at + random.number_below(8)).min(bytes.len());
            let insert = random.bytes(8);
            bytes.splice(at..end, insert);
        }
    }
}

/// Returns an input without a tag: random bytes, or a valid encoding with up to three corruptions.
fn random_input(targets: &[FuzzTarget], random: &mut XorshiftRng) -> Vec<u8> {
    if random.number_below(8) == 0 {
        return random.bytes(64);
    }
    let mut bytes = targets[random.number_below(targets.len())].body.clone();
    for _ in 0..random.number_below(4) {
        corrupt_randomly(&mut bytes, random);
    }
    bytes
}

/// Counts the outcomes, to verify that the inputs reach all of them.
#[derive(Debug, Default)]
struct OutcomeCounts {
    decoded: usize,
    wrong_type: usize,
    truncated: usize,
    length: usize,
    invalid: usize,
    trailing: usize,
    others: usize,
}

impl OutcomeCounts {
    fn record_outcome(&mut self, outcome: DecodeOutcome, len: usize) {
        let (counter, offset) = match outcome {
            DecodeOutcome::Decoded => (&mut self.decoded, 0),
            DecodeOutcome::Refused(error) => match error {
                DecodeError::WrongType { offset, .. } => (&mut self.wrong_type, offset),
                DecodeError::Truncated { offset, .. } => (&mut self.truncated, offset),
                DecodeError::LengthTooLarge { offset, .. } => (&mut self.length, offset),
                DecodeError::Invalid { offset, .. } => (&mut self.invalid, offset),
                DecodeError::TrailingBytes { offset, .. } => (&mut self.trailing, offset),
                DecodeError::TooDeep { offset, .. } | DecodeError::TooManyEmpty { offset, .. } => {
                    (&mut self.others, offset)
                }
                other => panic!("a short input caused an unexpected kind of error: {other}"),
            },
        };
        *counter += 1;
        assert!(offset <= len, "the error is at byte {offset}, but the input has only {len} bytes");
    }
}

#[test]
fn a_million_random_inputs_cause_no_panic() {
    let targets = fuzz_targets();
    let mut random = XorshiftRng(SEED);
    let mut tally = OutcomeCounts::default();
    for _ in 0..INPUT_COUNT {
        let body = random_input(&targets, &mut random);
        for _ in 0..2 {
            let target = &targets[random.number_below(targets.len())];
            // Use the right tag most of the time, or no input would get past the first four bytes.
            let tag = if random.number_below(50) == 0 { [0; 4] } else { target.tag };
            let bytes = [&tag, &body[..]].concat();
            tally.record_outcome((target.attempt)(&bytes), bytes.len());
        }
    }
    println!("{tally:?}");
    let OutcomeCounts { decoded, wrong_type, truncated, length, invalid, trailing, .. } = tally;
    for count in [decoded, wrong_type, truncated, length, invalid, trailing] {
        assert!(
            count > INPUT_COUNT / 100,
            "each outcome must occur often, but the counts are {tally:?}"
        );
    }
}

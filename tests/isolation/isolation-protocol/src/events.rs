//! The encoding of the trace events of the code under test, as consecutive rows of fields. Nearly
//! every message from a server's process contains some events, so they use a custom format that
//! both sides can handle without allocating for each value.
//!
//! An event consists of the number of its [`CallSite`](crate::CallSite), the length of the rest,
//! and its fields. A field consists of its number, the kind of its value, and the value.

/// The value of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum Value<'a> {
    Number(u64),
    Signed(i64),
    Flag(bool),
    Text(&'a str),
}

/// The first of four codes that identify the kind of an encoded value.
const NUMBER_TAG: u8 = 0;
const SIGNED_TAG: u8 = 1;
const FLAG_TAG: u8 = 2;
const TEXT_TAG: u8 = 3;

/// The encoded fields of an event that is being written.
#[derive(Debug, Default)]
pub struct EncodedFields(Vec<u8>);

impl EncodedFields {
    /// Returns an empty list of fields that reuses the given buffer.
    pub fn with_reused_buffer(EncodedFields(mut buffer): EncodedFields) -> EncodedFields {
        buffer.clear();
        EncodedFields(buffer)
    }

    /// Appends a field.
    pub fn add(&mut self, field: u8, value: Value<'_>) {
        let (kind, word) = match value {
            Value::Number(number) => (NUMBER_TAG, number),
            Value::Signed(number) => (SIGNED_TAG, number.cast_unsigned()),
            Value::Flag(flag) => (FLAG_TAG, flag.into()),
            Value::Text(text) => (TEXT_TAG, text.len() as u64),
        };
        self.0.extend([field, kind]);
        self.0.extend(word.to_le_bytes());
        if let Value::Text(text) = value {
            self.0.extend_from_slice(text.as_bytes());
        }
    }
}

/// Appends an event to `events`.
pub fn write(events: &mut Vec<u8>, site: u32, EncodedFields(fields): &EncodedFields) {
    events.extend(site.to_le_bytes());
    events.extend((fields.len() as u64).to_le_bytes());
    events.extend_from_slice(fields);
}

/// Removes the first event from `events`. Returns the number of its call site, and its encoded
/// fields, which [`decode_fields`] decodes. Returns `None` if there is no event or it is malformed.
pub fn read<'a>(events: &mut &'a [u8]) -> Option<(u32, &'a [u8])> {
    let site = u32::from_le_bytes(*events.split_off(..4)?.as_array()?);
    Some((site, read_length_prefixed(events)?))
}

/// Iterates over an event's fields, and stops at the first malformed one.
pub fn decode_fields(mut fields: &[u8]) -> impl Iterator<Item = (u8, Value<'_>)> {
    std::iter::from_fn(move || read_field(&mut fields))
}

/// Removes one field from the start of `rest`, and returns its number and its value. Returns `None`
/// if the field is malformed.
fn read_field<'a>(rest: &mut &'a [u8]) -> Option<(u8, Value<'a>)> {
    let (field, kind) = (*rest.split_off_first()?, *rest.split_off_first()?);
    let value = match kind {
        NUMBER_TAG => Value::Number(read_u64(rest)?),
        SIGNED_TAG => Value::Signed(read_u64(rest)?.cast_signed()),
        FLAG_TAG => Value::Flag(read_u64(rest)? != 0),
        TEXT_TAG => Value::Text(std::str::from_utf8(read_length_prefixed(rest)?).ok()?),
        _ => return None,
    };
    Some((field, value))
}

fn read_u64(rest: &mut &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(*rest.split_off(..8)?.as_array()?))
}

fn read_length_prefixed<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(read_u64(rest)?).ok()?;
    rest.split_off(..length)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn two_events() -> Vec<u8> {
        let mut fields = EncodedFields::default();
        fields.add(0, Value::Text("COMMIT"));
        fields.add(3, Value::Number(u64::MAX));
        let mut events = Vec::new();
        write(&mut events, 7, &fields);
        let mut fields = EncodedFields::with_reused_buffer(fields);
        fields.add(1, Value::Signed(-1));
        fields.add(2, Value::Flag(true));
        write(&mut events, 8, &fields);
        events
    }

    #[test]
    fn events_survive_a_round_trip() {
        let events = two_events();
        let mut rest = &events[..];
        let (site, first) = read(&mut rest).expect("there are two");
        assert_eq!(site, 7);
        assert!(
            decode_fields(first).eq([(0, Value::Text("COMMIT")), (3, Value::Number(u64::MAX))])
        );
        let (site, second) = read(&mut rest).expect("there is another");
        assert_eq!(site, 8);
        assert!(decode_fields(second).eq([(1, Value::Signed(-1)), (2, Value::Flag(true))]));
        assert_eq!(read(&mut rest), None);
    }

    #[test]
    fn truncated_or_malformed_events_end_the_stream() {
        let events = two_events();
        for end in 0..events.len() {
            let mut rest = &events[..end];
            while let Some((_, row)) = read(&mut rest) {
                assert_eq!(decode_fields(row).count(), 2, "a partial event must not be returned");
            }
        }
        let mut nonsense = &[0xff; 40][..];
        assert_eq!(read(&mut nonsense), None);
        assert_eq!(decode_fields(&[0, 9, 0, 0]).count(), 0);
        assert_eq!(decode_fields(&[0, TEXT_TAG, 2, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]).count(), 0);
    }
}

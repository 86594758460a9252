//! Lossless JSON values. Numbers keep their exact value, whatever their notation.

use std::{collections::BTreeMap, fmt};

use anyhow::{Result, anyhow, bail};
use bigdecimal::{BigDecimal, ToPrimitive};
use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};
use serde_json::value::RawValue;

/// The maximum nesting depth of a value. Each level uses stack space.
pub(crate) const DEPTH_MAX: usize = 100;
/// The maximum length of a number, and the maximum magnitude of its exponent. Without them, parsing
/// or printing one number could take hours.
const NUMBER_DIGITS_MAX: u64 = 1000;

/// A JSON value. Equality ignores notation and field order, so `1`, `1.0` and `10e-1` are equal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    /// A number without trailing zeros in its fraction.
    Number(BigDecimal),
    Text(String),
    List(Vec<Json>),
    Object(BTreeMap<String, Json>),
}

/// The fields of an object in their original order, each with its unparsed value.
pub(crate) struct Fields<'a>(pub(crate) Vec<(String, &'a RawValue)>);

impl<'de: 'a, 'a> Deserialize<'de> for Fields<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        /// A visitor that collects all fields of an object, including duplicates.
        struct AllFieldsVisitor;
        impl<'de> Visitor<'de> for AllFieldsVisitor {
            type Value = Vec<(String, &'de RawValue)>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut fields = Vec::new();
                while let Some(field) = map.next_entry()? {
                    fields.push(field);
                }
                Ok(fields)
            }
        }
        deserializer.deserialize_map(AllFieldsVisitor).map(Fields)
    }
}

impl Json {
    /// Converts a raw value that serde has already validated as JSON.
    pub(crate) fn read(raw: &RawValue) -> Result<Self> {
        Json::parse_at_depth(raw.get(), 0)
    }

    /// Converts the JSON in `text`, which is nested `depth` levels deep in the outermost value.
    fn parse_at_depth(text: &str, depth: usize) -> Result<Self> {
        if depth > DEPTH_MAX {
            bail!("a value is nested more than {DEPTH_MAX} levels deep");
        }
        Ok(match text.as_bytes()[0] {
            b'n' => Json::Null,
            b't' => Json::Bool(true),
            b'f' => Json::Bool(false),
            b'"' => Json::Text(serde_json::from_str(text)?),
            b'[' => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                Json::List(
                    items
                        .into_iter()
                        .map(|item| Json::parse_at_depth(item.get(), depth + 1))
                        .collect::<Result<_, _>>()?,
                )
            }
            b'{' => {
                let mut object = BTreeMap::new();
                for (name, value) in serde_json::from_str::<Fields<'_>>(text)?.0 {
                    let value = Json::parse_at_depth(value.get(), depth + 1)?;
                    if object.insert(name.clone(), value).is_some() {
                        bail!("`{name}` appears twice");
                    }
                }
                Json::Object(object)
            }
            _ => Json::parse_number(text)?,
        })
    }

    /// Returns the contents of a JSON string without its quotes, or the JSON text of any other
    /// value.
    pub(crate) fn into_unquoted_string(self) -> String {
        match self {
            Json::Text(text) => text,
            other => other.to_string(),
        }
    }

    /// Returns the items of an array that has exactly two.
    pub(crate) fn as_pair(&self) -> Option<&[Json; 2]> {
        let Json::List(items) = self else { return None };
        items.as_slice().try_into().ok()
    }

    /// Returns the value as a `T`, if it is an integer that fits.
    pub(crate) fn as_integer<T: TryFrom<i128>>(&self) -> Option<T> {
        let Json::Number(number) = self else { return None };
        number.to_i128().filter(|_| number.is_integer())?.try_into().ok()
    }

    /// Parses a number in the syntax of JSON.
    pub(crate) fn parse_number(text: &str) -> Result<Self> {
        // Nearly all numbers are small integers, for which this is much faster.
        if let Ok(integer) = text.parse::<i64>() {
            return Ok(Json::Number(integer.into()));
        }
        (text.len() as u64 <= NUMBER_DIGITS_MAX)
            .then(|| text.parse::<BigDecimal>().ok())
            .flatten()
            .filter(|number| number.fractional_digit_count().unsigned_abs() <= NUMBER_DIGITS_MAX)
            .map(|number| Json::Number(number.normalized()))
            .ok_or_else(|| anyhow!("a number's length or exponent exceeds {NUMBER_DIGITS_MAX}"))
    }
}

impl fmt::Display for Json {
    /// Formats the value as canonical JSON. Two texts are equal if and only if the values are.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |text: &String| serde_json::Value::from(text.as_str()).to_string();
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(flag) => write!(f, "{flag}"),
            Json::Number(number) => number.write_plain_string(f),
            Json::Text(string) => f.write_str(&text(string)),
            Json::List(items) => {
                let items: Vec<_> = items.iter().map(ToString::to_string).collect();
                write!(f, "[{}]", items.join(","))
            }
            Json::Object(fields) => {
                let fields: Vec<_> =
                    fields.iter().map(|(name, value)| format!("{}:{value}", text(name))).collect();
                write!(f, "{{{}}}", fields.join(","))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Json> {
        Json::read(serde_json::from_str(text).expect("it is JSON"))
    }

    /// Goal: two values are equal, and are formatted as the same text, if and only if they differ
    /// at most in notation.
    #[test]
    fn equality_ignores_notation() {
        let kinds: [&[&str]; 12] = [
            &["0", "-0", "0.0", "0e9"],
            &["1", "1.0", "10e-1", "0.1E+1"],
            &["-1", "-1.0"],
            &["100", "1e2"],
            &["100000000000000000001", "100000000000000000001.0"],
            &["100000000000000000002"],
            &["0.1", "1e-1"],
            &["0.10000000000000000001"],
            &["1e400", "10e399"],
            &["\"1\"", r#""\u0031""#],
            &[r#"{"a":1,"b":[2]}"#, r#"{ "b": [2.0], "a": 1 }"#],
            &["null"],
        ];
        let all = || {
            kinds
                .iter()
                .enumerate()
                .flat_map(|(kind, texts)| texts.iter().map(move |text| (kind, *text)))
        };
        for ((one, first), (other, second)) in
            all().flat_map(|one| all().map(move |other| (one, other)))
        {
            let (first, second) = (read(first).expect("a value"), read(second).expect("a value"));
            assert_eq!(first == second, one == other, "{first} and {second}");
            assert_eq!(
                first.to_string() == second.to_string(),
                one == other,
                "{first} and {second}"
            );
        }
        for same in ["0", "-12.5", "0.001", "1200", r#"{"a":[null,true,"é\n"]}"#] {
            assert_eq!(read(same).expect("a value").to_string(), same);
        }
    }

    #[test]
    fn ambiguous_or_huge_values_are_refused() {
        assert!(
            read(r#"{"a":1,"a":2}"#)
                .expect_err("it is ambiguous")
                .to_string()
                .contains("`a` appears twice")
        );
        for huge in ["1e1001", "1e-1001", "1e99999999999999999999", &"1".repeat(1001)] {
            assert!(read(huge).is_err(), "{huge}");
        }
        assert!(read(&format!("{}{}", "[".repeat(101), "]".repeat(101))).is_ok());
        assert!(read(&format!("{}{}", "[".repeat(100_000), "]".repeat(100_000))).is_err());
    }

    #[test]
    fn integers_are_recognized() {
        let whole = |text: &str| read(text).expect("a value").as_integer::<u64>();
        assert_eq!(
            ["7", "7.0", "7e1", "18446744073709551615"].map(whole),
            [Some(7), Some(7), Some(70), Some(u64::MAX)]
        );
        assert_eq!(["7.5", "-1", "18446744073709551616", "1e400", "\"7\""].map(whole), [None; 5]);
    }
}

//! A reader for the JSON that cargo prints.

use std::{iter::Peekable, str::Chars};

/// A JSON value. Numbers, booleans and `null` are kept as they were written.
#[derive(Debug, PartialEq)]
pub(crate) enum Json {
    Literal(String),
    String(String),
    Array(Vec<Json>),
    Object(Vec<(String, Json)>),
}

type Input<'a> = Peekable<Chars<'a>>;

impl Json {
    /// Parses the value at the start of `text`.
    pub(crate) fn parse(text: &str) -> Option<Json> {
        parse_value(&mut text.chars().peekable())
    }

    /// Returns the field `key` of an object.
    pub(crate) fn field(&self, key: &str) -> Option<&Json> {
        let Json::Object(fields) = self else { return None };
        fields.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    /// Returns the field `key` if it is a string.
    pub(crate) fn string(&self, key: &str) -> Option<&str> {
        if let Json::String(text) = self.field(key)? { Some(text) } else { None }
    }

    /// Returns the field `key` if it is a whole number that is not negative.
    pub(crate) fn number(&self, key: &str) -> Option<u64> {
        if let Json::Literal(text) = self.field(key)? { text.parse().ok() } else { None }
    }

    /// Returns the strings among the elements of the field `key`.
    pub(crate) fn strings(&self, key: &str) -> Vec<String> {
        let text =
            |value: &Json| if let Json::String(text) = value { Some(text.clone()) } else { None };
        self.array(key).iter().filter_map(text).collect()
    }

    /// Returns whether the field `key` is `true`.
    pub(crate) fn is_true(&self, key: &str) -> bool {
        matches!(self.field(key), Some(Json::Literal(text)) if text == "true")
    }

    /// Returns the elements of the field `key`, or an empty slice if it is not an array.
    pub(crate) fn array(&self, key: &str) -> &[Json] {
        if let Some(Json::Array(elements)) = self.field(key) { elements } else { &[] }
    }
}

/// Skips white space, then consumes `expected` if it comes next. Returns whether it was consumed.
fn consume_if_next(input: &mut Input<'_>, expected: char) -> bool {
    while input.next_if(char::is_ascii_whitespace).is_some() {}
    input.next_if_eq(&expected).is_some()
}

/// Parses one JSON value. Returns `None` if it is malformed.
fn parse_value(input: &mut Input<'_>) -> Option<Json> {
    if consume_if_next(input, '"') {
        string(input).map(Json::String)
    } else if consume_if_next(input, '[') {
        parse_list(input, ']', parse_value).map(Json::Array)
    } else if consume_if_next(input, '{') {
        parse_list(input, '}', field).map(Json::Object)
    } else {
        let is_literal = |c: &char| c.is_ascii_alphanumeric() || "+-.".contains(*c);
        let text: String = std::iter::from_fn(|| input.next_if(is_literal)).collect();
        (!text.is_empty()).then_some(Json::Literal(text))
    }
}

/// Parses one `"key": value` pair of an object.
fn field(input: &mut Input<'_>) -> Option<(String, Json)> {
    let Json::String(key) = parse_value(input)? else { return None };
    consume_if_next(input, ':').then_some((key, parse_value(input)?))
}

/// Parses comma-separated elements with `element`, up to the closing bracket `end`.
fn parse_list<T>(
    input: &mut Input<'_>,
    end: char,
    element: fn(&mut Input<'_>) -> Option<T>,
) -> Option<Vec<T>> {
    let mut elements = Vec::new();
    while !consume_if_next(input, end) {
        if !elements.is_empty() && !consume_if_next(input, ',') {
            return None;
        }
        elements.push(element(input)?);
    }
    Some(elements)
}

/// Parses a string whose opening quote has been consumed. Surrogate pairs are not supported,
/// because cargo uses `\u` only for control characters.
fn string(input: &mut Input<'_>) -> Option<String> {
    let mut text = String::new();
    loop {
        text.push(match input.next()? {
            '"' => return Some(text),
            '\\' => match input.next()? {
                'b' => '\u{8}',
                'f' => '\u{c}',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'u' => char::from_u32(
                    u32::from_str_radix(&input.take(4).collect::<String>(), 16).ok()?,
                )?,
                other => other,
            },
            other => other,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_values_and_escapes_are_read() {
        let text = r#"{"a": [1, {"b": "x"}, []], "path": "/it's \"ü\"\\\t\u0001", "yes": true, "no": null}"#;
        let json = Json::parse(text).expect("it is JSON");
        assert_eq!(json.string("path"), Some("/it's \"ü\"\\\t\u{1}"));
        assert_eq!(json.array("a")[1].string("b"), Some("x"));
        assert_eq!((json.string("yes"), json.string("no")), (None, None));
    }

    #[test]
    fn broken_text_is_refused() {
        for text in ["", "{", r#"{"a" 1}"#, r#"["a" "b"]"#, r#""open"#] {
            assert_eq!(Json::parse(text), None, "{text}");
        }
    }
}

//! The glob patterns of `KEYS` and `SCAN`.

/// Returns whether a name matches a pattern. `?` matches any byte, `*` any number of bytes, `[a-c]`
/// a byte in the set, and `[^a]` a byte outside it. `\` escapes the next byte.
pub(crate) fn matches(pattern: &[u8], name: &[u8]) -> bool {
    let (mut rest, mut left) = (pattern, name);
    // The pattern after the last `*`, and the part of the name that this `*` has not consumed.
    let mut retry: Option<(&[u8], &[u8])> = None;
    loop {
        if let [b'*', after @ ..] = rest {
            (rest, retry) = (after, Some((after, left)));
            continue;
        }
        if rest.is_empty() && left.is_empty() {
            return true;
        }
        if let Some((&byte, after)) = left.split_first()
            && let Some(next) = match_byte(rest, byte)
        {
            (rest, left) = (next, after);
            continue;
        }
        let Some((after, [_, unconsumed @ ..])) = retry else { return false };
        (rest, left, retry) = (after, unconsumed, Some((after, unconsumed)));
    }
}

/// If the pattern's first element matches `byte`, returns the rest of the pattern.
fn match_byte(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    match pattern {
        [b'?', rest @ ..] => Some(rest),
        [b'[', rest @ ..] => {
            let (is_negated, set) =
                rest.strip_prefix(b"^").map_or((false, rest), |set| (true, set));
            let (is_in, rest) = match_byte_set(set, byte);
            (is_in != is_negated).then_some(rest)
        }
        [b'\\', literal, rest @ ..] | [literal, rest @ ..] => (*literal == byte).then_some(rest),
        [] => None,
    }
}

/// Returns whether a byte is in a `[…]` set, and the pattern after the set.
fn match_byte_set(mut set: &[u8], byte: u8) -> (bool, &[u8]) {
    let mut found = false;
    loop {
        set = match set {
            [] => return (found, set),
            [b']', rest @ ..] => return (found, rest),
            [b'\\', literal, rest @ ..] => {
                found |= *literal == byte;
                rest
            }
            [first, b'-', last, rest @ ..] => {
                found |= (*first.min(last)..=*first.max(last)).contains(&byte);
                rest
            }
            [literal, rest @ ..] => {
                found |= *literal == byte;
                rest
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_in_redis() {
        for (pattern, name, expected) in [
            ("*", "", true),
            ("h?llo", "hello", true),
            ("h?llo", "hllo", false),
            ("h*llo", "heeeello", true),
            ("*a*b", "xaxbxb", true),
            ("*a*b", "xaxbx", false),
            ("h[ae]llo", "hallo", true),
            ("h[ae]llo", "hillo", false),
            ("h[^e]llo", "hello", false),
            ("h[a-c]llo", "hbllo", true),
            ("h\\*llo", "h*llo", true),
            ("h\\*llo", "hello", false),
            ("[\\]]", "]", true),
            ("a", "ab", false),
            ("", "", true),
        ] {
            assert_eq!(matches(pattern.as_bytes(), name.as_bytes()), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn many_stars_do_not_cause_exponential_backtracking() {
        assert!(!matches("*a".repeat(50).as_bytes(), "b".repeat(5000).as_bytes()));
    }
}

//! Patterns of names, as `KEYS` and `SCAN` take them.

/// Whether a name fits a pattern: `?` is any byte, `*` any number of them, `[a-c]` one of these, `[^a]` none, and `\`
/// takes what follows as it is.
pub(super) fn fits(pattern: &[u8], name: &[u8]) -> bool {
    let (mut rest, mut left) = (pattern, name);
    // Behind the last `*`, and what of the name it has not swallowed yet.
    let mut retry: Option<(&[u8], &[u8])> = None;
    loop {
        if let [b'*', behind @ ..] = rest {
            (rest, retry) = (behind, Some((behind, left)));
            continue;
        }
        if rest.is_empty() && left.is_empty() {
            return true;
        }
        if let Some((&byte, behind)) = left.split_first()
            && let Some(next) = one(rest, byte)
        {
            (rest, left) = (next, behind);
            continue;
        }
        let Some((behind, [_, swallowed @ ..])) = retry else { return false };
        (rest, left, retry) = (behind, swallowed, Some((behind, swallowed)));
    }
}

/// What of the pattern is left when its beginning fits a byte.
fn one(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    match pattern {
        [b'?', rest @ ..] => Some(rest),
        [b'[', rest @ ..] => {
            let (is_not, set) = rest.strip_prefix(b"^").map_or((false, rest), |set| (true, set));
            let (is_in, rest) = is_in(set, byte);
            (is_in != is_not).then_some(rest)
        }
        [b'\\', literal, rest @ ..] | [literal, rest @ ..] => (*literal == byte).then_some(rest),
        [] => None,
    }
}

/// Whether a byte is in a set; and what stands behind the set.
fn is_in(mut set: &[u8], byte: u8) -> (bool, &[u8]) {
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
    fn patterns_fit_what_redis_says() {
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
            assert_eq!(fits(pattern.as_bytes(), name.as_bytes()), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn many_stars_take_no_longer() {
        assert!(!fits("*a".repeat(50).as_bytes(), "b".repeat(5000).as_bytes()));
    }
}

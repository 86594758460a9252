//! Shortens and escapes text for the page.

/// The longest text of an operation or a state on the chart, in characters.
pub(super) const CHART_TEXT_LENGTH_MAX: usize = 160;

/// The longest text in the explanation, in characters.
pub(super) const EXPLANATION_TEXT_LENGTH_MAX: usize = 20_000;

/// Returns the text, or its two ends with a note on how much was omitted. More of the end is kept,
/// because that is where growing values differ.
pub(super) fn abbreviate(text: &str, characters_max: usize) -> String {
    let characters = text.chars().count();
    if characters <= characters_max {
        return text.to_owned();
    }
    let (front, back) = (characters_max / 3, characters_max / 2);
    let start: String = text.chars().take(front).collect();
    let end: String = text.chars().skip(characters - back).collect();
    format!("{start} … {} characters … {end}", characters - front - back)
}

/// Escapes JSON for an HTML script element. Without `<`, it cannot contain `</script>` or `<!--`.
pub(super) fn escape_for_script_element(json: &str) -> String {
    json.replace('<', "\\u003c")
}

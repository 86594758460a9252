//! Converts a text to the various encodings and line endings that editors, Windows and spreadsheets
//! produce.

/// Returns the name and the bytes of each encoding of `text`.
pub fn text_in_each_encoding(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let marked = format!("\u{FEFF}{text}");
    let wide = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect();
    vec![
        ("as it is", text.into()),
        ("with a byte order mark", marked.clone().into()),
        ("UTF-16, low byte first", wide(u16::to_le_bytes)),
        ("UTF-16, high byte first", wide(u16::to_be_bytes)),
        ("with CRLF line endings", text.replace('\n', "\r\n").into()),
        ("with CR line endings", text.replace('\n', "\r").into()),
        ("with blank lines", format!("\n{}\n \t\r\n", text.replace('\n', "\n\n")).into()),
        ("without a last line end", text.trim_end().into()),
    ]
}

//! The colours of events.

use console::{Color, Style};

/// Returns the colour of a topic.
pub(super) fn topic_style(topic: &str) -> Style {
    let color = match topic {
        "TIMER" => Color::White,
        "VOTE" => Color::Yellow,
        "LEADER" | "APP" => Color::Green,
        "TERM" => Color::Magenta,
        "LOG" | "RPC" => Color::Blue,
        "COMMIT" => Color::Cyan,
        "APPLY" => Color::Color256(37),
        "PERSIST" => Color::Color256(244),
        "SNAP" => Color::Color256(140),
        "NET" => Color::Color256(240),
        "CRASH" | "PROC" => Color::Red,
        "CLIENT" => Color::Color256(215),
        "SHARD" => Color::Color256(78),
        _ => Color::White,
    };
    let style = Style::new().fg(color);
    if matches!(topic, "LEADER" | "CRASH" | "TEST") { style.bold() } else { style }
}

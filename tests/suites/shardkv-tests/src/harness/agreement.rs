//! Summarises a group in a failure report, in one line if its servers agree.

/// Merges the status lines of one group's servers into a single line if they differ only in the
/// role.
pub(crate) fn merge_status_lines(lines: Vec<String>) -> Vec<String> {
    if lines.len() > 1 && lines.iter().all(|line| line.ends_with(": dead")) {
        return vec![format!("{} servers: dead", lines.len())];
    }
    let parts: Option<Vec<_>> = lines.iter().map(|line| split_status_line(line)).collect();
    let Some(parts) = parts.filter(|parts| parts.len() > 1) else { return lines };
    let (_, _, state) = parts[0];
    if parts.iter().any(|(.., other)| *other != state) {
        return lines;
    }
    let leaders: Vec<&str> =
        parts.iter().filter(|(_, role, _)| *role == "leader").map(|(server, ..)| *server).collect();
    let leader = match leaders[..] {
        [] => "nobody leads".to_owned(),
        _ => format!("{} leads", leaders.join(" and ")),
    };
    vec![format!("all {} servers, {leader}: {state}", parts.len())]
}

/// Splits a line such as `server 1: leader term 3, …` into server, role and state.
fn split_status_line(line: &str) -> Option<(&str, &str, &str)> {
    let (server, status) = line.split_once(": ")?;
    let (role, state) = status.split_once(' ')?;
    matches!(role, "leader" | "follower" | "candidate").then_some((
        server,
        role,
        state.trim_start(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merge_lines(lines: &[&str]) -> Vec<String> {
        merge_status_lines(lines.iter().map(|&line| line.to_owned()).collect())
    }

    #[test]
    fn servers_that_agree_are_merged_into_one_line() {
        let agreed =
            ["server 0: follower  term 2, committed 9", "server 1: leader    term 2, committed 9"];
        assert_eq!(merge_lines(&agreed), ["all 2 servers, server 1 leads: term 2, committed 9"]);
    }

    #[test]
    fn a_server_that_differs_is_shown() {
        let behind =
            ["server 0: follower  term 2, committed 8", "server 1: leader    term 2, committed 9"];
        assert_eq!(merge_lines(&behind), behind);
        let dead = ["server 0: dead", "server 1: dead"];
        assert_eq!(merge_lines(&dead), ["2 servers: dead"]);
        assert_eq!(merge_lines(&behind[..1]), behind[..1]);
    }
}

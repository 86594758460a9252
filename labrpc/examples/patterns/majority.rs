//! Asking all peers: a draft is printed as soon as a majority of the proofreaders approve it.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::time::sleep;

/// Stands for the RPC client of one peer.
#[derive(Clone, Copy)]
pub struct Proofreader {
    /// How long a call takes.
    pub delay: Duration,
    /// The result of every call.
    pub reply: Result<bool, NoReply>,
}

/// The error of a call whose request or reply was lost.
#[derive(Clone, Copy, PartialEq)]
pub struct NoReply;

impl Proofreader {
    async fn approves(self, _draft: u64) -> Result<bool, NoReply> {
        sleep(self.delay).await;
        self.reply
    }
}

/// An editor. Clones are handles to the same one.
#[derive(Clone)]
pub struct Editor {
    readers: Arc<[Proofreader]>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    draft: u64,
    approvals: usize,
    printed: Vec<u64>,
}

impl Editor {
    /// Creates an editor who has no draft yet.
    pub fn make(readers: &[Proofreader]) -> Self {
        Self { readers: readers.into(), state: Arc::default() }
    }

    /// Replaces the current draft, and asks all proofreaders about the new one.
    pub fn circulate_new_draft(&self) {
        let mut state = self.state.lock().unwrap();
        state.draft += 1;
        state.approvals = 0;
        for &reader in self.readers.iter() {
            let (editor, draft) = (self.clone(), state.draft);
            tokio::spawn(async move {
                if reader.approves(draft).await == Ok(true) {
                    editor.count_approval(draft);
                }
            });
        }
    }

    fn count_approval(&self, draft: u64) {
        let mut state = self.state.lock().unwrap();
        if state.draft != draft {
            return; // The reply is about a draft that has been replaced.
        }
        state.approvals += 1;
        if state.approvals == self.readers.len() / 2 + 1 {
            state.printed.push(draft);
        }
    }

    /// Returns the drafts that have been printed.
    pub fn printed(&self) -> Vec<u64> {
        self.state.lock().unwrap().printed.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reader(seconds: u64, reply: Result<bool, NoReply>) -> Proofreader {
        Proofreader { delay: Duration::from_secs(seconds), reply }
    }

    #[tokio::test(start_paused = true)]
    async fn a_majority_acts_once_and_does_not_wait_for_the_rest() {
        let editor = Editor::make(&[60, 1, 2].map(|seconds| reader(seconds, Ok(true))));
        editor.circulate_new_draft();
        sleep(Duration::from_secs(3)).await;
        assert_eq!(editor.printed(), [1]);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(editor.printed(), [1]);
    }

    #[tokio::test(start_paused = true)]
    async fn refusals_and_lost_calls_do_not_count() {
        let editor = Editor::make(&[Ok(true), Ok(false), Err(NoReply)].map(|r| reader(1, r)));
        editor.circulate_new_draft();
        sleep(Duration::from_secs(60)).await;
        assert_eq!(editor.printed(), []);
    }

    /// The only approving reader answers twice after the second draft exists, once for each draft.
    #[tokio::test(start_paused = true)]
    async fn a_late_approval_does_not_count_for_a_newer_draft() {
        let editor = Editor::make(&[Ok(true), Ok(false), Ok(false)].map(|r| reader(5, r)));
        editor.circulate_new_draft();
        sleep(Duration::from_secs(1)).await;
        editor.circulate_new_draft();
        sleep(Duration::from_secs(60)).await;
        assert_eq!(editor.printed(), []);
    }
}

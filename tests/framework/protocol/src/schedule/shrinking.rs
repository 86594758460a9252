//! Delta debugging: from a list that does something to a short one that still does.
//!
//! Zeller and Hildebrandt (2002) take parts out, large ones first, then smaller ones, until no single item can go. What is left need not be the
//! shortest list there is, but nothing in it is superfluous. Here several parts are tried at the same time, each by itself; the first in their order that
//! can go goes, so that the result does not depend on which answer comes first.

/// A list on its way to be short.
#[derive(Clone, Debug)]
pub struct Shrinking<T> {
    kept: Vec<T>,
    /// So many items are taken out at once.
    size: usize,
    /// Where the next part begins that has not been tried.
    at: usize,
    /// Something could go since the size is this: then another round is worth it.
    has_gone: bool,
}

impl<T: Clone> Shrinking<T> {
    /// Begins with a list that does what is wanted.
    pub fn new(kept: Vec<T>) -> Self {
        let size = kept.len().max(1);
        Shrinking { kept, size, at: 0, has_gone: false }
    }

    /// What is left so far. It does what the whole did.
    pub fn kept(&self) -> &[T] {
        &self.kept
    }

    /// The next shorter lists to try, at most so many. None: no single item can go.
    pub fn candidates(&self, at_most: usize) -> Vec<Vec<T>> {
        let starts = (self.at..self.kept.len()).step_by(self.size).take(at_most);
        starts.map(|start| self.without(start)).collect()
    }

    fn without(&self, start: usize) -> Vec<T> {
        let end = (start + self.size).min(self.kept.len());
        [&self.kept[..start], &self.kept[end..]].concat()
    }

    /// Takes in what became of the last `tried` candidates: the place of the first that still does what is wanted.
    pub fn learn(&mut self, tried: usize, first: Option<usize>) {
        match first {
            Some(candidate) => {
                self.at += candidate * self.size;
                self.kept = self.without(self.at);
                self.has_gone = true;
            }
            None => self.at += tried * self.size,
        }
        if self.at >= self.kept.len() {
            self.next_round();
        }
    }

    fn next_round(&mut self) {
        let is_over = self.size == 1 && !self.has_gone;
        if is_over {
            return;
        }
        self.size = self.size.div_ceil(2).min(self.kept.len().max(1));
        (self.at, self.has_gone) = (0, false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Shrinks 0..100 with so many tries at a time; returns what is left, and how many tries that took.
    fn shrink(at_once: usize, will_do: impl Fn(&[u32]) -> bool) -> (Vec<u32>, usize) {
        let (mut shrinking, mut tries) = (Shrinking::new((0..100).collect()), 0);
        loop {
            let candidates = shrinking.candidates(at_once);
            if candidates.is_empty() {
                return (shrinking.kept().to_vec(), tries);
            }
            tries += candidates.len();
            shrinking.learn(candidates.len(), candidates.iter().position(|candidate| will_do(candidate)));
        }
    }

    #[test]
    fn what_matters_stays_and_nothing_else() {
        for at_once in [1, 2, 7] {
            for wanted in [&[][..], &[0], &[99], &[17, 18], &[3, 50, 97]] {
                let (left, tries) = shrink(at_once, |list| wanted.iter().all(|one| list.contains(one)));
                assert_eq!(left, wanted);
                assert!(tries < 200, "{tries} tries for {wanted:?}");
            }
        }
    }

    #[test]
    fn no_single_item_can_go_in_the_end() {
        // Any three odd numbers will do.
        let will_do = |list: &[u32]| list.iter().filter(|one| *one % 2 == 1).count() >= 3;
        let (left, _) = shrink(2, will_do);
        assert!(left.len() == 3 && will_do(&left), "{left:?}");
        // Each third number must stay, and one that follows it can only go when its neighbour has gone.
        let thirds: Vec<u32> = (0..100).step_by(3).collect();
        let (left, _) = shrink(2, |list| {
            thirds.iter().all(|one| list.contains(one))
                && list.iter().all(|one| one % 3 != 2 || list.contains(&(one - 1)))
        });
        assert_eq!(left, thirds);
    }
}

//! Delta debugging, which reduces a list with some property to a short list that still has it.
//!
//! The algorithm of Zeller and Hildebrandt (2002) removes chunks, first large and then smaller
//! ones, until no single item can be removed. The result may not be the shortest possible list, but
//! every item in it is needed. This implementation tries several removals in parallel, each on its
//! own. It accepts the first successful one in list order, so the result does not depend on which
//! trial finishes first.

/// A list that is being shrunk.
#[derive(Clone, Debug)]
pub struct ListShrinker<T> {
    kept: Vec<T>,
    /// The number of items that are removed at once.
    size: usize,
    /// The start of the next chunk to try.
    at: usize,
    /// Whether a chunk was removed in this pass over the list, in which case another pass is
    /// worthwhile.
    has_gone: bool,
}

impl<T: Clone> ListShrinker<T> {
    /// Starts to shrink `kept`, which must have the property to preserve, such as reproducing a
    /// failure.
    pub fn new(kept: Vec<T>) -> Self {
        let size = kept.len().max(1);
        ListShrinker { kept, size, at: 0, has_gone: false }
    }

    /// Returns the shortest list found so far that has the property to preserve.
    pub fn shortest_list(&self) -> &[T] {
        &self.kept
    }

    /// Returns up to `at_most` shorter lists to try next. The result is empty when no single item
    /// can be removed.
    pub fn candidates(&self, at_most: usize) -> Vec<Vec<T>> {
        let starts = (self.at..self.kept.len()).step_by(self.size).take(at_most);
        starts.map(|start| self.without_chunk_at(start)).collect()
    }

    /// Returns a copy of the list without the chunk that begins at `start`.
    fn without_chunk_at(&self, start: usize) -> Vec<T> {
        let end = (start + self.size).min(self.kept.len());
        [&self.kept[..start], &self.kept[end..]].concat()
    }

    /// Records the outcome of the last `tried` candidates. `first` is the index of the first
    /// candidate that still has the property.
    pub fn record_outcome(&mut self, tried: usize, first: Option<usize>) {
        match first {
            Some(candidate) => {
                self.at += candidate * self.size;
                self.kept = self.without_chunk_at(self.at);
                self.has_gone = true;
            }
            None => self.at += tried * self.size,
        }
        if self.at >= self.kept.len() {
            self.start_next_pass();
        }
    }

    /// Starts another pass over the list with smaller chunks, unless the last pass tried single
    /// items and removed none.
    fn start_next_pass(&mut self) {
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

    /// Shrinks 0..100 with `at_once` trials at a time. Returns the remaining items and the number
    /// of trials.
    fn shrink(at_once: usize, will_do: impl Fn(&[u32]) -> bool) -> (Vec<u32>, usize) {
        let (mut shrinking, mut tries) = (ListShrinker::new((0..100).collect()), 0);
        loop {
            let candidates = shrinking.candidates(at_once);
            if candidates.is_empty() {
                return (shrinking.shortest_list().to_vec(), tries);
            }
            tries += candidates.len();
            shrinking.record_outcome(
                candidates.len(),
                candidates.iter().position(|candidate| will_do(candidate)),
            );
        }
    }

    #[test]
    fn only_the_needed_items_remain() {
        for at_once in [1, 2, 7] {
            for wanted in [&[][..], &[0], &[99], &[17, 18], &[3, 50, 97]] {
                let (left, tries) =
                    shrink(at_once, |list| wanted.iter().all(|one| list.contains(one)));
                assert_eq!(left, wanted);
                assert!(tries < 200, "{tries} tries for {wanted:?}");
            }
        }
    }

    #[test]
    fn no_single_item_can_be_removed_from_the_result() {
        // The property to preserve is that the list has at least three odd numbers.
        let will_do = |list: &[u32]| list.iter().filter(|one| *one % 2 == 1).count() >= 3;
        let (left, _) = shrink(2, will_do);
        assert!(left.len() == 3 && will_do(&left), "{left:?}");
        // Multiples of 3 must stay. A number 3n + 1 can be removed only after 3n + 2 has been
        // removed, so one pass over the list may not be enough.
        let thirds: Vec<u32> = (0..100).step_by(3).collect();
        let (left, _) = shrink(2, |list| {
            thirds.iter().all(|one| list.contains(one))
                && list.iter().all(|one| one % 3 != 2 || list.contains(&(one - 1)))
        });
        assert_eq!(left, thirds);
    }
}

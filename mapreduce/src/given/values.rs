//! Stores any number of values for one key in two allocations.

/// The values of one key, in the order in which they were pushed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Values {
    text: String,
    lengths: Vec<u32>,
}

impl Values {
    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.lengths.len()
    }

    /// Returns whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.lengths.is_empty()
    }

    /// Iterates over the values, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        let mut end = 0;
        self.lengths.iter().map(move |length| {
            let start = end;
            end += *length as usize;
            &self.text[start..end]
        })
    }

    /// Returns the values in byte order.
    pub fn sorted(&self) -> Vec<&str> {
        let mut values: Vec<&str> = self.iter().collect();
        values.sort_unstable();
        values
    }

    /// Adds a value.
    ///
    /// # Panics
    /// Panics if the value is 4 GiB or larger. Intermediate files could not store it either.
    #[inline]
    pub fn push(&mut self, value: &str) {
        self.text.push_str(value);
        self.lengths.push(length(value));
    }

    /// Merges `times` occurrences of `value` into the single stored value, creating that value if
    /// there is none. `combine` is the application's `Combiner`, whose type is spelled out so that
    /// this module does not depend on applications.
    #[inline]
    pub fn merge(
        &mut self,
        value: &str,
        mut times: u64,
        combine: impl FnOnce(&mut String, &str, u64),
    ) {
        if self.lengths.is_empty() {
            self.push(value);
            times -= 1;
        }
        if times > 0 {
            combine(&mut self.text, value, times);
        }
        self.lengths[0] = length(&self.text);
    }

    /// Removes all values, and keeps the allocations.
    #[inline]
    pub fn clear(&mut self) {
        self.text.clear();
        self.lengths.clear();
    }
}

/// Returns the length of a key or a value in its stored form.
#[inline]
pub(crate) fn length(text: &str) -> u32 {
    u32::try_from(text.len()).expect("keys and values are smaller than 4 GiB")
}

impl<'a> FromIterator<&'a str> for Values {
    fn from_iter<I: IntoIterator<Item = &'a str>>(items: I) -> Self {
        let mut values = Values::default();
        items.into_iter().for_each(|value| values.push(value));
        values
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_come_back_as_they_were() {
        let values: Values = ["b", "", "a c\n", "é"].into_iter().collect();
        assert_eq!(values.len(), 4);
        assert_eq!(values.iter().collect::<Vec<_>>(), ["b", "", "a c\n", "é"]);
        assert_eq!(values.sorted(), ["", "a c\n", "b", "é"]);
    }

    #[test]
    fn merging_leaves_a_single_value() {
        let mut values = Values::default();
        for value in ["a", "b", "c"] {
            values.merge(value, 1, |so_far, value, _| so_far.insert_str(0, value));
        }
        assert_eq!(values.iter().collect::<Vec<_>>(), ["cba"]);
    }
}

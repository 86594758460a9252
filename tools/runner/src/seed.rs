//! Chooses a seed if the user has not given one.

/// Returns a random seed that is short enough to type. It is also exact in every JSON reader,
/// including those that use floating point and are exact only up to 2^53.
pub fn random() -> u64 {
    u64::from(rand::random::<u32>())
}

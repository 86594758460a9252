//! The size limits of commands, values and replies. They count bytes as a Redis client sees them.

/// The largest command or transaction. It is one log entry, of which a server holds several copies.
pub(super) const COMMAND_BYTES_MAX: usize = 32 << 20;
/// The most arguments in a command or transaction. Even an empty one takes memory.
pub(super) const ARGUMENTS_MAX: usize = 1 << 20;

// The state machine applies the next three. A change would make it replay old logs differently, so
// it needs a new kind of step.

/// The largest value.
pub(super) const VALUE_BYTES_MAX: usize = 32 << 20;
/// The most bytes of keys and values in one reply.
pub(super) const REPLY_BYTES_MAX: usize = 32 << 20;
/// The same for a reply that is held in memory together with those of other pipelined commands.
pub(super) const PIPELINED_REPLY_BYTES_MAX: usize = 64 << 10;

pub(super) const TRANSACTION_TOO_LARGE: &str =
    "ERR transaction would exceed 32 MiB or 1048576 arguments";
pub(super) const VALUE_TOO_LARGE: &str = "ERR value would exceed 32 MiB";
pub(super) const REPLY_TOO_LARGE: &str = "ERR reply would exceed 32 MiB";
pub(super) const TOO_MANY_KEYS: &str = "ERR the names of all keys exceed 32 MiB: use SCAN";

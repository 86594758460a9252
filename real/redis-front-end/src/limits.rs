//! The size limits of commands, values and replies. They count bytes as a Redis client sees them.

/// The maximum size of a command or transaction. Each becomes one log entry, of which a server
/// holds several copies.
pub const COMMAND_BYTES_MAX: usize = 32 << 20;
/// The maximum number of arguments in a command or transaction. Even an empty argument takes
/// memory.
pub const ARGUMENTS_MAX: usize = 1 << 20;

// The state machine enforces the next three limits. Changing one would make it replay old logs
// differently, so such a change needs a new kind of step.

/// The maximum size of a stored value.
pub const VALUE_BYTES_MAX: usize = 32 << 20;
/// The maximum total size of the keys and values in one reply.
pub const REPLY_BYTES_MAX: usize = 32 << 20;
/// The largest reply that is held in memory together with those of other pipelined commands.
pub const PIPELINED_REPLY_BYTES_MAX: usize = 64 << 10;

pub(crate) const TRANSACTION_TOO_LARGE: &str =
    "ERR transaction would exceed 32 MiB or 1048576 arguments";
/// The reply to an append that would exceed [`VALUE_BYTES_MAX`].
pub const VALUE_TOO_LARGE: &str = "ERR value would exceed 32 MiB";
/// The result of a step that would exceed [`REPLY_BYTES_MAX`].
pub const REPLY_TOO_LARGE: &str = "ERR reply would exceed 32 MiB";
/// The reply to a write that was not executed for lack of space.
pub const STORE_FULL: &str =
    "OOM this store is full: its keys and values have reached --store-bytes-max";
pub(crate) const TOO_MANY_KEYS: &str = "ERR the names of all keys exceed 32 MiB: use SCAN";

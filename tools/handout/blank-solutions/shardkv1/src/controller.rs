//! The controller, which changes the configuration and moves shards accordingly.

use crate::{MakeEnd, shardcfg::ShardConfig};

/// A controller. It is a client of the groups and of Lab 2's server, in which it stores the
/// configuration under keys of your choice. It and the futures of its methods must be `Send`.
pub struct ShardCtrler {
    // Your fields here.
}

impl ShardCtrler {
    /// Creates a controller. `kvsrv1::Clerk::new(make_end(shardcfg::CONFIG_SERVER))` is a client of
    /// the server that stores the configuration.
    pub fn new(make_end: MakeEnd) -> ShardCtrler {
        let _ = make_end;
        ShardCtrler {}
    }

    /// Stores the first configuration, without contacting any group (5A). It is called once per
    /// test.
    pub async fn init_config(&mut self, config: ShardConfig) {
        let _ = config;
        todo!("ShardCtrler::init_config")
    }

    /// Returns the latest configuration whose shards have all been moved (5A). It does not wait for
    /// a change that is in progress.
    pub async fn query(&mut self) -> ShardConfig {
        todo!("ShardCtrler::query")
    }

    /// Moves the shards whose group differs in `new`, makes `new` the current configuration, and
    /// only then returns (5A). It waits while a group that it needs is down.
    ///
    /// `new.num` is one more than the number that the caller last got from `query`. If another
    /// controller has already claimed that number for its own configuration, `new` must have no
    /// effect, but this method must still return (5C).
    pub async fn change_config_to(&mut self, new: ShardConfig) {
        let _ = new;
        todo!("ShardCtrler::change_config_to")
    }

    /// Completes a change that another controller has begun, if there is one (5B). The other
    /// methods must also work if this has never been called.
    pub async fn init_controller(&mut self) {
        todo!("ShardCtrler::init_controller")
    }
}

//! Sends encoded calls over a channel, and answers each in its own task, as an RPC server would.

use openraft::raft::AppendEntriesRequest;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::{mpsc, oneshot};

use super::{Put, Server, Types};

/// A request to a server.
#[derive(Serialize, Deserialize)]
pub(super) enum Call {
    Append(AppendEntriesRequest<Types>),
    Write(Put),
}

/// A connection to one server.
#[derive(Clone)]
pub(super) struct Channel(mpsc::UnboundedSender<(Vec<u8>, oneshot::Sender<Vec<u8>>)>);

impl Channel {
    /// Opens a connection to `server`, and spawns the task that answers its calls.
    pub(super) fn connect(server: Server) -> Channel {
        let (sender, mut calls) = mpsc::unbounded_channel::<(Vec<u8>, oneshot::Sender<Vec<u8>>)>();
        tokio::spawn(async move {
            while let Some((call, answer_to)) = calls.recv().await {
                let server = server.clone();
                // The send fails if the caller has stopped waiting, which is harmless.
                tokio::spawn(async move { answer_to.send(handle_call(&server, &call).await).ok() });
            }
        });
        Channel(sender)
    }

    pub(super) async fn call<T: DeserializeOwned>(&self, call: &Call) -> T {
        let (answer_to, answer) = oneshot::channel();
        self.0
            .send((labgob::encode(call).expect("a call can be encoded"), answer_to))
            .expect("the server is running");
        labgob::decode(&answer.await.expect("the server replies")).expect("a whole answer")
    }
}

/// Decodes a call, executes it on `server`, and returns the encoded reply.
async fn handle_call(server: &Server, call: &[u8]) -> Vec<u8> {
    let encoded = match labgob::decode(call).expect("a whole call") {
        Call::Append(request) => {
            labgob::encode(&server.append_entries(request).await.expect("the server is running"))
        }
        Call::Write(put) => labgob::encode(
            &server.client_write(put).await.expect("the leader does not change").data,
        ),
    };
    encoded.expect("an answer can be encoded")
}

//! Like `tokio::task`, but every task that is started here is tracked.

use std::{
    fmt,
    future::Future,
    ops::{Deref, DerefMut},
    task::{Context, Poll},
};

use real::runtime::Handle;
#[doc(no_inline)]
pub use real::task::*;

use crate::tasks::{track_blocking_task, track_spawned_task};

/// Spawns a task, which is attributed to the server that spawns it.
#[track_caller]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    real::spawn(track_spawned_task(erase_type(future)))
}

/// Boxes the future, so that all futures with the same output have one type. The compiler generates
/// about a hundred of tokio's functions for each spawned type, which takes longer than compiling
/// the future itself. A release build avoids the allocation instead.
#[cfg(debug_assertions)]
fn erase_type<T>(
    future: impl Future<Output = T> + Send + 'static,
) -> std::pin::Pin<Box<dyn Future<Output = T> + Send>> {
    Box::pin(future)
}

#[cfg(not(debug_assertions))]
fn erase_type<F>(future: F) -> F {
    future
}

/// Spawns a task that stays on this thread, inside a [`LocalSet`].
#[track_caller]
pub fn spawn_local<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + 'static,
    F::Output: 'static,
{
    real::task::spawn_local(track_spawned_task(future))
}

/// Runs a function on a thread where it may block. The paused clock stands still until it returns.
#[track_caller]
pub fn spawn_blocking<F, R>(work: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    real::task::spawn_blocking(track_blocking_task(work))
}

/// A set of tasks that are awaited together, with the methods of [`real::task::JoinSet`]. For a
/// library that takes tokio's own type, convert the set with `into()`.
pub struct JoinSet<T>(real::task::JoinSet<T>);

impl<T> JoinSet<T> {
    /// Creates an empty set.
    pub fn new() -> Self {
        Self(real::task::JoinSet::new())
    }

    /// Returns the number of tasks in this set.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether this set contains no tasks.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T: 'static> JoinSet<T> {
    /// Spawns a task in this set.
    #[track_caller]
    pub fn spawn<F>(&mut self, task: F) -> AbortHandle
    where
        F: Future<Output = T> + Send + 'static,
        T: Send,
    {
        self.0.spawn(track_spawned_task(erase_type(task)))
    }

    /// Spawns a task in this set on the given runtime.
    #[track_caller]
    pub fn spawn_on<F>(&mut self, task: F, handle: &Handle) -> AbortHandle
    where
        F: Future<Output = T> + Send + 'static,
        T: Send,
    {
        self.0.spawn_on(track_spawned_task(erase_type(task)), handle)
    }

    /// Spawns a task in this set that stays on this thread.
    #[track_caller]
    pub fn spawn_local<F>(&mut self, task: F) -> AbortHandle
    where
        F: Future<Output = T> + 'static,
    {
        self.0.spawn_local(track_spawned_task(task))
    }

    /// Spawns a task in this set on the given `LocalSet`.
    #[track_caller]
    pub fn spawn_local_on<F>(&mut self, task: F, local_set: &LocalSet) -> AbortHandle
    where
        F: Future<Output = T> + 'static,
    {
        self.0.spawn_local_on(track_spawned_task(task), local_set)
    }

    /// Runs a function in this set, on a thread where it may block.
    #[track_caller]
    pub fn spawn_blocking<F>(&mut self, work: F) -> AbortHandle
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send,
    {
        self.0.spawn_blocking(track_blocking_task(work))
    }

    /// Runs a function in this set, on a thread of the given runtime where it may block.
    #[track_caller]
    pub fn spawn_blocking_on<F>(&mut self, work: F, handle: &Handle) -> AbortHandle
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send,
    {
        self.0.spawn_blocking_on(track_blocking_task(work), handle)
    }

    /// Waits for any task to end and returns its result, or `None` if the set is empty.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await
    }

    /// Like [`Self::join_next`], but also returns the task's ID.
    pub async fn join_next_with_id(&mut self) -> Option<Result<(Id, T), JoinError>> {
        self.0.join_next_with_id().await
    }

    /// Returns the result of a task that has already ended, if there is one.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next()
    }

    /// Like [`Self::try_join_next`], but also returns the task's ID.
    pub fn try_join_next_with_id(&mut self) -> Option<Result<(Id, T), JoinError>> {
        self.0.try_join_next_with_id()
    }

    /// Polls for any task to end.
    pub fn poll_join_next(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<T, JoinError>>> {
        self.0.poll_join_next(context)
    }

    /// Like [`Self::poll_join_next`], but also returns the task's ID.
    pub fn poll_join_next_with_id(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<(Id, T), JoinError>>> {
        self.0.poll_join_next_with_id(context)
    }

    /// Aborts all tasks and waits until they have ended.
    pub async fn shutdown(&mut self) {
        self.0.shutdown().await;
    }

    /// Aborts all tasks. They stay in the set until they are joined.
    pub fn abort_all(&mut self) {
        self.0.abort_all();
    }

    /// Removes all tasks from the set and lets them continue.
    pub fn detach_all(&mut self) {
        self.0.detach_all();
    }

    /// Waits for all tasks and returns their outputs.
    ///
    /// # Panics
    /// Panics if any of the tasks panicked.
    pub async fn join_all(self) -> Vec<T> {
        self.0.join_all().await
    }
}

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> fmt::Debug for JoinSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<T> From<JoinSet<T>> for real::task::JoinSet<T> {
    fn from(set: JoinSet<T>) -> Self {
        set.0
    }
}

impl<T> Deref for JoinSet<T> {
    type Target = real::task::JoinSet<T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for JoinSet<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> Extend<F> for JoinSet<T> {
    fn extend<I: IntoIterator<Item = F>>(&mut self, tasks: I) {
        self.0.extend(tasks.into_iter().map(track_spawned_task));
    }
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> FromIterator<F> for JoinSet<T> {
    fn from_iter<I: IntoIterator<Item = F>>(tasks: I) -> Self {
        Self(tasks.into_iter().map(track_spawned_task).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};

    use super::*;

    /// A path such as `JoinSet::abort_all` does not find a method through `Deref`.
    #[real::test(crate = "real")]
    async fn the_methods_of_a_join_set_can_be_called_by_their_paths() {
        let mut set: JoinSet<u8> = (0..3).map(|_| async { 7 }).collect();
        assert_eq!(JoinSet::len(&set), 3);
        assert!(matches!(JoinSet::join_next(&mut set).await, Some(Ok(7))));
        assert!(matches!(JoinSet::join_next_with_id(&mut set).await, Some(Ok((_, 7)))));
        assert!(matches!(poll_fn(|cx| JoinSet::poll_join_next(&mut set, cx)).await, Some(Ok(7))));
        set.spawn(pending());
        assert!(JoinSet::try_join_next(&mut set).is_none());
        JoinSet::abort_all(&mut set);
        let aborted = real::task::JoinSet::from(set).join_next().await;
        assert!(matches!(aborted, Some(Err(error)) if error.is_cancelled()));
    }

    /// Grading ignores the features that a student's manifest asks for.
    #[real::test(crate = "real")]
    async fn files_and_standard_streams_need_no_feature() {
        let manifest = crate::fs::read_to_string("Cargo.toml").await.expect("it is readable");
        assert!(manifest.contains("known-tokio"));
        crate::io::AsyncWriteExt::flush(&mut crate::io::stdout()).await.expect("it is open");
    }
}

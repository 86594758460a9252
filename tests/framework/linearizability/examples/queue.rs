//! A custom model for a queue. Two clients use a queue, their operations are recorded, and the
//! checker decides whether it behaved like one.
//!
//! `cargo run -p linearizability --example queue` prints the verdict, and writes a page that shows
//! the history.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
};

use linearizability::{Budget, Caption, Model, Operation, Stamps, check, write_html};

/// The sequential specification of a queue.
struct Queue;

/// A client's request to the queue.
#[derive(Clone, Debug)]
enum Request {
    /// Add a job at the end.
    Push(u32),
    /// Take the first job out.
    Pop,
}

/// The queue's answer: the job that was taken out, if there was one.
type Answer = Option<u32>;

impl Model for Queue {
    type State = VecDeque<u32>;
    type Input = Request;
    type Output = Answer;

    fn init(&self) -> VecDeque<u32> {
        VecDeque::new()
    }

    fn step(
        &self,
        state: &VecDeque<u32>,
        request: &Request,
        answer: &Answer,
    ) -> Option<VecDeque<u32>> {
        let mut next = state.clone();
        match request {
            Request::Push(job) => next.push_back(*job),
            // Any other answer is illegal.
            Request::Pop => {
                if next.pop_front() != *answer {
                    return None;
                }
            }
        }
        Some(next)
    }

    fn describe_operation(&self, request: &Request, answer: &Answer) -> String {
        format!("{request:?} -> {answer:?}")
    }

    fn describe_state(&self, state: &VecDeque<u32>) -> String {
        format!("{state:?}")
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Lets two clients push and pop jobs, and returns their history. `pop` is the implementation of
/// Pop that is being tested.
fn record_queue_history(pop: fn(&mut VecDeque<u32>) -> Answer) -> Vec<Operation<Request, Answer>> {
    let (queue, history, stamps) =
        (Mutex::new(VecDeque::new()), Mutex::new(Vec::new()), Stamps::new());
    let client = |client: usize| {
        for job in 0..10 {
            for input in [Request::Push(job), Request::Pop] {
                let call = stamps.next();
                let output = match input {
                    Request::Push(job) => {
                        lock(&queue).push_back(job);
                        None
                    }
                    Request::Pop => pop(&mut lock(&queue)),
                };
                let ret = stamps.next();
                lock(&history).push(Operation { client, input, output, call, ret });
            }
        }
    };
    thread::scope(|scope| {
        scope.spawn(|| client(1));
        scope.spawn(|| client(2));
    });
    history.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Records a history, checks it and draws it.
fn main() -> std::io::Result<()> {
    let history = record_queue_history(VecDeque::pop_front);
    let report = check(&Queue, &history, &Budget::default());
    println!("{} operations: {:?}", history.len(), report.verdict);
    let page = std::env::temp_dir().join("queue.html");
    write_html(&page, &Queue, &history, &report, &[], &Caption::titled("A queue"))?;
    println!("page: {}", page.display());
    Ok(())
}

/// A correct queue passes, and one that returns a job that was never pushed fails.
#[test]
fn the_model_distinguishes_a_queue_from_another_store() {
    use linearizability::Verdict;
    let verdict = |history: &[_]| check(&Queue, history, &Budget::default()).verdict;
    let mut history = record_queue_history(VecDeque::pop_front);
    assert_eq!((history.len(), verdict(&history)), (40, Verdict::Ok));
    let invented =
        Operation { client: 3, input: Request::Pop, output: Some(99), call: 100, ret: 101 };
    history.push(invented);
    assert_eq!(verdict(&history), Verdict::Illegal);
}

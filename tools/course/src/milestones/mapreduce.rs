//! The milestones of the lab whose solution is the crate `mapreduce`. The editions differ only in
//! the names of their tests.

use super::{Check, Milestone};

pub(crate) const SPRING_2022: &[Milestone] = &[
    FIRST_TASK.checked_by(&["first task"]),
    EVERY_FILE.checked_by(&["every file"]),
    WHOLE_JOB.checked_by(&["whole job", "tiny inputs", "few words"]),
    IDLE_WORKER.checked_by(&["idle worker"]),
    SILENT_WORKER.checked_by(&["silent worker"]),
    OFFICIAL_TESTS,
];

pub(crate) const SPRING_2026: &[Milestone] = &[
    FIRST_TASK.checked_by(&["TestFirstTask"]),
    EVERY_FILE.checked_by(&["TestEveryFile"]),
    WHOLE_JOB.checked_by(&["TestWholeJob", "TestTinyInputs", "TestFewWords"]),
    IDLE_WORKER.checked_by(&["TestIdleWorker"]),
    SILENT_WORKER.checked_by(&["TestSilentWorker"]),
    OFFICIAL_TESTS,
];

/// The fields of a [`Milestone`] that all editions share.
struct Texts {
    title: &'static str,
    task: &'static str,
    section: &'static str,
}

impl Texts {
    const fn checked_by(self, tests: &'static [&'static str]) -> Milestone {
        let Texts { title, task, section } = self;
        Milestone { title, task, section, check: Check::Tests(tests) }
    }
}

const FIRST_TASK: Texts = Texts {
    title: "A worker gets a task",
    task: "Let the worker ask the coordinator for a task, and let the coordinator reply with the \
           name of an input file. The worker reads that file and calls the application's `map`. \
           The coordinator must keep running meanwhile.",
    section: "hand-out-a-task",
};

const EVERY_FILE: Texts = Texts {
    title: "Every file is mapped",
    task: "Let the coordinator keep track of one map task per file. A worker divides the pairs \
           from `map` among intermediate files, one per reduce task, reports that it is done, and \
           asks for another task.",
    section: "map-every-file",
};

const WHOLE_JOB: Texts = Texts {
    title: "One worker completes a job",
    task: "After the map tasks, hand out the reduce tasks. Reduce task Y calls `reduce` once for \
           each of its keys, and writes `mr-out-Y`. The coordinator exits when all reduce tasks \
           are reported, and so does the worker.",
    section: "reduce-and-finish",
};

const IDLE_WORKER: Texts = Texts {
    title: "Several workers share a job",
    task: "Give each worker a different task. Start no reduce task until every map task has been \
           reported. A worker for which there is no task yet must wait, and not exit.",
    section: "share-the-work",
};

const SILENT_WORKER: Texts = Texts {
    title: "A silent worker's task is reassigned",
    task: "If a task has not been reported after ten seconds, give it to another worker. The \
           first worker may still finish it, so a late report must do no harm.",
    section: "reassign-a-task",
};

const OFFICIAL_TESTS: Milestone = Milestone {
    title: "Jobs survive crashing workers",
    task: "Pass the official tests, which use eight books and kill workers at random. A file must \
           get its final name only when it is complete, and every process must exit by itself.",
    section: "the-official-tests",
    check: Check::Official,
};

//! The milestones of the lab whose solution is the crate `mapreduce`.

use crate::{Milestone, Rule};

pub(crate) const JOBS: &[Milestone] = &[
    Milestone {
        title: "A worker gets a task",
        task: "Let the worker ask the coordinator for a task, and let the coordinator reply with the \
               name of an input file. The worker reads that file and calls the application's `map`. \
               The coordinator must keep running meanwhile.",
        section: "hand-out-a-task",
        rules: &[Rule {
            id: "hand-out-a-task",
            statement: "A worker gets a task.",
            tests: &["TestFirstTask"],
        }],
    },
    Milestone {
        title: "Every file is mapped",
        task: "Let the coordinator keep track of one map task per file. A worker divides the pairs \
               from `map` among intermediate files, one per reduce task, reports that it is done, and \
               asks for another task.",
        section: "map-every-file",
        rules: &[Rule {
            id: "map-every-file",
            statement: "Every file is mapped.",
            tests: &["TestEveryFile"],
        }],
    },
    Milestone {
        title: "One worker completes a job",
        task: "After the map tasks, hand out the reduce tasks. Reduce task Y calls `reduce` once for \
               each of its keys, and writes `mr-out-Y`. The coordinator exits when all reduce tasks \
               are reported, and so does the worker.",
        section: "reduce-and-finish",
        rules: &[Rule {
            id: "reduce-and-finish",
            statement: "One worker completes a job.",
            tests: &["TestWholeJob", "TestTinyInputs", "TestFewWords"],
        }],
    },
    Milestone {
        title: "Several workers share a job",
        task: "Give each worker a different task. Start no reduce task until every map task has been \
               reported. A worker for which there is no task yet must wait, and not exit.",
        section: "share-the-work",
        rules: &[Rule {
            id: "share-the-work",
            statement: "Several workers share a job.",
            tests: &["TestIdleWorker"],
        }],
    },
    Milestone {
        title: "A silent worker's task is reassigned",
        task: "If a task has not been reported after ten seconds, give it to another worker. The \
               first worker may still finish it, so a late report must do no harm.",
        section: "reassign-a-task",
        rules: &[Rule {
            id: "reassign-a-task",
            statement: "A silent worker's task is reassigned.",
            tests: &["TestSilentWorker"],
        }],
    },
    Milestone {
        title: "Jobs survive crashing workers",
        task: "Pass the official tests, which use eight books and kill workers at random. A file must \
               get its final name only when it is complete, and every process must exit by itself.",
        section: "the-official-tests",
        rules: &[],
    },
];

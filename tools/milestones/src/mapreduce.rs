//! The milestones of the lab whose solution is the crate `mapreduce`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const JOBS: &[Milestone] = &[
    Milestone {
        title: "A worker gets a task",
        task: "Let the worker ask the coordinator for a task, and let the coordinator reply with \
               the name of an input file. The worker then calls the application's `map`. The \
               coordinator must keep running meanwhile.",
        section: "hand-out-a-task",
        rules: &[
            Rule {
                id: "mr-call-map",
                purpose: Purpose::Progress,
                statement: "A worker gets an input file from the coordinator, and calls `map`.",
                tests: &["TestFirstTask"],
            },
            Rule {
                id: "mr-coordinator-stays",
                purpose: Purpose::Safety,
                statement: "The coordinator keeps running while a task is unfinished.",
                tests: &["TestCoordinatorStays"],
            },
        ],
    },
    Milestone {
        title: "A worker goes on to the next task",
        task: "Let the coordinator keep track of one map task per file. A worker that has finished \
               a task gets the next one, and no finished map task is handed out again.",
        section: "map-every-file",
        rules: &[
            Rule {
                id: "mr-next-task",
                purpose: Purpose::Progress,
                statement: "A worker that has finished a task gets the next one.",
                tests: &["TestEveryFile"],
            },
            Rule {
                id: "mr-map-once",
                purpose: Purpose::Progress,
                statement: "A finished map task is not handed out again.",
                tests: &["TestMapOnce"],
            },
        ],
    },
    Milestone {
        title: "One worker completes a job",
        task: "Give `map` each file's name and contents, and divide its pairs among the reduce \
               tasks by their key, even if some tasks get none. Reduce task Y calls `reduce` with \
               all values of each of its keys, and writes `mr-out-Y`. The coordinator exits when \
               the last task is finished, and a worker exits then too, or if it finds no \
               coordinator.",
        section: "reduce-and-finish",
        rules: &[
            Rule {
                id: "mr-output",
                purpose: Purpose::Safety,
                statement: "The output has one line `key result` for every key.",
                tests: &["TestWholeJob"],
            },
            Rule {
                id: "mr-values",
                purpose: Purpose::Safety,
                statement: "`map` gets its file's name and contents, and `reduce` gets each value \
                            that was emitted for its key.",
                tests: &["TestDifferentValues"],
            },
            Rule {
                id: "mr-exit",
                purpose: Purpose::Progress,
                statement: "The coordinator and the workers exit when the job is done.",
                tests: &["TestJobEnds"],
            },
            Rule {
                id: "mr-exit-after-report",
                purpose: Purpose::Safety,
                statement: "The job is done when the last task is reported, not when it is handed \
                            out.",
                tests: &["TestLastReduce"],
            },
            Rule {
                id: "mr-no-coordinator",
                purpose: Purpose::CourseTests,
                statement: "A worker that finds no coordinator exits.",
                tests: &["TestNoCoordinator"],
            },
            Rule {
                id: "mr-empty-partitions",
                purpose: Purpose::Progress,
                statement: "A task completes even if it has no pairs.",
                tests: &["TestTinyInputs"],
            },
            Rule {
                id: "mr-same-partition",
                purpose: Purpose::Safety,
                statement: "Every map task sends a key to the same reduce task.",
                tests: &["TestFewWords"],
            },
            Rule {
                id: "mr-reduce-once",
                purpose: Purpose::Advice,
                statement: "A finished reduce task is not handed out again.",
                tests: &["TestReduceOnce"],
            },
        ],
    },
    Milestone {
        title: "Several workers share a job",
        task: "Let workers run tasks at the same time, and give no running map task to a second \
               worker. A worker for which there is no task yet must wait without holding up the \
               others, and neither exit nor start a reduce task before every map task has been \
               reported. All workers must agree on the reduce task of a key.",
        section: "share-the-work",
        rules: &[
            Rule {
                id: "mr-parallel",
                purpose: Purpose::CourseTests,
                statement: "Workers run tasks at the same time, in both phases.",
                tests: &["TestTwoMaps", "TestTwoReduces"],
            },
            Rule {
                id: "mr-one-worker-per-task",
                purpose: Purpose::CourseTests,
                statement: "A map task that has just begun is not given to a second worker.",
                tests: &["TestRunningTask"],
            },
            Rule {
                id: "mr-keep-answering",
                purpose: Purpose::Progress,
                statement: "A worker that waits for a task does not hold up the others' reports.",
                tests: &["TestWaitingWorker", "TestWaitingReducer"],
            },
            Rule {
                id: "mr-idle-waits",
                purpose: Purpose::Safety,
                statement: "A worker without a task waits until the phase ends, and neither exits \
                            nor reduces early.",
                tests: &["TestIdleWorker", "TestIdleReducer"],
            },
            Rule {
                id: "mr-same-hash",
                purpose: Purpose::Safety,
                statement: "All workers agree on the reduce task of a key.",
                tests: &["TestSharedJob"],
            },
            Rule {
                id: "mr-one-worker-per-reduce",
                purpose: Purpose::Advice,
                statement: "A reduce task that has just begun is not given to a second worker.",
                tests: &["TestRunningReduce"],
            },
        ],
    },
    Milestone {
        title: "A silent worker's task is reassigned",
        task: "If a map or reduce task has not been reported after ten seconds, give it to another \
               worker, but leave a map task of five seconds alone. The first worker may still \
               finish, so a late, second or lost report must do no harm. A finished file must not \
               be rewritten in place, on whichever file system the job runs, and workers must not \
               share a temporary file.",
        section: "reassign-a-task",
        rules: &[
            Rule {
                id: "mr-reassign",
                purpose: Purpose::Progress,
                statement: "A map or reduce task that is not reported within ten seconds goes to \
                            another worker.",
                tests: &["TestSilentWorker", "TestSilentReducer"],
            },
            Rule {
                id: "mr-not-too-early",
                purpose: Purpose::CourseTests,
                statement: "A map task that takes up to five seconds is not reassigned.",
                tests: &["TestSlowTasks"],
            },
            // This comes early, because a shared name can fail the tests of later rules by chance.
            Rule {
                id: "mr-own-temporary-file",
                purpose: Purpose::Safety,
                statement: "Two workers never write to the same temporary file.",
                tests: &["TestTemporaryMapFile", "TestTemporaryReduceFile"],
            },
            Rule {
                id: "mr-late-report",
                purpose: Purpose::Safety,
                statement: "The late report of a map task does not count for a reduce task.",
                tests: &["TestLateMapReport"],
            },
            Rule {
                id: "mr-second-report",
                purpose: Purpose::Safety,
                statement: "A second report of a task changes nothing.",
                tests: &["TestSecondReport", "TestSecondMapReport"],
            },
            Rule {
                id: "mr-no-rewrite",
                purpose: Purpose::Safety,
                statement: "A finished file is never rewritten in place.",
                tests: &["TestRepeatedMap", "TestRepeatedReduce"],
            },
            Rule {
                id: "mr-lost-report",
                purpose: Purpose::Safety,
                statement: "A task can be repeated even if its first worker has written its \
                            output.",
                tests: &["TestLostMapReport", "TestLostReduceReport"],
            },
            Rule {
                id: "mr-same-file-system",
                purpose: Purpose::Progress,
                statement: "A job also runs on another file system than the temporary directory.",
                tests: &["TestOtherFileSystem"],
            },
            Rule {
                id: "mr-reduce-not-too-early",
                purpose: Purpose::Advice,
                statement: "A reduce task that takes up to five seconds is not reassigned.",
                tests: &["TestSlowReduce"],
            },
            Rule {
                id: "mr-restart-timeout",
                purpose: Purpose::Advice,
                statement: "The ten seconds start again when a task is reassigned.",
                tests: &["TestSecondMapStall", "TestSecondReduceStall"],
            },
        ],
    },
    Milestone {
        title: "Jobs survive crashing workers",
        task: "Reassign a task as often as its workers crash, so that a job finishes while workers \
               keep dying.",
        section: "the-official-tests",
        rules: &[Rule {
            id: "mr-repeated-crashes",
            purpose: Purpose::Progress,
            statement: "A task is reassigned as often as its workers crash.",
            tests: &["TestTwoCrashes", "TestTwoReduceCrashes"],
        }],
    },
];

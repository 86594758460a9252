//! Measures how many operations per second the checker processes, on histories of 10 clients and
//! 10,000 operations.
use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use linearizability::generate::{Shape, illegal, linearizable};
use linearizability::kv::KvModel;
use linearizability::{Budget, Verdict, check};

/// The numbers of keys in the measured histories: ten as in the labs, and five for more contention.
const KEY_COUNTS: [usize; 2] = [10, 5];

/// Benchmarks the checker on a legal and an illegal history for each number of keys.
fn benchmark_checker(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("linearizability");
    for keys in KEY_COUNTS {
        let shape = Shape { keys, ..Shape::default() };
        group.throughput(Throughput::Elements(shape.operations as u64));
        for (history, verdict) in
            [(linearizable(&shape), Verdict::Ok), (illegal(&shape), Verdict::Illegal)]
        {
            let name = format!("{verdict}, {keys} keys");
            group.bench_function(name, |bencher| {
                bencher.iter(|| {
                    let report = check(&KvModel, &history, &Budget::default());
                    assert_eq!(report.verdict, verdict);
                    report.states_explored
                });
            });
        }
    }
    group.finish();
}

criterion_group!(benches, benchmark_checker);
criterion_main!(benches);

//! Runs the official tests by name, with `cargo test -p raft-suite Backup` or *Run* in an editor.
//! Their code is in `../../raft-tests/src/official`.

runner::official! {
    env!("CARGO_BIN_EXE_raft-suite");
    part_2A "2A":
        TestInitialElection2A TestReElection2A TestManyElections2A;
    part_2B "2B":
        TestBasicAgree2B TestRPCBytes2B TestFailAgree2B TestFailNoAgree2B TestConcurrentStarts2B
        TestRejoin2B TestBackup2B TestCount2B;
    part_2C "2C":
        TestPersist12C TestPersist22C TestPersist32C TestFigure82C TestUnreliableAgree2C
        TestFigure8Unreliable2C TestReliableChurn2C TestUnreliableChurn2C;
    part_2D "2D":
        TestSnapshotBasic2D TestSnapshotInstall2D TestSnapshotInstallUnreliable2D TestSnapshotInstallCrash2D
        TestSnapshotInstallUnCrash2D TestSnapshotAllCrash2D;
    raft1 "raft1":
        TestInitialElection3A TestReElection3A TestManyElections3A TestBasicAgree3B TestRPCBytes3B
        TestFollowerFailure3B TestLeaderFailure3B TestFailAgree3B TestFailNoAgree3B
        TestConcurrentStarts3B TestRejoin3B TestBackup3B TestCount3B TestPersist13C TestPersist23C
        TestPersist33C TestFigure83C TestUnreliableAgree3C TestFigure8Unreliable3C
        TestReliableChurn3C TestUnreliableChurn3C TestSnapshotBasic3D TestSnapshotInstall3D
        TestSnapshotInstallUnreliable3D TestSnapshotInstallCrash3D TestSnapshotInstallUnCrash3D
        TestSnapshotAllCrash3D TestSnapshotInit3D;
}

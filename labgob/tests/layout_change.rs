//! Checks which changes of a stored type `check_layout_change` accepts.

#![expect(dead_code, reason = "only the types' layouts are used")]

use std::{collections::BTreeMap, num::NonZeroU64};

use labgob::{check_layout_change, layout};
use serde::{Deserialize, de::DeserializeOwned};

#[derive(Deserialize)]
enum Original {
    Deposit(u64),
    Withdraw { amount: u64 },
}

#[derive(Deserialize)]
enum Appended {
    Deposit(u64),
    Withdraw { amount: u64 },
    Close,
}

#[derive(Deserialize)]
enum Inserted {
    Open(u64),
    Deposit(u64),
    Withdraw { amount: u64 },
}

#[derive(Deserialize)]
enum WithAnotherField {
    Deposit(u64),
    Withdraw { amount: u64, fee: u64 },
}

#[derive(Deserialize)]
enum Renamed {
    Deposit(u64),
    Withdraw { sum: u64 },
}

#[derive(Deserialize)]
enum Recursive {
    Batch(Vec<Recursive>),
    Deposit(u64),
}

fn accepts<Old: DeserializeOwned, New: DeserializeOwned>() -> bool {
    check_layout_change::<New>(Some(&layout::<Old>()), &[]).is_ok()
}

#[test]
fn an_enum_may_get_variants_at_its_end_wherever_it_occurs() {
    assert!(accepts::<Original, Original>() && accepts::<Original, Appended>());
    assert!(accepts::<(Vec<Original>, u8), (Vec<Appended>, u8)>());
    assert!(accepts::<(Original, Original), (Original, Appended)>());
    assert!(accepts::<BTreeMap<u8, Option<Original>>, BTreeMap<u8, Option<Appended>>>());
}

#[test]
fn any_other_change_is_refused() {
    assert!(!accepts::<Original, Inserted>() && !accepts::<Appended, Original>());
    assert!(!accepts::<Original, WithAnotherField>() && !accepts::<WithAnotherField, Original>());
    assert!(!accepts::<Original, Renamed>() && !accepts::<Original, Recursive>());
    assert!(!accepts::<(Original, Original), (Original, Inserted)>());
    assert!(!accepts::<[u8; 2], [u8; 3]>() && !accepts::<u64, i64>());
}

#[test]
fn the_number_in_the_refusal_accepts_only_that_layout() {
    let recorded = layout::<Original>();
    let refusal = check_layout_change::<Renamed>(Some(&recorded), &[]).expect_err("it has changed");
    let (_, rest) = refusal.split_once("have layout ").expect("the refusal has a number");
    let number = rest.split(':').next().and_then(|it| it.parse().ok()).expect("a number");
    assert_eq!(check_layout_change::<Renamed>(Some(&recorded), &[number]), Ok(layout::<Renamed>()));
    assert!(check_layout_change::<Renamed>(Some(&layout::<Inserted>()), &[number]).is_err());
}

#[test]
fn a_type_without_a_layout_accepts_its_own_record() {
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Tree(Vec<Tree>);
    #[derive(Deserialize)]
    struct WithAlias {
        #[serde(alias = "sum")]
        amount: u64,
    }
    fn check<T: DeserializeOwned>() {
        let recorded = check_layout_change::<T>(None, &[]).expect("nothing was recorded");
        assert_eq!(check_layout_change::<T>(Some(&recorded), &[]), Ok(recorded));
    }
    #[derive(Deserialize)]
    enum Never {}
    check::<Recursive>();
    check::<Tree>();
    check::<WithAlias>();
    check::<Option<Never>>();
    check::<NonZeroU64>();
}

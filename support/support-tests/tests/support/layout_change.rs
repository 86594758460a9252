//! Checks which changes of a stored type `check_layout_change` accepts.

#![expect(dead_code, reason = "only the types' layouts are used")]

use std::{collections::BTreeMap, num::NonZeroU64};

use labgob_layout::{check_layout_change, has_unknown_parts, layout};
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

/// Users' programs list these numbers in `SAME_BYTES_AS`.
#[test]
fn the_number_of_a_layout_never_changes() {
    let refusal = check_layout_change::<Renamed>(Some(&layout::<Original>()), &[]);
    let refusal = refusal.expect_err("it has changed");
    assert!(refusal.contains("They have layout 1715603977:"), "{refusal}");
}

/// A type that rejects every value that is tried.
#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(try_from = "String")]
struct Email(String);

impl TryFrom<String> for Email {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        if text.contains('@') { Ok(Email(text)) } else { Err("it is not an address") }
    }
}

#[derive(Deserialize)]
struct Fields<A, B> {
    first: A,
    second: B,
}

#[test]
fn a_change_is_noticed_after_any_kind_of_part() {
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Tree(Vec<Tree>);
    #[derive(Deserialize)]
    enum WithAliases {
        #[serde(alias = "Pay")]
        Deposit {
            #[serde(alias = "sum")]
            amount: u64,
        },
    }
    #[derive(Deserialize)]
    enum Never {}
    #[derive(Deserialize)]
    #[serde(from = "u64")]
    struct Inverse(u64);
    impl From<u64> for Inverse {
        fn from(number: u64) -> Self {
            Inverse(u64::MAX / number)
        }
    }
    fn check<Old: DeserializeOwned, Extended: DeserializeOwned, Changed: DeserializeOwned>() {
        assert!(accepts::<Old, Extended>() && !accepts::<Old, Changed>(), "{}", layout::<Old>());
    }
    fn check_in_tuple<T: DeserializeOwned>() {
        check::<(T, T, Original), (T, T, Appended), (T, T, Inserted)>();
    }
    check_in_tuple::<NonZeroU64>();
    check_in_tuple::<Recursive>();
    check_in_tuple::<Tree>();
    check_in_tuple::<Inverse>();
    check_in_tuple::<WithAliases>();
    check_in_tuple::<Option<Never>>();
    check_in_tuple::<Vec<Email>>();
    check_in_tuple::<Fields<Fields<NonZeroU64, u8>, NonZeroU64>>();
    check::<Fields<Email, Original>, Fields<Email, Appended>, Fields<Email, Inserted>>();
    check::<BTreeMap<Email, Original>, BTreeMap<Email, Appended>, BTreeMap<Email, Inserted>>();
}

#[test]
fn a_part_that_cannot_be_reached_leaves_the_others_checked() {
    type Partial<T> = Fields<(Email, u64), T>;
    let recorded = check_layout_change::<Partial<Original>>(None, &[]).expect("it is the first");
    assert!(has_unknown_parts(&recorded), "{recorded}");
    assert!(check_layout_change::<Partial<Appended>>(Some(&recorded), &[]).is_ok());
    assert!(check_layout_change::<Partial<Inserted>>(Some(&recorded), &[]).is_err());
    assert!(check_layout_change::<Fields<(String, u64), Original>>(Some(&recorded), &[]).is_ok());
}

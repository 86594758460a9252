//! Accounts with balances: transfers between two of them, and reads of all at once, as in Jepsen's
//! bank test.
//!
//! A transfer takes from one account what it gives to the other, so the total stays the same in
//! every legal order, and no read may see half of a transfer.
use super::model::Model;
use super::part::Part;

/// A bank whose accounts are numbered from 0.
///
/// The model does not check for negative balances, because that rule is up to the store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BankModel {
    /// The display name of each account. An account without a name is shown by its number.
    pub names: Vec<String>,
    /// The balances before the first operation, or `None` if they are unknown. The first read then
    /// determines them, which makes the search longer.
    pub opening: Option<Vec<i64>>,
}

/// A request to the bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BankInput {
    /// Read all balances.
    Read,
    /// Take `amount` from one account and give it to another.
    Transfer {
        /// The account to debit.
        from: u32,
        /// The account to credit.
        to: u32,
        /// The amount to transfer.
        amount: i64,
    },
}

/// The balances that a read saw, indexed by account, or `None` for a transfer. Accounts missing at
/// the end hold 0.
pub type BankOutput = Option<Vec<i64>>;

/// What is known of the balances.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Balances {
    /// The balances themselves.
    Known(Vec<i64>),
    /// Only the change of each balance since the start.
    Changed(Vec<i64>),
}

/// Removes trailing zeros, so that equal balances compare equal.
fn without_trailing_zeros(mut balances: Vec<i64>) -> Vec<i64> {
    let length = balances.iter().rposition(|balance| *balance != 0).map_or(0, |last| last + 1);
    balances.truncate(length);
    balances
}

/// Returns the balances after a transfer. Wrapping on overflow is harmless, because only sums are
/// compared.
fn balances_after_transfer(balances: &[i64], from: u32, to: u32, amount: i64) -> Vec<i64> {
    let mut balances = balances.to_vec();
    balances.resize(balances.len().max(from.max(to) as usize + 1), 0);
    let less = &mut balances[from as usize];
    *less = less.wrapping_sub(amount);
    let more = &mut balances[to as usize];
    *more = more.wrapping_add(amount);
    without_trailing_zeros(balances)
}

impl Model for BankModel {
    type State = Balances;
    type Input = BankInput;
    type Output = BankOutput;

    fn init(&self) -> Balances {
        self.opening.clone().map_or(Balances::Changed(Vec::new()), |opening| {
            Balances::Known(without_trailing_zeros(opening))
        })
    }

    fn step(&self, state: &Balances, input: &BankInput, output: &BankOutput) -> Option<Balances> {
        match (*input, state) {
            (BankInput::Transfer { from, to, amount }, Balances::Known(balances)) => {
                Some(Balances::Known(balances_after_transfer(balances, from, to, amount)))
            }
            (BankInput::Transfer { from, to, amount }, Balances::Changed(changes)) => {
                Some(Balances::Changed(balances_after_transfer(changes, from, to, amount)))
            }
            (BankInput::Read, Balances::Known(balances)) => {
                let is_seen = output
                    .as_ref()
                    .is_none_or(|seen| without_trailing_zeros(seen.clone()) == *balances);
                is_seen.then(|| state.clone())
            }
            (BankInput::Read, Balances::Changed(_)) => Some(output.clone().map_or_else(
                || state.clone(),
                |seen| Balances::Known(without_trailing_zeros(seen)),
            )),
        }
    }

    fn only_reads(&self, input: &BankInput, _: &BankOutput) -> bool {
        // While the opening balances are unknown, a read changes the state by determining them.
        self.opening.is_some() && *input == BankInput::Read
    }

    /// Assigns the same class to operations with equal inputs and outputs, because they are
    /// interchangeable.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        Some(part.classes(|input, output| (input, output)))
    }

    fn heap_size(&self, state: &Balances) -> usize {
        let (Balances::Known(balances) | Balances::Changed(balances)) = state;
        balances.capacity() * size_of::<i64>()
    }

    fn describe_operation(&self, input: &BankInput, output: &BankOutput) -> String {
        match *input {
            BankInput::Transfer { from, to, amount } => {
                format!(
                    "transfer({amount} from {} to {})",
                    self.account_name(from as usize),
                    self.account_name(to as usize)
                )
            }
            BankInput::Read => format!("read() -> {}", self.format_balances(output.as_deref())),
        }
    }

    fn describe_state(&self, state: &Balances) -> String {
        match state {
            Balances::Known(balances) => self.format_balances(Some(balances)),
            Balances::Changed(changes) => {
                format!("changes since the beginning: {}", self.format_balances(Some(changes)))
            }
        }
    }
}

impl BankModel {
    /// Returns the account's name, or its number if it has no name.
    fn account_name(&self, account: usize) -> String {
        self.names.get(account).cloned().unwrap_or_else(|| account.to_string())
    }

    /// Formats the balances as `{name: balance, …}`, or as `unknown` for `None`.
    fn format_balances(&self, balances: Option<&[i64]>) -> String {
        let Some(balances) = balances else { return "unknown".to_owned() };
        let all = 0..balances.len().max(self.names.len());
        let one = |account| {
            format!("{}: {}", self.account_name(account), balances.get(account).unwrap_or(&0))
        };
        format!("{{{}}}", all.map(one).collect::<Vec<_>>().join(", "))
    }
}

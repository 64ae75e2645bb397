//! The table, and the verdict on each row.

use super::outcome::Outcome;
use super::troubles::Trouble;
use crate::versus::ensemble::Kind;
use crate::versus::median;

/// The results of one system in all rounds; `None` if a row has failed.
pub(super) struct Column {
    name: &'static str,
    pub(super) results: Vec<(Trouble, Option<Outcome>)>,
}

impl Column {
    pub(super) fn new(name: &'static str) -> Self {
        let results = Vec::new();
        Self { name, results }
    }

    /// The worst counts and the median of the longest writes, unless a round has failed.
    fn summary(&self, trouble: Trouble) -> Option<Outcome> {
        let rounds = self.results.iter().filter(|(of, _)| *of == trouble);
        let rounds: Vec<_> = rounds
            .map(|(_, outcome)| outcome.as_ref())
            .collect::<Option<_>>()?;
        let worst = |count: fn(&Outcome) -> usize| rounds.iter().copied().map(count).max();
        let writes = rounds.iter().map(|round| round.longest_write_ms as f64);
        Some(Outcome {
            disconnects: worst(|round| round.disconnects)?,
            expired: worst(|round| round.expired)?,
            elections: worst(|round| round.elections)?,
            longest_write_ms: median(writes.collect()) as usize,
            lock: rounds.iter().map(|round| round.lock).max()?,
            evidence: String::new(),
        })
    }
}

/// The table in Markdown, and whether every row ran and none is lost. Otterkeeper loses a row if it
/// has more disconnects or expired sessions than ZooKeeper.
pub(super) fn conclude(troubles: &[Trouble], columns: &[Column]) -> (String, bool) {
    let find = |kind: Kind| columns.iter().find(|column| column.name == kind.name());
    let (ours, theirs) = (find(Kind::Otterkeeper), find(Kind::ZooKeeper));
    let mut columns = Vec::from_iter(columns);
    columns.sort_by_key(|column| column.name != Kind::Otterkeeper.name());
    let names = Vec::from_iter(columns.iter().map(|column| column.name)).join(" / ");
    let mut table = format!(
        "| {} | Disconnects | Expired sessions | Elections | Longest write, ms | Lock |\n\
         |---|---|---|---|---|---|\n",
        names
            .replace("otterkeeper", "Otterkeeper")
            .replace("zookeeper", "ZooKeeper")
    );
    let mut is_won = true;
    for trouble in troubles {
        let summary = |column: &Column| column.summary(*trouble);
        let both = ours.and_then(summary).zip(theirs.and_then(summary));
        let is_lost = both.is_some_and(|(ours, theirs)| ours.is_worse_than(&theirs));
        let cells = Vec::from_iter(columns.iter().map(|column| Some(summary(column)?.cells())));
        is_won &= !is_lost && cells.iter().all(Option::is_some);
        let mark = if is_lost { " (**lost**)" } else { "" };
        table += &format!("| {}{mark} |", trouble.name());
        for index in 0..5 {
            let values = cells
                .iter()
                .map(|row| row.as_ref().map_or("failed", |row| &row[index]));
            table += &format!(" {} |", Vec::from_iter(values).join(" / "));
        }
        table += "\n";
    }
    (table, is_won)
}

#[cfg(test)]
mod tests {
    use super::super::outcome::Lock;
    use super::*;

    /// The disconnects and expired sessions of each round.
    type Rounds<'a> = &'a [Option<(usize, usize)>];

    fn verdict(ours: Rounds, theirs: Rounds) -> (String, bool) {
        let outcome = |(disconnects, expired)| Outcome {
            disconnects,
            expired,
            elections: 1,
            longest_write_ms: 1_020,
            lock: Lock::Held,
            evidence: String::new(),
        };
        let column = |kind: Kind, rounds: Rounds| Column {
            name: kind.name(),
            results: Vec::from_iter(
                rounds
                    .iter()
                    .map(|round| (Trouble::LeaderKilled, round.map(outcome))),
            ),
        };
        let columns = [
            column(Kind::ZooKeeper, theirs),
            column(Kind::Otterkeeper, ours),
        ];
        conclude(&[Trouble::LeaderKilled], &columns)
    }

    #[test]
    fn a_row_is_lost_with_more_disconnects_or_more_expired_sessions() {
        for (ours, is_won) in [
            ((5, 1), true),
            ((0, 0), true),
            ((6, 0), false),
            ((0, 2), false),
        ] {
            let (table, verdict) = verdict(&[Some(ours)], &[Some((5, 1))]);
            assert_eq!(
                (verdict, !table.contains("**lost**")),
                (is_won, is_won),
                "{table}"
            );
        }
    }

    #[test]
    fn the_worst_round_counts_and_otterkeeper_comes_first() {
        let (table, _) = verdict(&[Some((0, 0)), Some((7, 0))], &[Some((5, 0)), Some((5, 0))]);
        let row = "| the leader is killed (**lost**) | 7 / 5 | 0 / 0 | 1 / 1 \
                   | 1,020 / 1,020 | held / held |";
        assert_eq!(table.lines().last(), Some(row));
    }

    #[test]
    fn a_failed_round_is_no_win() {
        let (table, is_won) = verdict(&[Some((0, 0)), None], &[Some((5, 0))]);
        assert!(!is_won && table.contains("| failed / 5 |"), "{table}");
    }
}

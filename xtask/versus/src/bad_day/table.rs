//! The table, and the verdict on each row.

use super::outcome::{Outcome, cell};
use super::troubles::Trouble;
use crate::ensemble::Kind;
use crate::median;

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

    /// The worst counts and the medians of everything else, unless a round has failed.
    fn summary(&self, trouble: Trouble) -> Option<Outcome> {
        let rounds = self.results.iter().filter(|(of, _)| *of == trouble);
        let rounds: Vec<_> = rounds
            .map(|(_, outcome)| outcome.as_ref())
            .collect::<Option<_>>()?;
        let worst = |count: fn(&Outcome) -> usize| rounds.iter().copied().map(count).max();
        let writes = rounds.iter().map(|round| round.longest_write_ms as f64);
        let measurements = rounds.first()?.measurements.iter().enumerate();
        let measurements = measurements.map(|(index, (label, _))| {
            let values = rounds.iter().map(|round| round.measurements[index].1);
            (*label, median(values.collect()))
        });
        Some(Outcome {
            disconnects: worst(|round| round.disconnects)?,
            expired: worst(|round| round.expired)?,
            elections: worst(|round| round.elections)?,
            longest_write_ms: median(writes.collect()) as usize,
            lock: rounds.iter().map(|round| round.lock).max()?,
            measurements: measurements.collect(),
            evidence: String::new(),
        })
    }
}

/// The tables in Markdown, and whether every row ran and Otterkeeper lost none. Otterkeeper loses a
/// row if it has more disconnects or expired sessions than ZooKeeper, or if only ZooKeeper
/// recovers.
pub(super) fn conclude(troubles: &[Trouble], columns: &[Column]) -> (String, bool) {
    let find = |kind: Kind| columns.iter().find(|column| column.name == kind.name());
    let (ours, theirs) = (find(Kind::Otterkeeper), find(Kind::ZooKeeper));
    let mut columns = Vec::from_iter(columns);
    columns.sort_by_key(|column| column.name != Kind::Otterkeeper.name());
    let names = Vec::from_iter(columns.iter().map(|column| column.name)).join(" / ");
    let names = names
        .replace("otterkeeper", "Otterkeeper")
        .replace("zookeeper", "ZooKeeper");
    let mut table = format!(
        "| {names} | Disconnects | Expired sessions | Elections | Longest write, ms | Lock |\n\
         |---|---|---|---|---|---|\n"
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
    let measured = troubles
        .iter()
        .flat_map(|trouble| measurement_rows(*trouble, &columns));
    let measured = String::from_iter(measured);
    if !measured.is_empty() {
        table += &format!("\n| Trouble | Measurement | {names} |\n|---|---|---|\n{measured}");
    }
    (table, is_won)
}

/// The rows of the second table for one trouble.
fn measurement_rows(trouble: Trouble, columns: &[&Column]) -> Vec<String> {
    let summaries = Vec::from_iter(columns.iter().map(|column| column.summary(trouble)));
    let Some(first) = summaries.iter().flatten().next() else {
        return Vec::new();
    };
    let row = |(index, (label, _)): (usize, &(&str, f64))| {
        let cells = summaries.iter().map(|summary| match summary {
            Some(summary) => cell(summary.measurements[index].1),
            None => "failed".to_owned(),
        });
        let name = if index == 0 { &trouble.name() } else { "" };
        format!(
            "| {name} | {label} | {} |\n",
            Vec::from_iter(cells).join(" / ")
        )
    };
    first.measurements.iter().enumerate().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::super::outcome::{Lock, NEVER};
    use super::*;

    /// The disconnects and expired sessions of each round.
    type Rounds<'a> = &'a [Option<(usize, usize)>];

    fn outcome((disconnects, expired): (usize, usize)) -> Outcome {
        Outcome {
            disconnects,
            expired,
            elections: 1,
            longest_write_ms: 1_020,
            lock: Lock::Held,
            measurements: Vec::new(),
            evidence: String::new(),
        }
    }

    fn verdict(ours: Rounds, theirs: Rounds) -> (String, bool) {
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
    fn a_row_is_lost_if_only_zookeeper_recovers() {
        let column = |kind: Kind, seconds| {
            let mut outcome = outcome((0, 0));
            outcome.measurements.push(("time, s", seconds));
            let mut column = Column::new(kind.name());
            column.results.push((Trouble::DeadHolder, Some(outcome)));
            column
        };
        for (ours, theirs, cells, is_won) in [
            (NEVER, 30.62, "never / 30.6", false),
            (140.2, 30.0, "140 / 30", true),
            (NEVER, NEVER, "never / never", true),
        ] {
            let columns = [
                column(Kind::ZooKeeper, theirs),
                column(Kind::Otterkeeper, ours),
            ];
            let (table, verdict) = conclude(&[Trouble::DeadHolder], &columns);
            assert!(
                table.ends_with(&format!("| time, s | {cells} |\n")),
                "{table}"
            );
            assert_eq!(verdict, is_won);
        }
    }

    #[test]
    fn a_failed_round_is_no_win() {
        let (table, is_won) = verdict(&[Some((0, 0)), None], &[Some((5, 0))]);
        assert!(!is_won && table.contains("| failed / 5 |"), "{table}");
    }
}

//! `otterkeeper cluster`: shows and changes the cluster as a whole, over HTTP.

mod leader;
mod level;
mod may_stop;
mod members;
mod new_cluster;
mod operator;
mod outcome;
mod pending;
mod rebalance;
mod sessions;
pub(super) mod survey;
mod take_over;
pub(super) mod top;
mod transfer;

use std::process::ExitCode;

use comfy_table::{Table, presets};
use otterkeeper_api::names::{MemberRole, State};
use otterkeeper_server::diagnosis::answers::{Answer, Answers, NoStatus, id_at, refusals};
use otterkeeper_server::diagnosis::verdict::{pending_changes, verdict};
use serde_json::{Value, json};

use self::survey::survey;
use super::config;
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::print::outln;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::{Remote, Servers};

/// Set up a cluster, show its status, transfer leadership, or change the membership.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Write a folder with settings, certificates and secrets for each machine of a cluster, and
    /// one for its operator.
    #[cfg(feature = "tls")]
    Prepare(super::prepare::Args),
    /// Found a new, empty cluster, once all of its servers are running. Never automate this.
    Init(new_cluster::Init),
    /// Print the role and state of each member.
    Status(Status),
    /// Print the members in the format of /zookeeper/config.
    Config {
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        config: config::Args,
    },
    /// List the sessions of the whole cluster.
    Sessions(operator::Operator),
    /// Show the busiest clients and paths of the last seconds.
    Top(top::Args),
    /// Even out the clients, by disconnecting each member's excess gradually.
    Rebalance(rebalance::Args),
    /// Disconnect a session and stop renewing it. Its locks are released about 4/3 of its timeout
    /// later.
    EndSession(sessions::End),
    /// Check that the cluster would keep accepting writes without a member. Exits with 1 if not.
    MayStop(may_stop::Args),
    /// Transfer leadership to another member.
    Transfer(transfer::Args),
    /// Add one or all of the empty servers waiting to join. Each becomes a voter once it has caught
    /// up with the log.
    Add(members::Add),
    /// Replace a member that lost its disk with the empty server waiting under the same ID.
    Replace(members::ById),
    /// Cancel a member's pending change. A server that was catching up stays a learner.
    Cancel(members::ById),
    /// Promote a learner to voter.
    Promote(members::One),
    /// Remove a member. If it is the leader, it completes the change before stepping down.
    Remove(members::One),
    /// Raise the feature level after all members are upgraded. Older versions cannot rejoin
    /// afterwards.
    RaiseLevel(operator::Operator),
    /// Let a restored or recovered cluster serve at once. Safe only if no client of the lost
    /// cluster still believes that it holds a lock.
    EndWait(operator::Operator),
    /// Make a mirror take over from ZooKeeper once ZooKeeper's client ports are closed and every
    /// write is copied.
    TakeOver(take_over::Args),
}

#[derive(clap::Args)]
pub(crate) struct Status {
    #[command(flatten)]
    servers: Servers,
    /// Print one JSON object with each member's /api/v1/status.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        #[cfg(feature = "tls")]
        Command::Prepare(args) => super::prepare::run(&args),
        Command::Init(args) => new_cluster::init(&args),
        Command::Status(args) => status(args),
        Command::Config { remote, config } => {
            remote.run(async |session| config::run(config, session).await)
        }
        Command::Sessions(operator) => sessions::list(&operator),
        Command::Top(args) => top::run(&args),
        Command::Rebalance(args) => rebalance::run(&args),
        Command::EndSession(args) => sessions::end(&args),
        Command::MayStop(args) => may_stop::run(&args),
        Command::Transfer(args) => transfer::run(args),
        Command::Add(args) => members::add(args),
        Command::Replace(args) => members::replace(&args),
        Command::Cancel(args) => members::cancel(&args),
        Command::Promote(args) => members::promote(args),
        Command::Remove(args) => members::remove(args),
        Command::RaiseLevel(operator) => level::raise(&operator),
        Command::EndWait(operator) => new_cluster::end_wait(&operator),
        Command::TakeOver(args) => take_over::run(&args),
    }
}

pub(crate) fn status(Status { servers, json }: Status) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let answers = runtime.block_on(survey(&servers));
    let reached = answers
        .values()
        .filter_map(|answer| answer.as_ref().ok())
        .count();
    if json {
        let members: Vec<Value> = answers.iter().map(as_json).collect();
        outln!("{}", json!({ "members": members }));
    } else if 0 < reached {
        outln!("{}", table(&answers));
        for message in pending_changes(&answers) {
            outln!("{message}");
        }
        if let Some(message) = verdict(&answers) {
            print_error(&message);
        }
    } else if let Some(refusals) = refusals(&answers) {
        print_error(&refusals);
    } else {
        let reasons: Vec<String> = answers
            .iter()
            .filter_map(|(server, answer)| Some(format!("{server}: {}", answer.as_ref().err()?)))
            .collect();
        print_error(&format!(
            "no member can be reached ({}): start one with `otterkeeper dev`, or give the address of one with --server HOST:PORT",
            reasons.join("; ")
        ));
    }
    Ok(match (reached, verdict(&answers)) {
        (0, _) => ExitCode::from(UNREACHABLE),
        (_, Some(_)) => ExitCode::FAILURE,
        (_, None) => ExitCode::SUCCESS,
    })
}

fn as_json((server, answer): (&String, &Result<Answer, NoStatus>)) -> Value {
    match answer {
        Ok(answer) if answer.relayed.is_some() => {
            json!({ "server": server, "status": answer.json, "relayed": true })
        }
        Ok(answer) => json!({ "server": server, "status": answer.json }),
        Err(why) => json!({ "server": server, "error": why.to_string() }),
    }
}

fn table(answers: &Answers) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table.set_header([
        "ID",
        "SERVER",
        "ROLE",
        "TERM",
        "COMMIT",
        "APPLIED",
        "ZNODES",
        "SESSIONS",
        "LEVEL",
        "CONNECTIONS",
    ]);
    for (server, answer) in answers {
        let status = match answer {
            Ok(answer) => &answer.status,
            Err(why) => {
                let state = match why {
                    NoStatus::Down(_) => "down",
                    NoStatus::Refused(_) => "no access",
                };
                let id = id_at(answers, server).map(|id| id.to_string());
                table.add_row([id.as_deref().unwrap_or("?"), server, state]);
                continue;
            }
        };
        let own = status
            .members
            .iter()
            .find(|member| Some(member.id) == status.id);
        let role = match (status.state, own.map(|member| member.role)) {
            (State::Running, _) if status.is_in("yielded") => "yielded",
            (State::Running, _) if status.is_in("old-copy") => "old-copy",
            (State::Running, _) if status.is_in("joining") => "learner",
            (State::Running, Some(learner @ MemberRole::Learner)) => learner.as_str(),
            (State::Running, _) => status.role.as_str(),
            (state, _) => state.as_str(),
        };
        let Some(id) = status.id else {
            table.add_row(["", server, role]);
            continue;
        };
        table.add_row([
            id.to_string(),
            server.clone(),
            role.to_owned(),
            status.term.to_string(),
            status.committed.to_string(),
            status.applied.to_string(),
            status.znodes.to_string(),
            status.sessions.to_string(),
            status
                .feature_level
                .map(|level| level.to_string())
                .unwrap_or_default(),
            status.connections.to_string(),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answers of `h:1`, `h:2` and so on. Null is a server that is down, a string a refusal.
    fn answers_of(members: &[Value]) -> Answers {
        let answers = members.iter().map(|status| match status {
            Value::Null => Err(NoStatus::Down(String::new())),
            Value::String(why) => Err(NoStatus::Refused(why.clone())),
            status => Answer::read(status.clone()),
        });
        (1..).map(|port| format!("h:{port}")).zip(answers).collect()
    }

    #[test]
    fn a_member_that_is_down_has_the_id_that_the_others_agree_on() {
        let lists = |id| json!({ "other_members": [{ "id": id, "http": "h:3" }] });
        for (second, expected) in [(7, "7"), (8, "?")] {
            let answers = answers_of(&[lists(7), lists(second), Value::Null]);
            let table = table(&answers).to_string();
            let words = Vec::from_iter(table.split_whitespace());
            assert!(words.ends_with(&[expected, "h:3", "down"]), "{table}");
        }
    }

    #[test]
    fn the_table_shows_learners_and_the_feature_level() {
        let members = json!([{ "id": 1, "role": "voter" }, { "id": 2, "role": "learner" }]);
        let of = |id| json!({ "id": id, "state": "running", "role": "follower", "members": members, "feature_level": 5, "connections": 7 });
        let table = table(&answers_of(&[
            of(1),
            of(2),
            json!("it wants TLS"),
            Value::Null,
        ]))
        .to_string();
        let rows = table
            .lines()
            .map(|row| Vec::from_iter(row.split_whitespace()).join(" "));
        let expected = [
            "1 h:1 follower 0 0 0 0 0 5 7",
            "2 h:2 learner 0 0 0 0 0 5 7",
            "? h:3 no access",
            "? h:4 down",
        ];
        assert_eq!(Vec::from_iter(rows)[1..], expected);
    }
}

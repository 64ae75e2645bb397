//! Interventions as sentences.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::recipe::RecipeCommand;
use otterkeeper_sim::scenario::write::action_line;
use otterkeeper_sim::sim::{ClientId, SimAction};

use super::percent;
use crate::command;
use crate::i18n::Words;

/// What an intervention does, as a sentence.
pub fn intervention_text(words: &Words, intervention: &SimAction) -> String {
    let node = |key: &str, id: &NodeId| words.with(key, &args![node = id]);
    let link = |key: &str, from: &NodeId, to: &NodeId| words.with(key, &args![from, to]);
    let client = |key: &str, id: &ClientId| words.with(key, &args![client = id]);
    let number = |key: &str, number: u64| words.with(key, &args![n = number]);
    let chance = |key: &str, per_mille| words.with(key, &args![percent = percent(per_mille)]);
    let on = |ends: &Option<(NodeId, NodeId)>, text: String| match ends {
        Some((from, to)) => format!("{text} {}", link("did-on-link", from, to)),
        None => text,
    };
    match intervention {
        SimAction::Unplug(id) => node("did-unplug", id),
        SimAction::Kill(id) | SimAction::Crash { node: id, .. } => node("did-kill", id),
        SimAction::Restart(id) => node("did-restart", id),
        SimAction::Pause(id) => node("did-pause", id),
        SimAction::Resume(id) => node("did-resume", id),
        SimAction::Isolate(id) => node("did-isolate", id),
        SimAction::Rejoin(id) => node("did-rejoin", id),
        SimAction::Cut { from, to } => link("did-cut", from, to),
        SimAction::Heal { from, to } => link("did-heal", from, to),
        SimAction::HealAll => words.get("did-heal-all"),
        SimAction::Clog { from, to } => link("did-clog", from, to),
        SimAction::Unclog { from, to } => link("did-unclog", from, to),
        SimAction::ClockRate { node, per_mille } => {
            let percent = percent(*per_mille);
            words.with("did-clock-rate", &args![node, percent])
        }
        SimAction::ClockJump { node, by } => {
            words.with("did-clock-jump", &args![node, ms = by.as_ms()])
        }
        SimAction::Loss { link, per_mille } => on(link, chance("did-loss", *per_mille)),
        SimAction::Delay { link, min, max } => {
            let range = args![min = min.as_ms(), max = max.as_ms()];
            on(link, words.with("did-delay", &range))
        }
        SimAction::Duplicate { link, per_mille } => on(link, chance("did-duplicate", *per_mille)),
        SimAction::Reorder { link, per_mille } => on(link, chance("did-reorder", *per_mille)),
        SimAction::DropFlight(_) => words.get("did-drop"),
        SimAction::DelayFlight { by, .. } => number("did-delay-message", by.as_ms()),
        SimAction::DuplicateFlight(_) => words.get("did-duplicate-message"),
        SimAction::DeliverFlight(_) => words.get("did-deliver"),
        SimAction::FreezeDisk(id) => node("did-freeze", id),
        SimAction::ThawDisk(id) => node("did-thaw", id),
        SimAction::SlowDisk { node: id, .. } => node("did-slow", id),
        SimAction::Campaign(id) => node("did-campaign", id),
        SimAction::TakeSnapshot(id) => node("did-snapshot", id),
        SimAction::Transfer { from, to: None } => node("did-transfer", from),
        SimAction::Transfer { from, to: Some(to) } => link("did-transfer-to", from, to),
        SimAction::Members { node: id, .. } => node("did-members", id),
        SimAction::Wipe(id) => node("did-wipe", id),
        SimAction::CopyDisk(id) => node("did-copy-disk", id),
        SimAction::PutBackDisk(id) => node("did-put-back-disk", id),
        SimAction::CancelTransfer(id) => node("did-cancel-transfer", id),
        SimAction::OpenClient { client, node } => words.with("did-open", &args![client, node]),
        SimAction::OpenClientWith {
            client,
            servers,
            read_only,
            repeat,
            ..
        } => {
            let known = if *repeat { 1 } else { servers.len() };
            let servers = servers.iter().take(known).map(ToString::to_string);
            let servers: Vec<String> = servers.collect();
            let key = match (read_only, repeat) {
                (true, _) => "did-open-read-only",
                (false, true) => "did-open-repeat",
                (false, false) => "did-open",
            };
            let arguments = args![client, node = servers.join(", ")];
            words.with(key, &arguments)
        }
        SimAction::Store {
            client,
            path,
            value,
            ..
        } => words.with("did-store", &args![client, path, value]),
        SimAction::Client { client, request } => {
            words.with("did-ask", &args![client, what = command::typed(request)])
        }
        SimAction::CloseClient(id) => client("did-close", id),
        SimAction::KillClient(id) => client("did-kill-client", id),
        SimAction::DropClient(id) => client("did-drop-client", id),
        SimAction::CutClient(id) => client("did-cut-client", id),
        SimAction::HealClient(id) => client("did-heal-client", id),
        SimAction::RaiseLevel(level) => number("did-raise-level", u64::from(*level)),
        SimAction::PauseClient(id) => client("did-pause-client", id),
        SimAction::ResumeClient(id) => client("did-resume-client", id),
        SimAction::Recipe { client, command } => {
            words.with(recipe_key(command), &args![client, path = command.path()])
        }
        SimAction::Loop {
            client, command, ..
        } => words.with("did-loop", &args![client, path = command.path()]),
        SimAction::Workload { ops_per_second } => {
            number("did-workload", u64::from(*ops_per_second))
        }
        SimAction::Faults(_) => words.get("did-faults"),
        // An action without a translation falls back to its script syntax.
        other => action_line(other).unwrap_or_default(),
    }
}

/// The key of the sentence for a command to a recipe.
const fn recipe_key(command: &RecipeCommand) -> &'static str {
    match command {
        RecipeCommand::Lock { .. } => "did-lock",
        RecipeCommand::Unlock { .. } => "did-unlock",
        RecipeCommand::Stand { .. } => "did-stand",
        RecipeCommand::Withdraw { .. } => "did-withdraw",
        RecipeCommand::Put { .. } => "did-put",
        RecipeCommand::Take { .. } => "did-take",
        RecipeCommand::Finish { .. } => "did-finish",
        RecipeCommand::GiveBack { .. } => "did-give-back",
        RecipeCommand::Join { .. } => "did-join",
        RecipeCommand::Leave { .. } => "did-leave",
        RecipeCommand::Call { .. } => "did-call",
        RecipeCommand::Enter { .. } => "did-enter",
        RecipeCommand::Exit { .. } => "did-exit",
        RecipeCommand::Add { .. } => "did-add",
        RecipeCommand::Read { .. } => "did-read-settings",
        RecipeCommand::Change { .. } => "did-change-settings",
        RecipeCommand::Look { .. } => "did-look-up",
    }
}

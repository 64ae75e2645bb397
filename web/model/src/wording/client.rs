//! What happens at clients, as sentences.

use otterkeeper_sim::recipe::group::{GroupEvent, MemberEvent};
use otterkeeper_sim::recipe::queue::{ConsumerEvent, ProducerEvent};
use otterkeeper_sim::recipe::service::DirectoryEvent;
use otterkeeper_sim::recipe::settings::{SettingsEvent, Written};
use otterkeeper_sim::recipe::{RecipeEvent, barrier, counter, election, lock};
use otterkeeper_sim::request::Response;
use otterkeeper_sim::sim::{ClientEvent, ClientId};

use super::close_reason;
use crate::command::{error_name, event_name, typed};
use crate::i18n::{Word, Words};

/// What happened at a client, as a sentence.
pub fn describe_client_event(words: &Words, client: ClientId, event: &ClientEvent) -> String {
    let say = |key: &str, arguments: &[(&str, Word)]| {
        words.with(key, &[arguments, &args![client]].concat())
    };
    match event {
        ClientEvent::Connecting { node } => say("client-connecting", &args![node]),
        ClientEvent::Attached { node, session } => say("client-attached", &args![node, session]),
        ClientEvent::Disconnected { reason } => {
            let why = close_reason(words, *reason);
            say("client-disconnected", &args![why])
        }
        ClientEvent::Expired { session } => say("client-expired", &args![session]),
        ClientEvent::Called { request, .. } => say("did-ask", &args![what = typed(request)]),
        ClientEvent::CalledAgain { request, .. } => {
            say("client-again", &args![what = typed(request)])
        }
        ClientEvent::Returned { reply, .. } => match crate::command::result_of(reply) {
            Ok(Response::Created { path, .. }) => {
                say("client-created", &args![path, zxid = reply.zxid.0])
            }
            Ok(_) => say("client-returned", &args![zxid = reply.zxid.0]),
            Err(error) => say("client-failed", &args![error = error_name(error)]),
        },
        ClientEvent::Unknown { .. } => say("client-unknown", &[]),
        ClientEvent::Watch(watch) => {
            let event = event_name(watch.kind);
            say("client-watch", &args![event, path = &watch.path])
        }
        ClientEvent::Recipe(event) => {
            let (path, key, number) = recipe_parts(event);
            say(key, &args![path, token = number.to_string()])
        }
        ClientEvent::Stored {
            path,
            value,
            token,
            refused,
        } => match refused {
            None => say("client-stored", &args![path, value, token = token.0]),
            Some(seen) => {
                let arguments = args![path, value, token = token.0, seen = seen.0];
                say("client-store-refused", &arguments)
            }
        },
    }
}

/// The path of a recipe event, the key of its sentence, and the number that the sentence names.
fn recipe_parts(event: &RecipeEvent) -> (&str, &'static str, i64) {
    match event {
        RecipeEvent::Lock { path, event } => match event {
            lock::LockEvent::Acquired { token } => (path, "lock-acquired", token.0.cast_signed()),
            lock::LockEvent::Suspended => (path, "lock-doubtful", 0),
            lock::LockEvent::Resumed => (path, "lock-confirmed", 0),
            lock::LockEvent::Lost => (path, "lock-lost", 0),
            lock::LockEvent::Released => (path, "lock-released", 0),
            lock::LockEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Election { path, event } => match event {
            election::ElectionEvent::Elected { token } => {
                (path, "election-won", token.0.cast_signed())
            }
            election::ElectionEvent::Suspended => (path, "election-paused", 0),
            election::ElectionEvent::Resumed => (path, "election-resumed", 0),
            election::ElectionEvent::Deposed => (path, "election-deposed", 0),
            election::ElectionEvent::Withdrawn => (path, "election-withdrawn", 0),
            election::ElectionEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Put { path, event } => match event {
            ProducerEvent::Stored { .. } => (path, "queue-stored", 0),
            ProducerEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Take { path, event } => match event {
            ConsumerEvent::Taken { token, .. } => (path, "queue-taken", token.0.cast_signed()),
            ConsumerEvent::Suspended => (path, "queue-doubtful", 0),
            ConsumerEvent::Resumed => (path, "queue-confirmed", 0),
            ConsumerEvent::Lost => (path, "queue-lost", 0),
            ConsumerEvent::Finished => (path, "queue-finished", 0),
            ConsumerEvent::GivenBack => (path, "queue-given-back", 0),
            ConsumerEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Member { path, event } => match event {
            MemberEvent::Joined { token } => (path, "member-joined", token.0.cast_signed()),
            MemberEvent::Suspended => (path, "member-doubtful", 0),
            MemberEvent::Resumed => (path, "member-confirmed", 0),
            MemberEvent::Lost => (path, "member-lost", 0),
            MemberEvent::Left => (path, "member-left", 0),
            MemberEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Group { path, event } => match event {
            GroupEvent::Present(seats) => (path, "roll-present", seats.len() as i64),
            GroupEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Barrier { path, event } => match event {
            barrier::DoubleBarrierEvent::Entered => (path, "barrier-entered", 0),
            barrier::DoubleBarrierEvent::Lost => (path, "barrier-lost", 0),
            barrier::DoubleBarrierEvent::Left => (path, "barrier-left", 0),
            barrier::DoubleBarrierEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Counter { path, event } => match event {
            counter::CounterEvent::Added { value } => (path, "counter-added", *value),
            counter::CounterEvent::Unknown => (path, "counter-unknown", 0),
            counter::CounterEvent::Overflow | counter::CounterEvent::NoNumber => {
                (path, "counter-refused", 0)
            }
            counter::CounterEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Read { path, event } => match event {
            SettingsEvent::Now(settings) => (path, "settings-now", settings.version.into()),
            SettingsEvent::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Changed { path, event } => match event {
            Written::Done { version } => (path, "settings-changed", i64::from(*version)),
            Written::Outdated { version } => (path, "settings-outdated", i64::from(*version)),
            Written::Unknown => (path, "settings-unknown", 0),
            Written::Failed(_) => (path, "recipe-failed", 0),
        },
        RecipeEvent::Directory { path, event } => match event {
            DirectoryEvent::All(seats) => (path, "roll-present", seats.len() as i64),
            DirectoryEvent::Came(seat) => (path, "service-came", seat.token.cast_signed()),
            DirectoryEvent::Changed(seat) => (path, "service-changed", seat.token.cast_signed()),
            DirectoryEvent::Went(seat) => (path, "service-went", seat.token.cast_signed()),
            DirectoryEvent::Failed(_) => (path, "recipe-failed", 0),
        },
    }
}

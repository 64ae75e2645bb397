//! The client's state machine and its recipes, for the npm package. JavaScript owns the socket and
//! the clock. It passes in the time in milliseconds, and afterwards takes the reports.

mod calls;
mod recipes;
mod report;

use core::mem;
use std::collections::{BTreeMap, VecDeque};

use litemap::LiteMap;
use otterkeeper_protocol::base::rng::Rng;
use otterkeeper_protocol::base::time::Time;
use otterkeeper_protocol::client::internal::{Assembler, part_arrived, ping};
use otterkeeper_protocol::client::{Client, ClientConfig, Event, Input, Outcome, Output};
use otterkeeper_protocol::internal::{Dispatcher, JobEvent, Router, RouterOutput, Verdict};
use otterkeeper_protocol::recipe::{Out, Recipe, RecipeStatus, Runner, RunnerOutput};
use otterkeeper_protocol::request::{Acl, Error, Reply, Request};
use otterkeeper_protocol::service::path;
use otterkeeper_protocol::wire::client::{ClientFrame, ServerFrame, encode_client};
use serde::Serialize;
use serde_wasm_bindgen::{Serializer, from_value};
use wasm_bindgen::prelude::*;

use crate::calls::ScriptRequest;
use crate::recipes::AnyRecipe;
use crate::report::{Failure, Report, Update};

/// Who waits for the outcome of a call.
enum Caller {
    Script(f64),
    /// The router, with its own ID for the request.
    Router(u64),
    /// A recipe that has ended, and cleans up.
    Nobody,
}

#[wasm_bindgen]
pub struct Engine {
    client: Client,
    now: Time,
    /// When the listings of queues were last refreshed.
    refreshed: Time,
    link: u64,
    assembler: Assembler,
    rng: Rng,
    default_acl: Vec<Acl>,
    request_bytes: usize,
    last_call: u64,
    callers: BTreeMap<u64, Caller>,
    recipes: LiteMap<u64, Box<Runner<AnyRecipe>>>,
    router: Router,
    /// The events that the router has for recipes.
    routed: VecDeque<(u64, Event)>,
    /// Why this client refused a recipe's request, until that recipe's next success.
    causes: LiteMap<u64, String>,
    outputs: VecDeque<Output>,
    reports: Vec<Report>,
}

/// Says what is wrong with a path, if anything.
#[wasm_bindgen(js_name = checkPath)]
pub fn check_path(text: &str) -> Option<String> {
    path::check(text).err().map(|why| why.to_string())
}

#[wasm_bindgen]
impl Engine {
    #[wasm_bindgen(constructor)]
    pub fn new(
        servers: u32,
        timeout_ms: u32,
        request_bytes: usize,
        seed: u64,
        acl: JsValue,
    ) -> Result<Self, JsValue> {
        let config = ClientConfig {
            timeout_ms,
            detect_data_loss: true,
            ..ClientConfig::new(servers)
        };
        let acl: Option<Vec<Acl>> = from_value(acl)?;
        let client = Client::new(config, seed, Time(0));
        Ok(Self {
            client,
            refreshed: Time(0),
            now: Time(0),
            link: 0,
            assembler: Assembler::default(),
            rng: Rng::stream(seed, 1),
            default_acl: acl.unwrap_or_else(Acl::inherited),
            request_bytes,
            last_call: 0,
            callers: BTreeMap::new(),
            recipes: LiteMap::new(),
            router: Router::default(),
            routed: VecDeque::new(),
            causes: LiteMap::new(),
            outputs: VecDeque::new(),
            reports: Vec::new(),
        })
    }

    #[wasm_bindgen(js_name = setTime)]
    pub fn set_time(&mut self, ms: f64) {
        self.now = Time((ms * 1e3).round() as u64);
    }

    pub fn deadline(&self) -> f64 {
        self.client.deadline().0 as f64 / 1e3
    }

    #[wasm_bindgen(js_name = certainUntil)]
    pub fn certain_until(&self) -> f64 {
        self.client.certain_until().0 as f64 / 1e3
    }

    pub fn wake(&mut self) {
        self.input(Input::Wake);
        if self.now >= self.refreshed + Dispatcher::REFRESH {
            self.refreshed = self.now;
            for id in Vec::from_iter(self.recipes.keys().copied()) {
                self.dispatch(id, |dispatcher, _| dispatcher.refresh());
            }
        }
    }

    pub fn ping(&mut self) {
        let mut outputs = Vec::new();
        ping(&mut self.client, self.now, &mut outputs);
        self.outputs.extend(outputs);
    }

    /// Returns the ID that `withdraw` takes.
    pub fn call(&mut self, id: f64, request: JsValue) -> Result<f64, JsValue> {
        let request: ScriptRequest = from_value(request)?;
        self.ask(Caller::Script(id), request.into());
        Ok(self.last_call as f64)
    }

    /// Takes back a call. Returns whether it was still unsent.
    pub fn withdraw(&mut self, call: f64) -> bool {
        self.callers.remove(&(call as u64));
        self.client.withdraw(call as u64)
    }

    /// Takes a frame of the current connection, or a part of one. Anything else, such as no bytes,
    /// ends the connection.
    pub fn receive(&mut self, frame: &[u8]) {
        let link = self.link;
        match self.assembler.push(frame) {
            Ok(None) => {
                let mut outputs = Vec::new();
                part_arrived(&mut self.client, self.now, link, &mut outputs);
                self.outputs.extend(outputs);
            }
            Ok(Some(ServerFrame::Reply { id: tag, reply })) => {
                self.input(Input::Reply { link, tag, reply })
            }
            Ok(Some(ServerFrame::Event(event))) => self.input(Input::Watch { link, event }),
            Ok(Some(ServerFrame::ReplyCache(cache))) => {
                self.input(Input::ReplyCache { link, cache })
            }
            Ok(Some(ServerFrame::Level(level))) => self.input(Input::Level { link, level }),
            Ok(Some(ServerFrame::Bye(reason))) => self.input(Input::Ended {
                link,
                reason: Some(reason),
            }),
            Err(_) => self.input(Input::Ended { link, reason: None }),
        }
    }

    pub fn start(&mut self, id: f64, path: &str, spec: JsValue) -> Result<(), JsValue> {
        let spec = from_value(spec)?;
        let unique = u128::from(self.rng.next_u64()) << 64 | u128::from(self.rng.next_u64());
        let recipe = AnyRecipe::new(path, &spec, unique);
        self.router.add(id as u64, recipe.watched_paths());
        self.recipes.insert(
            id as u64,
            Box::new(Runner::new(recipe, self.default_acl.clone())),
        );
        let connected = Event::Connected {
            server: 0,
            session: self.client.session(),
            resumed: true,
        };
        self.drive(id as u64, |runner, out| {
            runner.handle(&connected, out);
            runner.send(|recipe, out| recipe.start(spec, out), out);
        });
        Ok(())
    }

    pub fn stop(&mut self, id: f64) {
        self.drive(id as u64, |runner, out| runner.send(AnyRecipe::stop, out));
    }

    /// Adds a worker to a started queue.
    pub fn take(&mut self, queue: f64, id: f64, name: &str) {
        self.dispatch(queue as u64, |dispatcher, _| {
            dispatcher.take(id as u64, name)
        });
    }

    pub fn release(&mut self, queue: f64, id: f64, verdict: &str) {
        let verdict = match verdict {
            "finish" => Verdict::Finish,
            "setAside" => Verdict::SetAside,
            _ => Verdict::GiveBack,
        };
        self.dispatch(queue as u64, |dispatcher, out| {
            dispatcher.release(id as u64, verdict, out)
        });
    }

    /// Lets the recipes react to the last input, and returns what JavaScript must do.
    pub fn reports(&mut self) -> Result<JsValue, JsValue> {
        if let Some(reason) = self.client.failure() {
            // Waiting calls get this reason instead of their own outcomes.
            self.outputs.clear();
            self.reports.push(Report::Fatal { reason });
        }
        while let Some(output) = self.next_output() {
            let report = match output {
                Output::Open { link, server } => {
                    (self.link, self.assembler) = (link, Assembler::default());
                    Some(Report::Open { server })
                }
                Output::Send {
                    tag: id, request, ..
                } => Some(Report::Send {
                    frame: encode_client(&ClientFrame { id, request }),
                }),
                Output::Close { .. } => Some(Report::Close),
                Output::Event(Event::Done { id, outcome }) => self.done(id, outcome),
                Output::Event(event) => self.publish(event),
            };
            self.reports.extend(report);
        }
        let serializer = Serializer::new().serialize_large_number_types_as_bigints(true);
        Ok(mem::take(&mut self.reports).serialize(&serializer)?)
    }
}

impl Engine {
    /// The client's next output, once the recipes have handled the earlier ones.
    fn next_output(&mut self) -> Option<Output> {
        while let Some((id, event)) = self.routed.pop_front() {
            if let Event::Done {
                outcome: Outcome::Answered(Reply { result: Ok(_), .. }),
                ..
            } = event
            {
                self.causes.remove(&id);
            }
            self.drive(id, |runner, out| runner.handle(&event, out));
        }
        self.outputs.pop_front()
    }

    fn route<T>(&mut self, act: impl FnOnce(&mut Router, &mut RouterOutput) -> T) -> T {
        let mut out = RouterOutput::default();
        let result = act(&mut self.router, &mut out);
        self.routed.extend(out.events);
        for (call, request) in out.requests {
            self.ask(Caller::Router(call), request);
        }
        result
    }

    fn input(&mut self, input: Input) {
        let mut outputs = Vec::new();
        self.client.handle(self.now, input, &mut outputs);
        self.outputs.extend(outputs);
    }

    fn ask(&mut self, caller: Caller, request: Request) {
        self.last_call += 1;
        let id = self.last_call;
        let ops = request.ops().unwrap_or_default().iter();
        let bytes = ops.map(|op| op.path().len() + op.data_len()).sum();
        // A server hangs up on a very long request, and the client would resend it forever.
        if bytes > self.request_bytes {
            return self.refuse_too_large(id, caller, bytes);
        }
        let is_retried = !matches!(caller, Caller::Script(_));
        self.callers.insert(id, caller);
        if is_retried {
            let mut outputs = Vec::new();
            self.client
                .call_for_recipe(self.now, id, request, &mut outputs);
            self.outputs.extend(outputs);
        } else {
            self.input(Input::Call { id, request });
        }
    }

    fn refuse_too_large(&mut self, id: u64, caller: Caller, bytes: usize) {
        let why = format!(
            "the request has {bytes} bytes, but the `requestBytes` option allows {}",
            self.request_bytes
        );
        match caller {
            Caller::Script(id) => {
                let mut error = Failure::from(Error::MarshallingError);
                error.message = why;
                self.reports.push(Report::Failed { id, error });
            }
            Caller::Router(call) => {
                if let Some(recipe) = self.router.caller(call) {
                    self.causes.insert(recipe, why);
                }
                self.callers.insert(id, caller);
                let outcome = Outcome::Answered(Reply {
                    zxid: self.client.last_zxid(),
                    result: Err(Error::MarshallingError),
                });
                self.outputs
                    .push_back(Output::Event(Event::Done { id, outcome }));
            }
            Caller::Nobody => {}
        }
    }

    fn done(&mut self, id: u64, outcome: Outcome) -> Option<Report> {
        match self.callers.remove(&id)? {
            Caller::Script(id) => return Some(Report::of_call(id, outcome)),
            Caller::Router(id) => {
                self.route(|router, out| router.handle(Event::Done { id, outcome }, out))
            }
            Caller::Nobody => {}
        }
        None
    }

    fn publish(&mut self, event: Event) -> Option<Report> {
        self.route(|router, out| router.handle(event.clone(), out));
        Some(match event {
            Event::Connected {
                server, session, ..
            } => Report::Connected { server, session },
            Event::Disconnected { reason } => Report::Disconnected {
                reason: reason.map(|reason| format!("{reason:?}")),
            },
            Event::Expired { .. } => Report::Expired,
            _ => return None,
        })
    }

    fn remove(&mut self, id: u64) {
        self.recipes.remove(&id);
        if let Some((path, mode)) = self.route(|router, out| router.remove(id, out))
            && let Some(removal) = self.client.release_watch(path, mode)
        {
            self.ask(Caller::Nobody, removal);
        }
    }

    fn dispatch(
        &mut self,
        id: u64,
        command: impl FnOnce(&mut Dispatcher, &mut Out<(u64, JobEvent)>),
    ) {
        self.drive(id, |runner, out| {
            runner.send(|recipe, out| recipe.dispatch(command, out), out)
        });
    }

    fn drive(
        &mut self,
        id: u64,
        act: impl FnOnce(&mut Runner<AnyRecipe>, &mut RunnerOutput<Update>),
    ) {
        let Some(runner) = self.recipes.get_mut(&id) else {
            return;
        };
        let mut out = RunnerOutput::default();
        act(runner, &mut out);
        // Any command makes a holder's runner retry its watch. While the session is ending, the
        // client refuses that at once, which would loop forever.
        if matches!(runner.recipe(), AnyRecipe::Queue(_)) {
            runner.send(
                |recipe, out| recipe.dispatch(Dispatcher::flush, out),
                &mut out,
            );
        }
        let (znode, refusal) = (runner.recipe().held_znode(), runner.recipe().refusal());
        if runner.recipe().status() == RecipeStatus::Idle {
            out.events.push(Update::Ended);
        }
        for call in out.requests {
            self.route(|router, out| router.call(id, call, out));
        }
        for update in out.events {
            let (receiver, mut update) = match update {
                Update::Worker { id, update } => (id, *update),
                update => (id, update),
            };
            let ends_worker = receiver != id && !matches!(update, Update::Held { .. });
            let cause = self.causes.remove(&id).or(refusal.map(String::from));
            match (&mut update, cause) {
                (Update::Failed { error }, Some(why)) => error.message = why,
                (Update::Held { name, .. }, _) if let Some(path) = &znode => name.clone_from(path),
                (Update::Ended, _) => self.remove(id),
                _ => {}
            }
            let id = receiver as f64;
            for update in [update]
                .into_iter()
                .chain(ends_worker.then_some(Update::Ended))
            {
                self.reports.push(Report::Recipe { id, update });
            }
        }
    }
}

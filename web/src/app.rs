//! The root component: the layout of the page, and which part is drawn when.

use gloo_timers::callback::Interval;
use otterkeeper_web_model::i18n::Lang;
use otterkeeper_web_model::state::{Model, NODES, SEED, Ui};
use otterkeeper_web_model::view_state::{Selection, Tab};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::{
    address, dom, export, frame, keys, local_storage, panic_screen, share, test_api,
};
use crate::live::{self, dev};
use crate::model_handle::{ModelHandle, PanelProps, Part};
use crate::view::controls::dock::Dock;
use crate::view::controls::header::Header;
use crate::view::controls::help::Help;
use crate::view::controls::play_bar::Time;
use crate::view::front::front;
use crate::view::lesson::Lesson;
use crate::view::lesson::catalogue::catalogue;
use crate::view::lesson::classroom::{self, classroom};
use crate::view::lesson::sheets::Document;
use crate::view::live::Cluster;
use crate::view::panels::clients::Clients;
use crate::view::panels::history::History;
use crate::view::panels::inspect::Inspect;
use crate::view::panels::logs::Logs;
use crate::view::panels::network::Network;
use crate::view::panels::runs::Runs;
use crate::view::panels::spacetime::SpaceTime;
use crate::view::panels::story::{Story, spoken};
use crate::view::panels::verdicts::Verdicts;
use crate::view::panels::znodes::Znodes;
use crate::view::stage::Stage;
use crate::view::stage::menu::menu;
use crate::view::stage::notices::notice;
use crate::view::widgets::icon::{self, icon};
use crate::view::widgets::tabs::{TabName, tabs};

/// The time between two sentences of the live region, in ms.
const SPEECH_MS: u32 = 2_000;
/// The maximum width of the narrow layout, as in the style sheet.
const NARROW: usize = 860;

pub(crate) enum Msg {
    /// The run has advanced, and one part is redrawn.
    Turn(Part),
    /// An action was carried out, and all parts are redrawn.
    Acted,
    Speech,
    Resized,
    Hash,
    /// The real nodes have been built and started.
    Served,
}

pub(crate) struct App {
    handle: ModelHandle,
    /// The version of the model that each part shows.
    drawn: [u64; Part::ALL.len()],
    spoken: Option<(u64, String)>,
    _timer: Interval,
}

impl Component for App {
    type Message = Msg;
    type Properties = ();

    fn create(ctx: &Context<Self>) -> Self {
        let link = ctx.link();
        let lang = preferred_language();
        let mut model = Model::new(NODES, SEED, lang);
        model.playback.starts_paused = matches("(prefers-reduced-motion: reduce)");
        model.ui.narrow = width() <= NARROW;
        model.ui.embedded = address::is_embedded();
        local_storage::restore(&mut model);
        model.begin();
        let redraw = link.callback(|()| Msg::Acted);
        let save = Callback::from(|file| export::download(&file));
        let handle = ModelHandle::new(model, redraw, save);
        connect(&handle);
        share::open_address(&handle);
        panic_screen::prepare(&handle.read());
        frame::start(handle.clone(), link.callback(Msg::Turn));
        listen("resize", link.callback(|_| Msg::Resized));
        listen("hashchange", link.callback(|_| Msg::Hash));
        listen("served", link.callback(|_| Msg::Served));
        keys::listen(&handle);
        test_api::expose(&handle);
        export::listen(&handle);
        let speech = link.callback(|()| Msg::Speech);
        Self {
            handle,
            drawn: [0; Part::ALL.len()],
            spoken: None,
            _timer: Interval::new(SPEECH_MS, move || speech.emit(())),
        }
    }

    fn update(&mut self, _ctx: &Context<Self>, msg: Msg) -> bool {
        let version = self.handle.read().version;
        let redraw = match msg {
            Msg::Turn(part) => {
                self.drawn[part as usize] = version;
                true
            }
            Msg::Acted => {
                dev::send_orders(&self.handle);
                local_storage::keep(&self.handle);
                panic_screen::prepare(&self.handle.read());
                self.drawn.fill(version);
                true
            }
            Msg::Speech => {
                let spoken = spoken(&self.handle.read());
                core::mem::replace(&mut self.spoken, spoken.clone()) != spoken
            }
            Msg::Resized => {
                let ui = &mut self.handle.write().ui;
                let narrow = width() <= NARROW;
                let changed = core::mem::replace(&mut ui.narrow, narrow) != narrow;
                // A wide screen shows the contents of some tabs all the time and has no tab for
                // them.
                if changed && !narrow && ui.tab.is_narrow() {
                    ui.tab = Tab::Inspect;
                }
                changed
            }
            Msg::Served => {
                connect(&self.handle);
                // A server's page begins with its cluster, but this visitor is already playing.
                let tree = self.handle.read().stage.is_tree;
                self.handle.act(Ui::Simulate { tree });
                false
            }
            Msg::Hash => {
                share::open_address(&self.handle);
                self.handle.write().update(Ui::Refresh);
                let version = self.handle.read().version;
                self.drawn.fill(version);
                true
            }
        };
        self.handle.show(self.drawn.into_iter().min().unwrap_or(0));
        redraw
    }

    fn rendered(&mut self, _ctx: &Context<Self>, _is_first: bool) {
        let title = title(&self.handle.read());
        if let Some(document) = dom::document().filter(|document| document.title() != title) {
            document.set_title(&title);
        }
    }

    fn view(&self, _ctx: &Context<Self>) -> Html {
        let narrow = self.handle.read().ui.narrow;
        let of = |part: Part| PanelProps {
            handle: self.handle.clone(),
            version: self.drawn[part as usize],
            narrow,
        };
        let model = self.handle.read();
        let tab = model.ui.tab;
        if let Some(sheet) = &model.ui.sheet {
            return html! { <Document sheet={sheet.clone()} lang={model.words.lang} /> };
        }
        if model.shows_live() {
            return html! {
                <div key="live" class="page live" lang={model.words.lang.tag()}><Header ..of(Part::Frame) /><Cluster ..of(Part::Frame) /></div>
            };
        }
        if model.course.shows_list() && !model.is_real() {
            return html! {
                <div key="list" class="page" lang={model.words.lang.tag()}>
                    <Header ..of(Part::Frame) />{ catalogue(&self.handle, &model) }
                    <div class="notices" role="status">{ notice(&self.handle, &model) }</div>
                </div>
            };
        }
        // A link or a message has no menu: its details are shown in a corner of the stage.
        let is_covered = !model.ui.more || narrow && tab != Tab::Inspect;
        let has_card = matches!(
            model.focus.selection,
            Some(Selection::Message(_) | Selection::Link(..))
        );
        let near = (is_covered && has_card).then(|| html! {
            <div class="near" data-testid="near"><button class="btn icon quiet" aria-label={model.words.get("close")} onclick={self.handle.on(Ui::Select(None))}>{ icon(icon::CROSS) }</button><Inspect ..of(Part::Right) /></div>
        });
        if classroom::is_open(&model) && !model.is_real() {
            return classroom(&model, of, near, self.speech());
        }
        let floating = html! { <>{ for near }{ menu(&self.handle, &model) }</> };
        let is_real = model.shown_dev().is_some();
        let is_front =
            is_real || !model.ui.more && !model.course.learning && model.recorded.is_none();
        let times = (!is_front || model.diagram.open && !is_real).then(|| {
            html! {
                <div class="times"><SpaceTime ..of(Part::Diagram) /><Time ..of(Part::Time) /></div>
            }
        });
        let main = if is_front {
            front(&model, of, floating)
        } else {
            self.workbench(&model, of, floating)
        };
        html! {
            // Different keys keep the layouts from sharing elements.
            <div key="page" class="page" lang={model.words.lang.tag()}>
                <Header ..of(Part::Frame) />
                { main }{ for times }{ for (!is_front).then(|| html! { <Verdicts ..of(Part::Story) /> }) }
                <Help ..of(Part::Frame) />
                <p class="sr" aria-live="polite" data-testid="chosen">{ chosen(&model) }</p>
                <p class="sr" aria-live="polite">{ self.speech() }</p>
            </div>
        }
    }
}

impl App {
    fn speech(&self) -> &str {
        self.spoken.as_ref().map_or("", |(_, text)| text)
    }

    /// The stage among the panels. `floating` is what opens over it.
    fn workbench(&self, model: &Model, of: impl Fn(Part) -> PanelProps, floating: Html) -> Html {
        let tab = model.ui.tab;
        let right = if tab.is_narrow() {
            model.right_tab()
        } else {
            tab
        };
        let right = match right {
            Tab::Znodes => html! { <Znodes ..of(Part::Right) /> },
            Tab::Clients => html! { <Clients ..of(Part::Right) /> },
            Tab::History => html! { <History ..of(Part::Right) /> },
            Tab::Runs => html! { <Runs ..of(Part::Right) /> },
            _ => html! { <Inspect ..of(Part::Right) /> },
        };
        html! {
            <main key="work" class="work" data-tab={tab.name()} data-mode={if model.course.learning { "learn" } else { "sandbox" }} data-more={model.ui.more.then_some("")} data-fast={(model.playback.playing && model.is_fast()).then_some("")}>
                <div class="left">
                    { if model.course.learning { html! { <Lesson ..of(Part::Story) /> } } else { html! {} } }
                    <Story ..of(Part::Story) /><Network ..of(Part::Frame) />
                </div>
                <div class="centre"><Stage ..of(Part::Stage) /><Dock ..of(Part::Story) />{ floating }</div>
                <Logs ..of(Part::Logs) />
                { self.tabs(model) }
                <div class="slot" id="slot">{ right }</div>
            </main>
        }
    }

    fn tabs(&self, model: &Model) -> Html {
        let narrow = model.ui.narrow;
        let on_wide = (!narrow && model.ui.tab.is_narrow()).then(|| model.right_tab());
        let chosen = on_wide.unwrap_or(model.ui.tab);
        let shown = |tab: &Tab| model.course.learning || *tab != Tab::Lesson;
        let all: Vec<Tab> = Tab::ALL.iter().copied().filter(shown).collect();
        let names = all.iter().map(|tab| TabName {
            id: tab.key(),
            name: model.words.get(tab.key()),
            is_narrow: tab.is_narrow(),
        });
        let place = all.iter().position(|tab| *tab == chosen).unwrap_or(0);
        let (names, handle) = (names.collect(), self.handle.clone());
        let choose = Callback::from(move |place: usize| handle.act(Ui::Tab(all[place])));
        tabs(names, place, narrow, &choose)
    }
}

/// Follows the real cluster, if one serves this page.
fn connect(handle: &ModelHandle) {
    if live::server().is_some() && !live::is_building() {
        live::start(handle);
        dev::start(handle);
    }
}

/// The name of the browser's tab, and of its entry in the history.
fn title(model: &Model) -> String {
    let (course, words) = (&model.course, &model.words);
    let lesson = course
        .lesson
        .as_ref()
        .map(|progress| words.get(&progress.key()));
    let board = course
        .attempt
        .as_ref()
        .map(|attempt| attempt.board)
        .or(model.scene());
    match lesson.or(board.map(|board| words.get(board.key()))) {
        _ if model.is_real() => "Otterkeeper".into(),
        Some(name) => format!("{name} \u{b7} Otterkeeper"),
        None => words.get("title"),
    }
}

/// The selected message in words, for screen readers.
fn chosen(model: &Model) -> String {
    let label = |flight| wording::flight(&model.words, flight);
    model.message().map_or_else(String::new, label)
}

fn listen(event: &str, callback: Callback<Event>) {
    if let Some(window) = web_sys::window() {
        dom::listen(&window, event, Box::new(move |event| callback.emit(event)));
    }
}

fn preferred_language() -> Lang {
    let language = web_sys::window()
        .and_then(|window| window.navigator().language())
        .unwrap_or_default();
    if language.starts_with("ko") {
        Lang::Ko
    } else {
        Lang::En
    }
}

fn width() -> usize {
    let width = web_sys::window()
        .and_then(|window| window.inner_width().ok())
        .and_then(|width| width.as_f64());
    width.unwrap_or_default() as usize
}

fn matches(query: &str) -> bool {
    let list = web_sys::window().and_then(|window| window.match_media(query).ok().flatten());
    list.is_some_and(|list| list.matches())
}

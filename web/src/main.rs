//! The page: the playground, which runs a whole cluster of the core, and the real cluster if a
//! server serves the page.

#[macro_use]
extern crate otterkeeper_web_model;

mod app;
mod browser;
mod live;
mod model_handle;
mod view;

fn main() {
    browser::panic_screen::tell_console();
    if let Some(root) = browser::dom::element("app") {
        yew::Renderer::<app::App>::with_root(root).render();
    }
}

//! The page: the playground, which runs a whole cluster of the core, and the real cluster if a server gives the page.

mod app;
mod browser;
mod live;
mod model_handle;
mod view;

fn main() {
    browser::panic_screen::tell_console();
    let root = web_sys::window()
        .and_then(|window| window.document())
        .and_then(|document| document.get_element_by_id("app"));
    if let Some(root) = root {
        yew::Renderer::<app::App>::with_root(root).render();
    }
}

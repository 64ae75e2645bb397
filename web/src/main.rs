//! The page: the playground, which runs a whole cluster of the core, and the real cluster if a server gives the page.

mod address;
mod app;
mod aside;
mod broken;
mod clusters;
mod command;
mod dev;
mod diagram;
mod dom;
mod export;
mod export_format;
#[cfg(test)]
mod first_look;
mod frame;
mod geometry;
mod hooks;
mod i18n;
mod kept;
mod keys;
mod kind;
mod layout;
mod lens;
mod live;
mod model_handle;
mod rows;
mod screens;
mod sentence;
mod shape;
mod share;
mod shared_run;
mod state;
mod values;
mod view;
mod view_state;

fn main() {
    broken::tell_console();
    let root = web_sys::window()
        .and_then(|window| window.document())
        .and_then(|document| document.get_element_by_id("app"));
    if let Some(root) = root {
        yew::Renderer::<app::App>::with_root(root).render();
    }
}

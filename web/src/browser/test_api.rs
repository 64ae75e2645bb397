//! `window.otterkeeper`: the page's model for tests and for the browser's console.

use js_sys::{Object, Reflect, Uint8Array};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::export::Export;
use otterkeeper_web_model::export_format::Format;
use otterkeeper_web_model::state::{Model, Travel, Ui, Until};
use wasm_bindgen::JsValue;
use wasm_bindgen::closure::Closure;

use crate::browser::{export, js};
use crate::model_handle::ModelHandle;

/// A function without arguments.
type Read<T> = dyn Fn() -> T;

pub(crate) fn expose(handle: &ModelHandle) {
    let page = Object::new();
    let set = |name: &str, function: JsValue| {
        // Setting a property of a new object cannot fail.
        let _ = Reflect::set(&page, &name.into(), &function);
    };
    let number = |read: fn(&Model) -> f64| {
        let handle = handle.clone();
        Closure::<Read<f64>>::new(move || read(&handle.read())).into_js_value()
    };
    set("now", number(|model| model.run.now().0 as f64));
    set("events", number(|model| model.events() as f64));
    set("digest", digest(handle));
    set("seek", seek(handle));
    set("speed", speed(handle));
    set("runUntil", run_until(handle));
    set("load", load(handle));
    set("export", exporter(handle));
    set("shown", shown(handle));
    set("memory", Closure::<Read<f64>>::new(memory).into_js_value());
    if let Some(window) = web_sys::window() {
        let _ = Reflect::set(&window, &"otterkeeper".into(), &page);
    }
    js::hear(&loader(handle));
}

/// The digest of the cluster, in 16 digits.
fn digest(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let digest = move || format!("{:016x}", handle.read().digest());
    Closure::<Read<String>>::new(digest).into_js_value()
}

/// Whether the page shows the present state of the model.
fn shown(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    Closure::<Read<bool>>::new(move || handle.is_shown()).into_js_value()
}

/// Stops the run at a time, and returns the time that was reached. Both are in microseconds.
fn seek(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let seek = move |us: f64| {
        handle.act(Travel::To(Span(us.max(0.0) as u64)));
        handle.read().run.now().0 as f64
    };
    Closure::<dyn Fn(f64) -> f64>::new(seek).into_js_value()
}

/// Returns the speed as a power of two of real time. With an argument, sets it first.
fn speed(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let speed = move |fixed: Option<i32>| {
        if let Some(speed) = fixed {
            handle.act(Travel::Speed(speed.clamp(-9, 6)));
        }
        handle.read().playback.speed
    };
    Closure::<dyn Fn(Option<i32>) -> i32>::new(speed).into_js_value()
}

/// Runs until something happens, and returns whether it did.
fn run_until(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let run_until = move |condition: String| {
        let until = Until::all().find(|until| until.name() == condition);
        let reached = until.is_some_and(|until| handle.write().run_until(until));
        handle.act(Ui::Refresh);
        reached
    };
    Closure::<dyn Fn(String) -> bool>::new(run_until).into_js_value()
}

/// Opens a file, and returns whether that was possible.
fn load(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let load = move |bytes: Uint8Array| export::load(&handle, &bytes).is_none();
    Closure::<dyn Fn(Uint8Array) -> bool>::new(load).into_js_value()
}

/// Opens a file from another window, and returns the reason if it is refused.
fn loader(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let load = move |bytes: Uint8Array| {
        let wrong = export::load(&handle, &bytes)?;
        Some(handle.read().words.get(wrong.key()))
    };
    Closure::<dyn Fn(Uint8Array) -> Option<String>>::new(load).into_js_value()
}

/// Returns the run in a format: the page's own as bytes, all others as text.
fn exporter(handle: &ModelHandle) -> JsValue {
    let handle = handle.clone();
    let export = move |format: Option<String>| -> JsValue {
        let named = |name: String| Format::ALL.iter().copied().find(|one| one.name() == name);
        let format = format.and_then(named).unwrap_or(Format::Trace);
        let bytes = exported(&handle.read(), format);
        match format {
            Format::Trace => Uint8Array::from(bytes.as_slice()).into(),
            _ => String::from_utf8_lossy(&bytes).into_owned().into(),
        }
    };
    Closure::<dyn Fn(Option<String>) -> JsValue>::new(export).into_js_value()
}

/// The run in a format. It is executed again at once, however long that takes.
fn exported(model: &Model, format: Format) -> Vec<u8> {
    if let Some(bytes) = model.exported(format) {
        return bytes;
    }
    let Some(kind) = format.kind() else {
        return export::picture().unwrap_or_default().into_bytes();
    };
    let mut export = Export::of(kind, model.record());
    while !export.advance(u64::from(u32::MAX)) {}
    export.finish().into_bytes()
}

/// The size of the module's memory in bytes. It never shrinks.
fn memory() -> f64 {
    let memory = wasm_bindgen::memory();
    let buffer = Reflect::get(&memory, &"buffer".into());
    let length = buffer.and_then(|buffer| Reflect::get(&buffer, &"byteLength".into()));
    length
        .ok()
        .and_then(|length| length.as_f64())
        .unwrap_or_default()
}

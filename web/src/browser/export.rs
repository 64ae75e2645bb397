//! Saving files and opening them. The model exports runs; the picture of the stage is made here,
//! from the document.

use core::fmt::Write as _;

use js_sys::{Array, Uint8Array};
use otterkeeper_sim::flight::wire::MAGIC;
use otterkeeper_web_model::export_format::{Download, Format};
use otterkeeper_web_model::shared_run::{OpenError, SharedRun};
use otterkeeper_web_model::state::{Action, Recorded, Ui};
use wasm_bindgen::JsCast;
use web_sys::{
    Blob, BlobPropertyBag, DragEvent, Element, Event, File, HtmlInputElement, XmlSerializer,
};

use crate::browser::{dom, js};
use crate::model_handle::ModelHandle;

/// Saves the run as a file. The picture of the stage is made here, every other format by the model.
pub(crate) fn save(handle: &ModelHandle, format: Format) {
    if format == Format::Svg {
        let file = handle
            .read()
            .download(format, picture().unwrap_or_default().into_bytes());
        download(&file);
    }
    handle.act(Action::Export(format));
}

pub(crate) fn download(file: &Download) {
    save_file(&file.file_name(), file.mime(), &file.bytes);
}

pub(crate) fn save_file(name: &str, mime: &str, bytes: &[u8]) {
    let parts = Array::of1(&Uint8Array::from(bytes));
    let bag = BlobPropertyBag::new();
    bag.set_type(mime);
    if let Ok(blob) = Blob::new_with_u8_array_sequence_and_options(&parts, &bag) {
        js::save(&blob, name);
    }
}

/// Opens files that are dropped on the page.
pub(crate) fn listen(handle: &ModelHandle) {
    let Some(window) = web_sys::window() else {
        return;
    };
    let handle = handle.clone();
    let dropped = move |event: Event| {
        event.prevent_default();
        let data = event.unchecked_ref::<DragEvent>().data_transfer();
        if let Some(file) = data.and_then(|data| data.files()?.get(0)) {
            open(&handle, &file);
        }
    };
    dom::listen(
        &window,
        "dragover",
        Box::new(|event| event.prevent_default()),
    );
    dom::listen(&window, "drop", Box::new(dropped));
}

/// Opens the file that was chosen in a file dialog.
pub(crate) fn picked(handle: &ModelHandle, event: &Event) {
    let input = dom::target::<HtmlInputElement>(event);
    let Some(input) = input else { return };
    if let Some(file) = input.files().and_then(|files| files.get(0)) {
        open(handle, &file);
    }
    // An empty field reports a change when the same file is chosen again.
    input.set_value("");
}

fn open(handle: &ModelHandle, file: &File) {
    // A file that would be refused is not read.
    if Recorded::FILE < file.size() as usize {
        handle.write().refuse(OpenError::TooLong);
        handle.act(Ui::ExportMenu(false));
        return;
    }
    let handle = handle.clone();
    let read = js::once(move |bytes| {
        load(&handle, &Uint8Array::new(&bytes));
    });
    dom::call(&file.array_buffer(), "then", &read);
}

/// Opens the run in a file. If it is refused, returns why.
pub(crate) fn load(handle: &ModelHandle, bytes: &Uint8Array) -> Option<OpenError> {
    // A file that would be refused is not copied.
    let begin = bytes.subarray(0, MAGIC.len() as u32);
    if begin.to_vec() == MAGIC {
        let refused = handle.write().open_recording(&bytes.to_vec()).err();
        handle.act(Ui::ExportMenu(false));
        return refused;
    }
    let read = if SharedRun::FILE < bytes.length() as usize {
        Err(OpenError::TooLong)
    } else {
        SharedRun::from_file(&bytes.to_vec())
    };
    let read = read.map_err(|error| match error {
        OpenError::Damaged => OpenError::FileDamaged,
        _ => error,
    });
    let wrong = read.as_ref().err().copied();
    handle.write().origin.matching_page = None;
    match read {
        Ok(shared) => handle.write().open_run(shared),
        Err(error) => handle.write().refuse(error),
    }
    handle.act(Ui::ExportMenu(false));
    wrong
}

/// The styles that each shape of the picture keeps.
const LOOK: [&str; 15] = [
    "fill",
    "fill-opacity",
    "stroke",
    "stroke-width",
    "stroke-dasharray",
    "stroke-dashoffset",
    "stroke-linecap",
    "stroke-linejoin",
    "stroke-opacity",
    "opacity",
    "font-family",
    "font-size",
    "font-weight",
    "text-anchor",
    "letter-spacing",
];

/// The stage as a picture that needs no style sheet.
pub(crate) fn picture() -> Option<String> {
    let window = web_sys::window()?;
    let stage = window.document()?.query_selector("svg.stage").ok()??;
    let copy = stage.clone_node_with_deep(true).ok()?;
    let copy = copy.dyn_into::<Element>().ok()?;
    let (shown, copies) = (
        stage.query_selector_all("*").ok()?,
        copy.query_selector_all("*").ok()?,
    );
    for place in 0..shown.length() {
        let (Some(from), Some(to)) = (shown.item(place), copies.item(place)) else {
            continue;
        };
        let (Ok(from), Ok(to)) = (from.dyn_into::<Element>(), to.dyn_into::<Element>()) else {
            continue;
        };
        let look = window.get_computed_style(&from).ok()??;
        let value = |name: &str| look.get_property_value(name).unwrap_or_default();
        if value("display") == "none" || value("visibility") == "hidden" {
            to.remove();
            continue;
        }
        let group = from.child_element_count() > 0;
        let mut style = String::new();
        for name in LOOK {
            let value = value(name);
            // Shapes inherit the styles of their group, except its opacity.
            let shown = if name == "opacity" {
                value != "1"
            } else {
                !group
            };
            if shown && !value.is_empty() {
                let _ = write!(style, "{name}:{};", colour(&value));
            }
        }
        for name in ["class", "tabindex", "role", "aria-pressed", "data-testid"] {
            let _ = to.remove_attribute(name);
        }
        if !style.is_empty() {
            let _ = to.set_attribute("style", &style);
        }
    }
    let ground = window
        .get_computed_style(&stage.parent_element()?)
        .ok()??
        .get_property_value("--sea")
        .unwrap_or_default();
    let _ = copy.set_attribute("xmlns", "http://www.w3.org/2000/svg");
    let _ = copy.set_attribute("style", &format!("background:{}", colour(ground.trim())));
    let _ = copy.remove_attribute("class");
    XmlSerializer::new().ok()?.serialize_to_string(&copy).ok()
}

/// A colour in a notation that all viewers of SVG know. Browsers report colours in the colour space
/// of the style sheet, which is Ottosson's Oklab.
fn colour(text: &str) -> String {
    let space = ["oklch(", "oklab("]
        .into_iter()
        .find(|space| text.starts_with(space));
    let Some(space) = space else {
        return text.to_owned();
    };
    let inside = text[space.len()..].trim_end_matches(')').replace('/', " ");
    let numbers = inside.split_whitespace().map(|number| {
        let (number, part) = match number.strip_suffix('%') {
            Some(number) => (number, 0.01),
            None => (number, 1.0),
        };
        dom::number(number).unwrap_or_default() * part
    });
    let numbers: Vec<f64> = numbers.collect();
    let [light, mut a, mut b] = [0, 1, 2].map(|place| numbers.get(place).copied().unwrap_or(0.0));
    if space == "oklch(" {
        let (sin, cos) = b.to_radians().sin_cos();
        (a, b) = (a * cos, a * sin);
    }
    let l = (light + 0.396_337_777_4 * a + 0.215_803_757_3 * b).powi(3);
    let m = (light - 0.105_561_345_8 * a - 0.063_854_172_8 * b).powi(3);
    let s = (light - 0.089_484_177_5 * a - 1.291_485_548 * b).powi(3);
    let linear = [
        4.076_741_662_1 * l - 3.307_711_591_3 * m + 0.230_969_929_2 * s,
        -1.268_438_004_6 * l + 2.609_757_401_1 * m - 0.341_319_396_5 * s,
        -0.004_196_086_3 * l - 0.703_418_614_7 * m + 1.707_614_701 * s,
    ];
    let byte = |part: f64| {
        let part = part.clamp(0.0, 1.0);
        let curved = if part <= 0.003_130_8 {
            part * 12.92
        } else {
            1.055 * part.powf(1.0 / 2.4) - 0.055
        };
        (curved * 255.0).round() as u8
    };
    let [red, green, blue] = linear.map(byte);
    match numbers.get(3) {
        Some(alpha) => format!("rgba({red},{green},{blue},{alpha})"),
        None => format!("#{red:02x}{green:02x}{blue:02x}"),
    }
}

#[cfg(test)]
mod tests {
    use super::colour;

    #[test]
    fn colours_are_those_that_every_reader_knows() {
        assert_eq!(colour("oklch(1 0 0)"), "#ffffff");
        assert_eq!(colour("oklch(0.62796 0.25768 29.234)"), "#ff0000");
        assert_eq!(colour("oklch(51.975% .17686 142.5)"), "#008000");
        assert_eq!(colour("oklab(0 0 0 / 0.5)"), "rgba(0,0,0,0.5)");
        assert_eq!(colour("rgb(1, 2, 3)"), "rgb(1, 2, 3)");
        assert_eq!(colour("none"), "none");
    }
}

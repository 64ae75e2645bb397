//! A value of JSON, as the browser has read it. What is missing reads as empty, because a server of another version may
//! not say it.

use js_sys::{Array, Reflect};
use wasm_bindgen::JsValue;

#[derive(Clone)]
pub(crate) struct Json(JsValue);

impl Json {
    pub(crate) const fn new(value: JsValue) -> Self {
        Self(value)
    }

    pub(crate) fn at(&self, name: &str) -> Self {
        Self(Reflect::get(&self.0, &name.into()).unwrap_or(JsValue::NULL))
    }

    pub(crate) fn text(&self) -> String {
        self.0.as_string().unwrap_or_default()
    }

    /// A number. Those that are too long for JavaScript are texts.
    pub(crate) fn number(&self) -> Option<u64> {
        match self.0.as_f64() {
            Some(number) => Some(number as u64),
            None => self.text().parse().ok(),
        }
    }

    pub(crate) fn count(&self) -> u64 {
        self.number().unwrap_or_default()
    }

    pub(crate) fn is_true(&self) -> bool {
        self.0.as_bool() == Some(true)
    }

    pub(crate) fn list(&self) -> Vec<Self> {
        match Array::is_array(&self.0) {
            true => Array::from(&self.0).iter().map(Self).collect(),
            false => Vec::new(),
        }
    }

    /// Numbers of a figure over time; `None` where nothing was measured.
    pub(crate) fn numbers(&self) -> Vec<Option<f64>> {
        let list = self.list().into_iter();
        list.map(|one| one.0.as_f64()).collect()
    }

    /// Why the server has refused a request: the key of a text, or the server's own words.
    pub(crate) fn refusal(&self) -> Option<String> {
        let why = self.at("message").present()?.text();
        Some(match why.starts_with("only administrators may") {
            true => "live-admins-only".to_owned(),
            false => why,
        })
    }

    /// The value itself, unless it is null or missing.
    pub(crate) fn present(self) -> Option<Self> {
        (!self.0.is_null() && !self.0.is_undefined()).then_some(self)
    }
}

//! The texts as `web/model/texts.rs` packs them: the sorted keys, the English texts and the Korean
//! texts, one per line.

/// Compiled into the module.
#[cfg(not(feature = "draft"))]
pub(super) const fn texts() -> [&'static str; 3] {
    [
        include_str!(concat!(env!("OUT_DIR"), "/keys")),
        include_str!(concat!(env!("OUT_DIR"), "/en")),
        include_str!(concat!(env!("OUT_DIR"), "/ko")),
    ]
}

/// Read from a script that `cargo xtask play` writes, so that editing a text compiles nothing.
#[cfg(feature = "draft")]
pub(super) fn texts() -> [&'static str; 3] {
    use std::sync::LazyLock;

    use wasm_bindgen::prelude::*;

    #[wasm_bindgen(raw_module = "./texts.js")]
    extern "C" {
        fn packed(index: usize) -> String;
    }

    static TEXTS: LazyLock<[String; 3]> = LazyLock::new(|| core::array::from_fn(packed));
    TEXTS.each_ref().map(String::as_str)
}

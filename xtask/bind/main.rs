//! `page-bind MODULE FOLDER keep-names|strip-names`: writes the page's module and its JavaScript
//! bindings into a folder. It is a separate package so that `xtask` starts without compiling
//! wasm-bindgen.

use std::env;

use anyhow::{Context, Result, bail};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<()> {
    let arguments: Vec<_> = env::args_os().skip(1).collect();
    let (module, folder, strip_names) = match &arguments[..] {
        [module, folder, names] if names == "keep-names" => (module, folder, false),
        [module, folder, names] if names == "strip-names" => (module, folder, true),
        _ => bail!("usage: page-bind MODULE FOLDER keep-names|strip-names"),
    };
    Bindgen::new()
        .input_path(module)
        .web(true)?
        .typescript(false)
        // The optimiser sorts functions by their mangled names.
        .demangle(false)
        .remove_name_section(strip_names)
        .remove_producers_section(true)
        .out_name("otterkeeper")
        .generate(folder)
        .context("wasm-bindgen rejects the page")
}

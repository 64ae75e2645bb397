//! Gives the page its texts, and the name of its core. Links contain that name, so that a page can
//! say that another core made a link.

mod core_hash;
mod texts;

use std::path::{Path, PathBuf};
use std::{env, fs};

fn main() -> Result<(), Box<dyn core::error::Error>> {
    let name = core_hash::core_hash(Path::new("../.."));
    println!("cargo::rustc-env=OTTERKEEPER_CORE={name}");
    println!("cargo::rerun-if-changed=../../core");
    println!("cargo::rerun-if-changed=../../Cargo.lock");
    if env::var_os("CARGO_FEATURE_DRAFT").is_some() {
        return Ok(());
    }

    println!("cargo::rerun-if-changed=../../www/i18n");
    let english = fs::read_to_string("../../www/i18n/en.ftl")?;
    let korean = fs::read_to_string("../../www/i18n/ko.ftl")?;
    let (keys, [english, korean]) = texts::pack([&english, &korean])?;
    let folder = PathBuf::from(env::var("OUT_DIR")?);
    for (name, lines) in [("keys", keys), ("en", english), ("ko", korean)] {
        fs::write(folder.join(name), lines)?;
    }
    Ok(())
}

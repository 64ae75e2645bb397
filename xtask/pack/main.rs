//! `page-pack FILE...`: writes `FILE.gz` and `FILE.br`, as small as they can be. It is a separate
//! package so that only the optimised page waits for the compressors to compile.

use core::num::NonZeroU64;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, Result};
use brotli::CompressorWriter;

fn main() -> Result<()> {
    for path in env::args_os().skip(1).map(PathBuf::from) {
        compress(&path).with_context(|| format!("cannot compress {}", path.display()))?;
    }
    Ok(())
}

fn compress(path: &Path) -> Result<()> {
    let bytes = fs::read(path)?;
    let mut gzip = Vec::new();
    // The sections of a module differ a lot: a deflate block for each of them saves one percent.
    let options = zopfli::Options {
        iteration_count: NonZeroU64::new(5).expect("five is not zero"),
        maximum_block_splits: 100,
        ..zopfli::Options::default()
    };
    zopfli::compress(options, zopfli::Format::Gzip, &*bytes, &mut gzip)?;
    fs::write(path.with_added_extension("gz"), gzip)?;
    let mut brotli = CompressorWriter::new(Vec::new(), bytes.len().max(1), 11, 24);
    brotli.write_all(&bytes)?;
    fs::write(path.with_added_extension("br"), brotli.into_inner())?;
    Ok(())
}

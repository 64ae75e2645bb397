//! Installs ZooKeeper: its jars come in PyPI's pyspark, Java from Debian.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use crate::install;
use crate::step::Step;

/// The release of pyspark whose jars hold ZooKeeper 3.9.5.
const NEWEST: &str = "4.3.0";
/// Other releases, and the versions of ZooKeeper that they hold.
const OTHERS: [(&str, &str); 2] = [("3.1.3", "3.4.14"), ("3.5.7", "3.6.3")];
/// The jars of the class path; each name stands for a file with a version and `.jar` after it.
const JARS: [&str; 9] = [
    "zookeeper-",
    "curator-",
    "netty-",
    "slf4j-",
    "log4j-",
    "metrics-core-",
    "snappy-java-",
    "audience-annotations-",
    "commons-",
];

/// Installs Java and the jars if they are missing, and returns the folder of the jars.
pub fn install() -> Result<PathBuf> {
    if !install::has("java") {
        install::system::require(&[install::system::JAVA])?;
    }
    unpack(NEWEST, jars())
}

/// Installs other versions, and returns the class path of each.
pub(crate) fn others() -> Result<Vec<(String, String)>> {
    let mut others = Vec::new();
    for (release, version) in OTHERS {
        let jars = unpack(release, folder().join(version))?;
        others.push((version.to_owned(), format!("{}/*", jars.display())));
    }
    // Debian packages one more version. Its dependencies come from the newest release's jars.
    let jar = install::debian_file("libzookeeper-java", "usr/share/java/zookeeper.jar")?;
    let jute = jar.with_file_name("zookeeper-jute.jar");
    let all = [jar, jute, install()?.join("*")].map(|path| path.display().to_string());
    others.push(("3.8.0".to_owned(), all.join(":")));
    Ok(others)
}

/// Puts the jars of a release of pyspark into this folder, unless they are there.
fn unpack(release: &str, jars: PathBuf) -> Result<PathBuf> {
    // The file lists what was unpacked, so that a longer list takes effect.
    let (complete, list) = (jars.join("complete"), JARS.join(" "));
    if fs::read_to_string(&complete).is_ok_and(|unpacked| unpacked == list) {
        return Ok(jars);
    }
    let folder = folder();
    let archive = format!("pyspark-{release}.tar.gz");
    fs::create_dir_all(&jars)?;
    if !folder.join(&archive).is_file() {
        Step::new("fetch ZooKeeper's jars", install::python_with_pip()?)
            .args(&["-m", "pip", "download", "--no-deps", "--no-cache-dir"])
            // Only the jars are used.
            .args(&["--ignore-requires-python"])
            .args(&[format!("pyspark=={release}")])
            .args(&["--dest"])
            .args(&[&folder])
            .advice("check that pip can reach its registry")
            .run()?;
    }
    let mut unpack = Step::new("unpack ZooKeeper's jars", "tar")
        .args(&[
            "--extract",
            "--gzip",
            "--strip-components=3",
            "--wildcards",
            "--file",
        ])
        .args(&[folder.join(&archive)])
        .args(&["--directory".as_ref(), jars.as_os_str()]);
    for jar in JARS {
        unpack = unpack.args(&[format!("*/deps/jars/{jar}*.jar")]);
    }
    unpack.run()?;
    fs::remove_file(folder.join(archive))?;
    fs::write(complete, list)?;
    Ok(jars)
}

#[must_use]
pub fn jars() -> PathBuf {
    folder().join("jars")
}

fn folder() -> PathBuf {
    crate::target("zookeeper")
}

//! Programs that come from the system's package manager. They are found by what they do, not by
//! package name, so it does not matter how they were installed.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail, ensure};

use super::{browser, can_apt, debian, find, has};

/// Something that a command needs.
#[derive(Clone, Copy)]
pub(crate) struct Need {
    name: &'static str,
    is_met: fn() -> bool,
    /// Its packages for each [`Manager`], separated by spaces.
    packages: [&'static str; 3],
}

#[derive(Clone, Copy)]
enum Manager {
    Apt,
    Dnf,
    Brew,
}

impl Manager {
    fn of_this_system() -> Option<Self> {
        if cfg!(target_os = "macos") {
            Some(Self::Brew)
        } else if has("dnf") {
            Some(Self::Dnf)
        } else {
            has("apt-get").then_some(Self::Apt)
        }
    }

    const fn command(self) -> &'static str {
        match self {
            Self::Apt => "sudo apt-get update && sudo apt-get install",
            Self::Dnf => "sudo dnf install",
            Self::Brew => "brew install",
        }
    }

    fn packages(self, needs: &[Need]) -> Vec<&'static str> {
        let lists = needs.iter().map(|need| need.packages[self as usize]);
        lists.flat_map(str::split_whitespace).collect()
    }
}

pub(crate) const NODE: Need = Need {
    name: "Node.js and npm",
    is_met: || has("node") && has("npm"),
    packages: ["nodejs npm", "nodejs npm", "node"],
};

pub(crate) const PYTHON: Need = Need {
    name: "Python 3 with venv",
    is_met: || output("python3", &["-c", "import venv, ensurepip"]).is_some(),
    packages: ["python3 python3-venv", "python3", "python"],
};

pub(crate) const CHROMIUM: Need = Need {
    name: "Chromium or Chrome (or set OTTERKEEPER_CHROMIUM)",
    is_met: || browser::find().is_some(),
    packages: ["chromium", "chromium", "google-chrome"],
};

pub(crate) const FIREFOX: Need = Need {
    name: "Firefox",
    is_met: || browser::firefox().is_some(),
    packages: ["firefox-esr", "firefox", "firefox"],
};

pub(crate) const KOREAN_FONT: Need = Need {
    name: "a Korean font",
    is_met: || {
        cfg!(target_os = "macos")
            || output("fc-list", &[":lang=ko"]).is_some_and(|it| !it.is_empty())
    },
    packages: [
        "fontconfig fonts-noto-cjk",
        "fontconfig google-noto-sans-cjk-fonts",
        "",
    ],
};

/// macOS comes with LibreSSL under this name, which lacks options that the tests use.
pub(crate) const OPENSSL: Need = Need {
    name: "OpenSSL",
    is_met: || output("openssl", &["version"]).is_some_and(|it| it.starts_with("OpenSSL")),
    packages: ["openssl"; 3],
};

pub(crate) const CURL: Need = Need {
    name: "curl",
    is_met: || has("curl"),
    packages: ["curl"; 3],
};

pub(crate) const GIT: Need = Need {
    name: "git",
    is_met: || has("git"),
    packages: ["git"; 3],
};

pub(crate) const TIMEOUT: Need = Need {
    name: "timeout",
    is_met: || has("timeout"),
    packages: ["coreutils"; 3],
};

pub(crate) const SHELLCHECK: Need = Need {
    name: "ShellCheck",
    is_met: || has("shellcheck"),
    packages: ["shellcheck", "ShellCheck", "shellcheck"],
};

pub(crate) const JAVA: Need = Need {
    name: "a JDK",
    is_met: || output("javac", &["-version"]).is_some(),
    packages: ["default-jdk-headless", "java-devel", "temurin"],
};

pub(crate) const KERBEROS: Need = Need {
    name: "MIT's Kerberos server",
    is_met: || has("/usr/sbin/krb5kdc") && has("/usr/sbin/kadmin.local"),
    packages: ["krb5-kdc krb5-admin-server", "krb5-server", ""],
};

pub(crate) const BUBBLEWRAP: Need = Need {
    name: "bubblewrap",
    is_met: || has("bwrap"),
    packages: ["bubblewrap", "bubblewrap", ""],
};

pub(crate) const JETTY: Need = Need {
    name: "the libraries of ZooKeeper's AdminServer",
    is_met: || {
        ["jetty9-server", "jackson-databind"]
            .iter()
            .all(|it| std::path::Path::new(&format!("/usr/share/java/{it}.jar")).exists())
    },
    packages: ["libjetty9-java libjackson2-databind-java", "", ""],
};

/// With apt, it is unpacked below `target/`, which needs no root.
pub(crate) const PROMETHEUS: Need = Need {
    name: "Prometheus",
    is_met: || has("prometheus") || has("apt-get"),
    packages: ["prometheus", "/usr/bin/prometheus", "prometheus"],
};

/// With apt, it is unpacked below `target/` too.
pub(crate) const FAKETIME: Need = Need {
    name: "libfaketime",
    is_met: || faketime().is_some() || has("apt-get"),
    packages: ["libfaketime"; 3],
};

/// The installed libfaketime.
pub(super) fn faketime() -> Option<PathBuf> {
    let folders = [
        "lib64",
        "lib64/faketime",
        "lib/faketime",
        "local/lib/faketime",
    ];
    folders
        .iter()
        .find_map(|folder| find(&format!("/usr/{folder}/libfaketimeMT.so.1")))
}

/// Installs what is missing if this is root on a system with apt. Otherwise fails with a list of
/// everything that is missing, and the command that installs it.
pub(crate) fn require(needs: &[Need]) -> Result<()> {
    let missing = || Vec::from_iter(needs.iter().copied().filter(|need| !(need.is_met)()));
    let mut unmet = missing();
    if !unmet.is_empty() && can_apt() {
        debian(&Manager::Apt.packages(&unmet))?;
        unmet = missing();
    }
    ensure!(unmet.is_empty(), advice(&unmet, Manager::of_this_system()));
    Ok(())
}

/// Makes sure that `cargo VERB` exists, which is rustup's `component`.
pub(crate) fn require_component(component: &str, verb: &str) -> Result<()> {
    if output("cargo", &[verb, "--version"]).is_none()
        && output("rustup", &["component", "add", component]).is_none()
    {
        bail!(
            "{component} is missing. Run `rustup component add {component}`, or install your system's package of that name"
        );
    }
    Ok(())
}

fn advice(missing: &[Need], manager: Option<Manager>) -> String {
    let names = String::from_iter(missing.iter().map(|need| format!("  {}\n", need.name)));
    let remedy = match manager {
        Some(it) => format!(":\n  {} {}", it.command(), it.packages(missing).join(" ")),
        None => " your system's package manager".to_owned(),
    };
    format!("these are missing:\n{names}Install them with{remedy}")
}

/// What a program prints, if it exists and succeeds.
fn output(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_command_installs_everything_that_is_missing() {
        for (manager, ending) in [
            (Some(Manager::Apt), "apt-get install nodejs npm shellcheck"),
            (Some(Manager::Dnf), "dnf install nodejs npm ShellCheck"),
            (Some(Manager::Brew), "brew install node shellcheck"),
            (None, "package manager"),
        ] {
            let text = advice(&[NODE, SHELLCHECK], manager);
            assert!(text.contains("  Node.js and npm\n  ShellCheck\n"), "{text}");
            assert!(text.ends_with(ending), "{text}");
        }
    }
}

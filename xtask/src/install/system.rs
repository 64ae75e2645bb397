//! Programs that come from the system's package manager. They are found by what they do, not by
//! package name, so it does not matter how they were installed.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail, ensure};

use super::{browser, can_apt, debian, find, has};
use crate::screen::say;
use crate::step::stopped;

/// A system dependency of a command.
#[derive(Clone, Copy)]
pub(crate) struct Need {
    pub(crate) name: &'static str,
    is_met: fn() -> bool,
    /// Its packages for each [`Manager`], separated by spaces.
    packages: [&'static str; 3],
}

impl PartialEq for Need {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

#[cfg(test)]
impl Need {
    /// A need without any package, for tests.
    pub(crate) const fn fake(name: &'static str, is_met: fn() -> bool) -> Self {
        Self {
            name,
            is_met,
            packages: [""; 3],
        }
    }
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
    name: "npm, and Node.js 18.19, 20.9 or later (conda-forge has one if your system's is older)",
    is_met: has_node,
    packages: ["nodejs npm", "nodejs npm", "node"],
};

pub(super) fn has_node() -> bool {
    has("npm") && output("node", &["--version"]).is_some_and(|version| is_usable_node(&version))
}

/// The JUnit reporter arrived in 18.19 and 20.8, and ESLint needs 20.9 or 21.1.
fn is_usable_node(version: &str) -> bool {
    matches!(
        major_and_minor(version.trim_start_matches('v')),
        Some((18, 19..) | (20, 9..) | (21, 1..) | (22.., _))
    )
}

pub(crate) const PYTHON: Need = Need {
    name: "Python 3.10 or later, with venv (conda-forge has one if your system's is older)",
    is_met: || is_usable_python("python3".as_ref()),
    packages: ["python3 python3-venv", "python3", "python"],
};

/// The tests use `X | None`, which came with 3.10. macOS has 3.9.
pub(super) fn is_usable_python(program: &OsStr) -> bool {
    output(program, &["-c", "import ensurepip, venv; int | None"]).is_some()
}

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
            || output("fc-list", &[":lang=ko"]).is_some_and(|fonts| !fonts.is_empty())
    },
    packages: [
        "fontconfig fonts-noto-cjk",
        "fontconfig google-noto-sans-cjk-fonts",
        "",
    ],
};

pub(crate) const OPENSSL: Need = Need {
    name: "OpenSSL 3 or later",
    is_met: || output("openssl", &["version"]).is_some_and(|version| is_usable_openssl(&version)),
    packages: ["openssl"; 3],
};

/// The tests use `req -CA`, which neither OpenSSL 1.1 nor the LibreSSL of macOS has.
fn is_usable_openssl(version: &str) -> bool {
    version.strip_prefix("OpenSSL ").and_then(major_and_minor) >= Some((3, 0))
}

fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split('.').map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next()??))
}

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

/// The tests that need util-linux run only on Linux.
pub(crate) const UTIL_LINUX: Need = Need {
    name: "flock and setsid",
    is_met: || !cfg!(target_os = "linux") || has("flock") && has("setsid"),
    packages: ["util-linux", "util-linux", ""],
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

pub(super) const CONTAINERS: Need = Need {
    name: "debootstrap and systemd-nspawn",
    is_met: || has("/usr/sbin/debootstrap") && has("systemd-nspawn"),
    packages: [
        "debootstrap debian-archive-keyring systemd-container",
        "debootstrap systemd-container",
        "",
    ],
};

pub(crate) const JETTY: Need = Need {
    name: "the libraries of ZooKeeper's AdminServer",
    is_met: || {
        ["jetty9-server", "jackson-databind"]
            .iter()
            .all(|library| std::path::Path::new(&format!("/usr/share/java/{library}.jar")).exists())
    },
    packages: ["libjetty9-java libjackson2-databind-java", "", ""],
};

pub(crate) const LINTIAN: Need = Need {
    name: "lintian and dpkg-deb",
    is_met: || has("lintian") && has("dpkg-deb"),
    packages: ["lintian", "", ""],
};

pub(crate) const SYSTEMD: Need = Need {
    name: "systemd-analyze",
    is_met: || has("systemd-analyze"),
    packages: ["systemd", "systemd", ""],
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
    let mut missing = unmet(needs);
    let packages = Manager::Apt.packages(&missing);
    if !packages.is_empty() && can_apt() {
        if let Err(error) = debian(&packages) {
            ensure!(!stopped(), error);
            say(&format!("{error:#}"));
        }
        missing = unmet(&missing);
    }
    ensure!(
        missing.is_empty(),
        advice(&missing, Manager::of_this_system())
    );
    Ok(())
}

/// The needs that are not met, each once.
pub(crate) fn unmet(needs: &[Need]) -> Vec<Need> {
    let needs = BTreeMap::from_iter(needs.iter().map(|need| (need.name, *need)));
    needs
        .into_values()
        .filter(|package| !(package.is_met)())
        .collect()
}

/// Makes sure that the cargo subcommand exists, which rustup's `component` provides.
pub(crate) fn require_component(component: &str, subcommand: &str) -> Result<()> {
    if output("cargo", &[subcommand, "--version"]).is_none()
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

/// The output of a program, if it exists and succeeds.
fn output(program: impl AsRef<OsStr>, arguments: &[&str]) -> Option<String> {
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
            let names = format!("  {}\n  ShellCheck\n", NODE.name);
            assert!(text.contains(&names), "{text}");
            assert!(text.ends_with(ending), "{text}");
        }
    }

    #[test]
    fn old_programs_count_as_missing() {
        for version in ["v18.19.1\n", "v20.9.0\n", "v20.20.2\n", "v24.0.0\n"] {
            assert!(is_usable_node(version), "{version}");
        }
        for version in ["v12.22.9\n", "v18.18.2\n", "v19.9.0\n", "v20.8.1\n", ""] {
            assert!(!is_usable_node(version), "{version}");
        }
        assert!(is_usable_openssl("OpenSSL 3.0.17 1 Jul 2025\n"));
        assert!(!is_usable_openssl("OpenSSL 1.1.1w  11 Sep 2023\n"));
        assert!(!is_usable_openssl("LibreSSL 3.3.6\n"));
    }
}

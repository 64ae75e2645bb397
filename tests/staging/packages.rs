//! What `deploy` ships does what it says: the sample configuration and the unit of systemd start a server, the
//! Kubernetes manifest starts a cluster, and the packages hold what they should.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper::config::SETTINGS;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    PATIENCE, Process, Signal, binary, free_ports, http, readdress, signal, skip, temp_folder,
    wait_until,
};

fn shipped(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../deploy")
        .join(file);
    fs::read_to_string(path).expect("it is shipped")
}

#[test]
fn the_sample_configuration_knows_its_settings() {
    let sample = shipped("otterkeeper.toml");
    let lines = sample.lines().map(|line| line.trim_start_matches("# "));
    let is_name = |name: &str| !name.contains([' ', ',', '.']);
    let named = lines.filter_map(|line| line.split_once(" = "));
    let named: Vec<&str> = named
        .map(|(name, _)| name)
        .filter(|name| is_name(name))
        .collect();
    assert!(10 < named.len(), "{named:?}");
    for name in named {
        assert!(
            SETTINGS.iter().any(|setting| setting.name == name),
            "{name}"
        );
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test --full"]
fn the_unit_starts_the_sample_configuration() {
    let scratch = temp_folder();
    let file = |name: &str| scratch.path().join(name).display().to_string();
    let ports = free_ports(2);
    let address = format!("127.0.0.1:{}", ports[0]);
    let addresses = [
        ("127.0.0.1:8080".into(), address.clone()),
        ("127.0.0.1:2181".into(), format!("127.0.0.1:{}", ports[1])),
    ];
    let sample = readdress(&shipped("otterkeeper.toml"), &addresses)
        .replace("/var/lib/otterkeeper", &file("data"))
        .replace("/etc/otterkeeper", &file(""));
    fs::create_dir(file("data")).unwrap();
    fs::write(file("otterkeeper.toml"), sample).unwrap();
    fs::write(file("admin-token"), "known to administrators").unwrap();

    let unit = shipped("otterkeeper.service");
    let start = unit
        .lines()
        .find_map(|line| line.strip_prefix("ExecStart="));
    let start = start.expect("it starts something");
    let args = start.replace("/etc/otterkeeper", &file(""));
    assert!(args.starts_with("/usr/bin/otterkeeper "));
    let manager = UnixDatagram::bind(file("notify")).unwrap();
    manager.set_read_timeout(Some(PATIENCE)).unwrap();
    let mut command = Command::new(binary());
    command
        .args(args.split(' ').skip(1))
        .env("NOTIFY_SOCKET", file("notify"));
    let mut server = Process::logged("the server", &mut command);
    let told = || {
        let mut text = [0; 200];
        let length = manager.recv(&mut text).expect("it speaks in time");
        String::from_utf8_lossy(&text[..length]).trim().to_owned()
    };
    assert_eq!(told(), "READY=1");
    wait_until("it reports that it leads", told, |told| {
        told == "STATUS=Leader in term 1; leader: 1"
    });
    assert_eq!(http(&address, "GET", "/readyz").unwrap().0, 200);
    let refused = http(&address, "POST", "/api/v1/backup").unwrap();
    assert_eq!(refused.0, 401, "{}", refused.1);
    signal(server.id(), Signal::TERM);
    wait_until("it reports that it stops", told, |told| {
        told == "STOPPING=1"
    });
    assert!(server.ends().success());
}

#[test]
#[ignore = "needs a built server: cargo xtask test --full"]
fn the_manifest_starts_a_cluster() {
    start_pods(&[]);
}

#[test]
#[ignore = "needs a built server: cargo xtask test --full"]
fn the_probes_work_when_clients_need_certificates() {
    let credentials = Credentials::make("pods");
    start_pods(&[
        ("OTTERKEEPER_TLS_CERT", credentials.path("1.pem")),
        ("OTTERKEEPER_TLS_KEY", credentials.path("1-key.pem")),
        ("OTTERKEEPER_TLS_CA", credentials.path("authority.pem")),
        ("OTTERKEEPER_TLS_CLIENT_AUTH", "need".into()),
    ]);
}

/// Runs the manifest's three pods as processes with more variables, until their probes succeed.
fn start_pods(more: &[(&str, String)]) {
    let manifest = shipped("kubernetes/otterkeeper.yaml");
    let lines = manifest.split_inclusive('\n');
    let manifest: String = lines.filter(|line| !line.trim().starts_with('#')).collect();
    // Each value as it stands after its name, a continued line included.
    let joined = manifest.replace("\\\n                ", "");
    let after = |text: &str, name: &str| {
        let (_, rest) = text.split_once(name)?;
        let value = rest.split(['\n', ',']).next()?;
        Some(value.trim().trim_matches('"').to_owned())
    };
    let (_, settings) = joined.split_once("env:").expect("it sets variables");
    let (settings, _) = settings.split_once("ports:").expect("it opens ports");
    let mut variables = BTreeMap::new();
    for variable in settings.split("- name: ").skip(1) {
        let (name, value) = variable.split_once('\n').expect("it has a value");
        let value = match value.trim().strip_prefix("value: ") {
            Some(value) => value.trim_matches('"').to_owned(),
            None => "a secret".to_owned(),
        };
        let is_setting = SETTINGS.iter().any(|setting| setting.variable() == name);
        assert!(
            is_setting || settings.contains(&format!("$({name})")),
            "{name}"
        );
        variables.insert(name.to_owned(), value);
    }
    assert!(variables.contains_key("OTTERKEEPER_ADMIN_TOKEN"));
    let (_, command) = joined.split_once("\"-c\", \"").expect("a shell starts it");
    let (command, _) = command.split_once("\"]").expect("a shell starts it");

    let scratch = temp_folder();
    let file = |name: &str| scratch.path().join(name).display().to_string();
    let ports = free_ports(6);
    let folder = binary().parent().expect("a binary lies in a folder");
    let path = format!("{}:/usr/bin:/bin", folder.display());
    let mut pods = Vec::new();
    for pod in 0..3 {
        let local = |value: &String| {
            let mut value = value
                .replace("0.0.0.0:8080", &format!("127.0.0.1:{}", ports[pod]))
                .replace("0.0.0.0:2181", &format!("127.0.0.1:{}", ports[pod + 3]))
                .replace("/data", &file(&pod.to_string()));
            for (other, port) in ports.iter().take(3).enumerate() {
                let name = format!("otterkeeper-{other}.otterkeeper-members:8080");
                value = value.replace(&name, &format!("127.0.0.1:{port}"));
            }
            value
        };
        let variables = variables.iter().map(|(name, value)| (name, local(value)));
        let name = format!("otterkeeper-{pod}");
        let command = local(&command.replace("$HOSTNAME", &name));
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &command])
            .env_clear()
            .envs(variables)
            .envs(more.iter().cloned())
            .env("PATH", &path)
            .env("HOSTNAME", &name);
        pods.push(Process::logged(&name, &mut shell));
    }
    for probe in ["livenessProbe:", "readinessProbe:"] {
        let (_, probe) = manifest.split_once(probe).expect("there is a probe");
        let route = after(probe, "path: ").expect("it asks for something");
        for port in &ports[..3] {
            let address = format!("127.0.0.1:{port}");
            let what = format!("{route} at {address} succeeds");
            wait_until(
                &what,
                || http(&address, "GET", &route),
                |reply| matches!(reply, Some((200, _))),
            );
        }
    }
}

/// The controls of the Pod Security Standard `restricted`, and of `baseline`, which it includes.
#[test]
fn the_manifest_meets_the_restricted_profile() {
    let manifest = shipped("kubernetes/otterkeeper.yaml");
    let (pod, container) = manifest.split_once("\n      containers:").unwrap();
    // The lines of the block that follows a key at this depth.
    let block = |text: &str, depth: usize, key: &str| {
        let indent = " ".repeat(depth);
        let (_, rest) = text.split_once(&format!("\n{indent}{key}:\n")).unwrap();
        let lines = rest
            .lines()
            .map_while(|line| line.strip_prefix(&format!("{indent}  ")));
        lines.map(str::to_owned).collect::<Vec<_>>()
    };
    let (of_pod, of_container) = (
        block(pod, 6, "securityContext"),
        block(container, 10, "securityContext"),
    );
    for (context, line) in [
        (&of_pod, "runAsNonRoot: true"),
        (&of_pod, "runAsUser: 10001"),
        (&of_pod, "seccompProfile: { type: RuntimeDefault }"),
        (&of_container, "allowPrivilegeEscalation: false"),
        (&of_container, "capabilities: { drop: [ALL] }"),
    ] {
        assert!(context.iter().any(|own| own == line), "{line}");
    }
    assert_eq!(
        manifest.matches("image:").count(),
        1,
        "another container needs its own context"
    );
    assert!(
        block(container, 6, "volumes")
            .iter()
            .all(|volume| volume.contains("emptyDir"))
    );
    for forbidden in [
        "hostNetwork",
        "hostPID",
        "hostIPC",
        "hostPort",
        "privileged",
        "procMount",
        "sysctls",
        "seLinux",
        "Unconfined",
    ] {
        assert!(!manifest.contains(forbidden), "{forbidden}");
    }
}

#[test]
#[ignore = "needs a built server and systemd-analyze: cargo xtask test --full"]
fn systemd_accepts_the_unit() {
    let scratch = temp_folder();
    let file = scratch.path().join("otterkeeper.service");
    let unit = shipped("otterkeeper.service");
    let program = binary().display().to_string();
    fs::write(&file, unit.replace("/usr/bin/otterkeeper", &program)).unwrap();
    let analyze = |args: &[&str]| {
        Command::new("systemd-analyze")
            .args(args)
            .arg(&file)
            .output()
    };
    let Ok(verified) = analyze(&["verify", "--man=no"]) else {
        return skip("there is no systemd-analyze");
    };
    // It only warns of a key that it does not know.
    let complains = String::from_utf8_lossy(&verified.stderr).contains("otterkeeper");
    assert!(verified.status.success() && !complains, "{verified:?}");
    let rated = analyze(&["security", "--offline=true", "--threshold=20"]).unwrap();
    assert!(rated.status.success(), "{rated:?}");
    assert!(unit.contains("\nStartLimitIntervalSec=0\n"));
}

#[test]
#[ignore = "needs the packages and lintian: cargo xtask test --full"]
fn the_debian_package_follows_the_policy() {
    let Some(package) = package(".deb") else {
        return skip("there is no Debian package");
    };
    let mut lintian = Command::new("lintian");
    lintian.args(["--fail-on=error,warning"]).arg(package);
    let Ok(output) = lintian.output() else {
        return skip("there is no lintian");
    };
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}");
}

/// The package whose name has this ending.
fn package(end: &str) -> Option<PathBuf> {
    let folder = env::var_os("OTTERKEEPER_DIST").expect("the folder of the packages");
    let mut files = fs::read_dir(folder)
        .unwrap()
        .map(|file| file.unwrap().path());
    files.find(|path| path.display().to_string().ends_with(end))
}

#[test]
#[ignore = "needs the packages: cargo xtask test --full"]
fn the_packages_hold_what_a_system_needs() {
    let listed = |end: &str, program: &str, args: &[&str]| {
        let output = Command::new(program)
            .args(args)
            .arg(package(end)?)
            .output()
            .unwrap();
        Some(String::from_utf8(output.stdout).unwrap())
    };
    let archive = listed(".tar.gz", "tar", &["-tvzf"]).expect("there is an archive");
    let debian = listed(".deb", "dpkg-deb", &["--contents"]);
    for list in [Some(archive), debian].into_iter().flatten() {
        for file in [
            "usr/bin/otterkeeper",
            "usr/share/otterkeeper/bin/zkServer.sh",
            "usr/lib/systemd/system/otterkeeper.service",
            "etc/otterkeeper/otterkeeper.toml",
            "usr/share/man/man1/otterkeeper-serve.1.gz",
            "usr/share/bash-completion/completions/otterkeeper",
            "usr/share/doc/otterkeeper/deploy/monitoring/alerts.yml",
        ] {
            assert!(
                list.lines().any(|line| line.ends_with(file)),
                "{file}\n{list}"
            );
        }
    }
}

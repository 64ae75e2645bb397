//! What `deploy` ships does what it says: the sample configuration and the unit of systemd start a server, the
//! Kubernetes manifest starts a cluster, and the packages hold what they should.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper::config::SETTINGS;
use otterkeeper_tests::process::{
    PATIENCE, Process, binary, free_ports, http, signal, temp_folder, wait_until,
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
    let sample = shipped("otterkeeper.toml")
        .replace("127.0.0.1:8080", &address)
        .replace("127.0.0.1:2181", &format!("127.0.0.1:{}", ports[1]))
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
    signal(server.id(), libc::SIGTERM);
    wait_until("it reports that it stops", told, |told| {
        told == "STOPPING=1"
    });
    assert!(server.ends().success());
}

#[test]
#[ignore = "needs a built server: cargo xtask test --full"]
fn the_manifest_starts_a_cluster() {
    let manifest = shipped("kubernetes/otterkeeper.yaml");
    // Each value as it stands behind its name, a continued line included.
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
        assert!(is_setting, "{name}");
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
        let mut shell = Command::new("sh");
        shell
            .args(["-c", command])
            .env_clear()
            .envs(variables)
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

#[test]
#[ignore = "needs the packages: cargo xtask test --full"]
fn the_packages_hold_what_a_system_needs() {
    let folder =
        PathBuf::from(env::var_os("OTTERKEEPER_DIST").expect("the folder of the packages"));
    let listed = |end: &str, program: &str, args: &[&str]| {
        let mut files = fs::read_dir(&folder)
            .unwrap()
            .map(|file| file.unwrap().path());
        let package = files.find(|path| path.display().to_string().ends_with(end))?;
        let output = Command::new(program)
            .args(args)
            .arg(package)
            .output()
            .unwrap();
        Some(String::from_utf8(output.stdout).unwrap())
    };
    let archive = listed(".tar.gz", "tar", &["-tvzf"]).expect("there is an archive");
    let debian = listed(".deb", "dpkg-deb", &["--contents"]);
    for list in [Some(archive), debian].into_iter().flatten() {
        for file in [
            "usr/bin/otterkeeper",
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

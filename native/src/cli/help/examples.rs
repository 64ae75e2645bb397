//! Two examples for each command, which its `--help` and its man page show.

/// Each command by its full name, and two lines that use it.
pub(crate) const EXAMPLES: &[(&str, [&str; 2])] = &[
    ("get", ["get /app", "get -s --latest /app"]),
    (
        "set",
        ["set /app 'limit = 20'", "set -v 3 --file app.toml /app"],
    ),
    ("put", ["put -p /app/db/host 10.0.0.5", "put --file - /app"]),
    ("create", ["create /app first", "create -s /app/job-"]),
    (
        "delete",
        ["delete /app/db", "delete -r --ignore-missing /app"],
    ),
    ("deleteall", ["deleteall /app", "deleteall --dry-run /app"]),
    ("ls", ["ls /", "ls -R /app"]),
    ("tree", ["tree /app", "tree -L 2"]),
    ("count", ["count /app", "count --json /app"]),
    ("stat", ["stat /app", "stat -w /app"]),
    ("edit", ["edit /app", "edit --auth digest:ann:secret /app"]),
    (
        "multi",
        [
            "multi 'set /app x' 'create /app/done'",
            "multi -f changes.txt",
        ],
    ),
    (
        "watch",
        ["watch -r --data /app", "watch /app -- ./reload.sh"],
    ),
    ("explain", ["explain /app", "explain --session 0x1f"]),
    (
        "shell",
        ["shell", "shell --server 10.0.0.1:8080,10.0.0.2:8080"],
    ),
    (
        "lock",
        [
            "lock backup -- ./backup.sh",
            "lock index --read --wait 10s -- ./search.sh",
        ],
    ),
    (
        "elect",
        [
            "elect scheduler -- ./scheduler",
            "elect scheduler --wait 1m -- ./scheduler",
        ],
    ),
    ("leader", ["leader scheduler", "leader --follow scheduler"]),
    (
        "queue",
        ["queue put jobs 'resize 17'", "queue take jobs -- ./work.sh"],
    ),
    (
        "queue put",
        [
            "queue put jobs 'resize 17'",
            "queue put jobs --file job.json",
        ],
    ),
    ("queue list", ["queue list jobs", "queue list --json jobs"]),
    (
        "queue retry",
        ["queue retry jobs", "queue retry --json jobs"],
    ),
    ("queue peek", ["queue peek jobs", "queue peek --json jobs"]),
    (
        "queue take",
        ["queue take jobs", "queue take jobs --wait 10s -- ./work.sh"],
    ),
    (
        "group",
        ["group list workers", "group join workers 10.0.0.7"],
    ),
    (
        "group list",
        ["group list workers", "group list --json workers"],
    ),
    (
        "group join",
        [
            "group join workers 10.0.0.7",
            "group join --session-timeout 30s workers 10.0.0.7",
        ],
    ),
    (
        "service",
        [
            "service register web 10.0.0.7:80 -- ./web",
            "service list web",
        ],
    ),
    (
        "service register",
        [
            "service register web 10.0.0.7:80",
            "service register web 10.0.0.7:80 -- ./web",
        ],
    ),
    ("service list", ["service list", "service list web"]),
    (
        "service watch",
        ["service watch web", "service watch --json web"],
    ),
    (
        "settings",
        [
            "settings set mail limit=20 from=otter",
            "settings get mail limit",
        ],
    ),
    (
        "settings get",
        ["settings get mail", "settings get mail limit"],
    ),
    ("settings list", ["settings list", "settings list --json"]),
    (
        "settings set",
        [
            "settings set mail limit=20 from=otter",
            "settings set mail limit=30",
        ],
    ),
    (
        "settings watch",
        ["settings watch mail", "settings watch mail -- ./reload.sh"],
    ),
    ("acl", ["acl get /app", "acl digest ann:secret"]),
    ("acl get", ["acl get /app", "acl get --json /app"]),
    (
        "acl set",
        ["acl set /app world:anyone:r", "acl set -R /app auth::cdrwa"],
    ),
    (
        "acl digest",
        ["acl digest ann:secret", "acl digest super:secret"],
    ),
    ("whoami", ["whoami", "whoami --auth digest:ann:secret"]),
    (
        "quota",
        ["quota get /app", "quota set -N 1000 -B 1000000 /app"],
    ),
    ("quota get", ["quota get /app", "quota get --json /app"]),
    (
        "quota set",
        [
            "quota set -n 1000 /app",
            "quota set -N 1000 -B 1000000 /app",
        ],
    ),
    (
        "quota delete",
        ["quota delete /app", "quota delete -n /app"],
    ),
    (
        "getEphemerals",
        ["getEphemerals", "getEphemerals --session 0x1f"],
    ),
    (
        "export",
        [
            "export -o app.jsonl /app",
            "export --server 10.0.0.1:8080 /",
        ],
    ),
    (
        "import",
        ["import app.jsonl", "import --to /copy app.jsonl"],
    ),
    ("diff", ["diff /app /copy", "diff /app app.jsonl"]),
    ("dev", ["dev --nodes 5", "dev kill leader"]),
    ("dev status", ["dev status", "dev status --json"]),
    ("dev kill", ["dev kill 2", "dev kill leader"]),
    ("dev restart", ["dev restart 2", "dev restart leader"]),
    ("dev pause", ["dev pause 2", "dev pause leader"]),
    ("dev resume", ["dev resume 2", "dev resume 2 --json"]),
    ("dev split", ["dev split", "dev split 1 2,3"]),
    (
        "dev expire",
        [
            "dev expire 3",
            "dev expire 0x1f --supervisor 127.0.0.1:9000",
        ],
    ),
    (
        "dev heal",
        ["dev heal", "dev heal --supervisor 127.0.0.1:9000"],
    ),
    (
        "serve",
        [
            "serve --id 1 --data /var/lib/otterkeeper/data",
            "serve --config server.toml",
        ],
    ),
    ("cluster", ["cluster status", "cluster add"]),
    (
        "cluster prepare",
        [
            "cluster prepare cluster keeper1 keeper2 keeper3",
            "cluster prepare cluster keeper4",
        ],
    ),
    (
        "cluster init",
        [
            "cluster init",
            "cluster init --server 10.0.0.1:8080 --wait 5m",
        ],
    ),
    (
        "cluster end-wait",
        [
            "cluster end-wait",
            "cluster end-wait --server 10.0.0.1:8080",
        ],
    ),
    (
        "cluster status",
        ["cluster status", "cluster status --json"],
    ),
    (
        "cluster sessions",
        ["cluster sessions", "cluster sessions --json"],
    ),
    (
        "cluster top",
        ["cluster top", "cluster top --by bytes --limit 3"],
    ),
    (
        "cluster rebalance",
        [
            "cluster rebalance --dry-run",
            "cluster rebalance --rate 500 1 2 3",
        ],
    ),
    (
        "cluster end-session",
        [
            "cluster end-session 3",
            "cluster end-session --server 10.0.0.1:8080 0x1f",
        ],
    ),
    (
        "cluster cancel",
        [
            "cluster cancel 4",
            "cluster cancel --server 10.0.0.1:8080 4",
        ],
    ),
    (
        "cluster config",
        ["cluster config", "cluster config --json"],
    ),
    (
        "cluster transfer",
        [
            "cluster transfer 2",
            "cluster transfer --server 10.0.0.1:8080 2",
        ],
    ),
    (
        "cluster add",
        ["cluster add", "cluster add 4 ws://10.0.0.4:8080 --learner"],
    ),
    (
        "cluster replace",
        [
            "cluster replace 3",
            "cluster replace --server 10.0.0.1:8080 3",
        ],
    ),
    (
        "cluster promote",
        [
            "cluster promote 4",
            "cluster promote --server 10.0.0.1:8080 4",
        ],
    ),
    (
        "cluster remove",
        [
            "cluster remove 3",
            "cluster remove --server 10.0.0.1:8080 3",
        ],
    ),
    (
        "cluster may-stop",
        [
            "cluster may-stop 2 --wait 2m",
            "cluster may-stop --server 10.0.0.1:8080",
        ],
    ),
    (
        "cluster raise-level",
        [
            "cluster raise-level",
            "cluster raise-level --server 10.0.0.1:8080",
        ],
    ),
    (
        "cluster take-over",
        ["cluster take-over", "cluster take-over --timeout 90s"],
    ),
    ("doctor", ["doctor", "doctor --json"]),
    (
        "reconfig",
        ["reconfig --remove 3", "reconfig --file members.txt"],
    ),
    (
        "recover",
        [
            "recover --check --data /mnt/first --data /mnt/second",
            "recover --config /etc/otterkeeper/otterkeeper.toml",
        ],
    ),
    (
        "backup",
        [
            "backup monday.backup",
            "backup monday.backup --server 10.0.0.1:8080",
        ],
    ),
    (
        "backup verify",
        ["backup verify monday.backup", "backup verify --help"],
    ),
    (
        "flight",
        ["flight save monday.flight", "flight save --help"],
    ),
    (
        "flight save",
        [
            "flight save monday.flight --server 10.0.0.1:8080",
            "flight save monday.flight --with-data",
        ],
    ),
    (
        "restore",
        [
            "restore monday.backup --id 1 --data /var/lib/otterkeeper/data",
            "restore monday.backup --config /etc/otterkeeper/otterkeeper.toml",
        ],
    ),
    (
        "import-zookeeper",
        [
            "import-zookeeper /var/lib/zookeeper --check",
            "import-zookeeper /var/lib/zookeeper --id 1 --data /var/lib/otterkeeper/data",
        ],
    ),
    (
        "mirror",
        [
            "mirror --from zoo.cfg --id 1 --data /var/lib/otterkeeper/data",
            "mirror --from zoo.cfg --config otterkeeper.toml --take-over",
        ],
    ),
    (
        "certificate",
        [
            "certificate authority certificates",
            "certificate issue certificates keeper1 10.0.0.1",
        ],
    ),
    (
        "certificate authority",
        [
            "certificate authority certificates",
            "certificate authority /etc/otterkeeper",
        ],
    ),
    (
        "certificate issue",
        [
            "certificate issue certificates keeper1 10.0.0.1 keeper1.lan",
            "certificate issue certificates ann --days 30",
        ],
    ),
    (
        "certificate renew",
        [
            "certificate renew certificates keeper1 keeper2 keeper3",
            "certificate renew certificates authority",
        ],
    ),
    (
        "zk-server",
        [
            "zk-server --config /etc/zookeeper/conf start",
            "zk-server status conf/zoo.cfg",
        ],
    ),
    ("bench", ["bench -c 64 -w 16", "bench --reads 100"]),
    ("sim", ["sim --seeds 100", "sim --speed"]),
    ("replay", ["replay failure.trace", "replay --help"]),
    ("sync", ["sync /", "sync /app"]),
    ("completions", ["completions bash", "completions zsh"]),
    (
        "man",
        [
            "man ~/.local/share/man/man1",
            "man /usr/local/share/man/man1",
        ],
    ),
    ("getAcl", ["getAcl /app", "getAcl -s /app"]),
    (
        "setAcl",
        ["setAcl /app world:anyone:r", "setAcl -R /app auth::cdrwa"],
    ),
    ("listquota", ["listquota /app", "listquota --json /app"]),
    (
        "setquota",
        ["setquota -n 1000 /app", "setquota -N 1000 -B 1000000 /app"],
    ),
    ("delquota", ["delquota /app", "delquota -n /app"]),
    ("config", ["config", "config -s"]),
    ("status", ["status", "status --json"]),
];

//! The reader of scripts, by example and against real shells.

use std::process;

use otterkeeper_node::base::rng::Rng;

use super::*;

fn value_of_a(script: &str) -> Result<String, usize> {
    let mut shell = Shell::new([("A".into(), "old".into())].into());
    shell.follow(script, "env")?;
    Ok(shell.values["A"].trim().replace(UNKNOWN, "?"))
}

#[test]
fn assignments_are_followed_and_the_rest_is_unknown() {
    for (script, expected) in [
        ("# A=no\nulimit -n 9\nexport A", "old"),
        ("export A=\"$A x \\\n y\" # z\r\n", "old x  y"),
        ("B='$A b'; A=${B}${C:-c}$D", "$A bc"),
        ("A+=\" x\"", "old x"),
        ("unset A", ""),
        ("A=\"x-$(date +$(echo s))-`id`-${A#o}\"", "x-?-?-?"),
        ("if true; then\n A=x\nfi", "?"),
        ("if true; then B=x; fi\nA=y", "y"),
        ("[ -f x ] && A=x", "?"),
        ("export B=1 || A=x", "?"),
    ] {
        assert_eq!(value_of_a(script).as_deref(), Ok(expected), "{script}");
    }
    assert_eq!(value_of_a("A=\"x\ny\"\n. other"), Err(3));
}

/// `N` stands for a name, `V` for a value, and `S` for another statement.
const STATEMENTS: &str = "N=V@N=V@N=V@N=V N=V@export N=V@export N=V N=V@export N@unset N@S; S@\
    N=V # N=V\n:@N=V true@true N=V@'N=x'@true done fi }@true && S@false &&\n\nS@true || S@S | true@\
    (\nS\n)@{ S; }@if false; then\ntrue fi\nS\nelse S; fi@for N in x; do S; done@\
    case x in y) S;; (x) S;; esac@f() { N=V; }@f@: ${N:=x}@: $((N=1))@read N </dev/null@\
    true || return@true >/dev/null 2>&1@N=V \\\n N=V@true <<e\nN=x\ne\n:";
const PIECES: &str = "x@-y=1@\u{e9}@#@~@:@*@$N@${N}@${N:-d e}@${N:-\\q}@${N#x}@$1@\\w@\\\\@\\$@\\\"@\\ @\
    \\\n@$(echo \")\")@`echo y`@$/@{x,y}";

fn pick<'a>(rng: &mut Rng, list: &'a str) -> &'a str {
    let all = Vec::from_iter(list.split('@'));
    all[rng.below(all.len() as u64) as usize]
}

fn generate(rng: &mut Rng, template: &str) -> String {
    let fill = |sign| {
        let choices = match sign {
            'N' => "A@B@C",
            'S' => STATEMENTS,
            'V' => "@P@PV@\"PP\"V@\"P; 'P\"@'P P'V@\"\"P",
            'P' => PIECES,
            other => return other.to_string(),
        };
        let chosen = pick(rng, choices);
        generate(rng, chosen)
    };
    template.chars().map(fill).collect()
}

#[test]
fn every_known_value_is_that_of_real_shells() {
    let folder = tempfile::tempdir().unwrap();
    let mut compared = 0;
    for seed in 0..1_500 {
        let script = generate(&mut Rng::stream(seed, 0), "S\nS\nS\n");
        let mut shell = Shell::new([("A".into(), "a  b".into())].into());
        if shell.follow(&script, "env").is_err() {
            continue;
        }
        std::fs::write(folder.path().join("env"), &script).unwrap();
        for program in ["/bin/sh", "/bin/bash"] {
            let mut command = process::Command::new(program);
            command.current_dir(&folder).env_clear().envs([
                ("A", "a  b"),
                ("HOME", "/h"),
                ("PATH", "/none"),
            ]);
            let output = command
                .args(["-c", r#". ./env; printf '%s@' "$A" "$B" "$C""#])
                .output()
                .unwrap();
            let output = String::from_utf8(output.stdout).unwrap();
            for (name, theirs) in ["A", "B", "C"]
                .into_iter()
                .zip(output.split_terminator('@'))
            {
                let ours = shell.values.get(name).map_or("", String::as_str);
                if !ours.contains(UNKNOWN) {
                    assert_eq!(ours, theirs, "{name} in {program}, seed {seed}:\n{script}");
                    compared += usize::from(shell.origins.contains_key(name));
                }
            }
        }
    }
    assert!(
        compared > 1_000,
        "only {compared} assigned values were known"
    );
}

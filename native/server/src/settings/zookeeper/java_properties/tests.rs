//! Generated files, compared with Java itself under `cargo xtask test swap`, and otherwise with
//! the checksum of its output.

use std::process::Command;

use otterkeeper_node::base::rng::Rng;

const FILES: u64 = 5_000;
const JAVAS_CHECKSUM: u32 = 3_914_569_750;
const PIECES: &[u8] =
    b"a|key|t|f|n|=|=|:| | |\t|\x0c|\x0b|\n|\n|\r|\r\n|\\|\\|\\\n|#| #|!|\xe9|\xc3\xa9|\
    \xa0|\x85|\xef\xbb\xbf|\\u00e9|\\u0020|x\\ud83e\\udda6|u+12";

fn generate(seed: u64) -> Vec<u8> {
    let (mut rng, pieces) = (
        Rng::stream(seed, 0),
        Vec::from_iter(PIECES.split(|byte| *byte == b'|')),
    );
    (0..rng.below(30))
        .flat_map(|_| pieces[rng.below(pieces.len() as u64) as usize])
        .copied()
        .collect()
}

fn read(seed: u64) -> String {
    let Ok(entries) = super::parse(&generate(seed)) else {
        return "invalid\n".into();
    };
    let named = entries.iter().filter(|(_, key, _)| !key.is_empty());
    named
        .map(|(_, key, value)| hex::encode(key) + "=" + &hex::encode(value) + " ")
        .collect::<String>()
        + "\n"
}

#[test]
fn files_are_read_as_java_reads_them() {
    if std::env::var_os("OTTERKEEPER_ZOOKEEPER").is_some() {
        let folder = tempfile::tempdir().unwrap();
        for seed in 0..FILES {
            std::fs::write(folder.path().join(seed.to_string()), generate(seed)).unwrap();
        }
        let source = folder.path().join("Read.java");
        std::fs::write(&source, include_str!("Read.java")).unwrap();
        let java = Command::new("java")
            .arg(source)
            .arg(folder.path())
            .arg(FILES.to_string())
            .output()
            .unwrap();
        for (seed, line) in (0..).zip(String::from_utf8_lossy(&java.stdout).split_inclusive('\n')) {
            assert_eq!(read(seed), line, "{}", generate(seed).escape_ascii());
        }
        assert_eq!(crc32c::crc32c(&java.stdout), JAVAS_CHECKSUM);
    }
    let ours: String = (0..FILES).map(read).collect();
    assert_eq!(crc32c::crc32c(ours.as_bytes()), JAVAS_CHECKSUM);
}

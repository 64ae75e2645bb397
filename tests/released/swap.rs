//! Members that 0.1.2 has swapped in for ZooKeeper.

use std::fs;
use std::path::Path;

use otterkeeper_tests::process::{
    Process, binary, free_address, free_ports, serve, temp_folder, wait_for_success,
};

use super::rolling::release;

#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn a_member_of_0_1_2_keeps_its_reading_of_the_files() {
    let (folder, http) = (temp_folder(), free_address());
    let write = |name: &str, text: &[u8]| {
        let path = folder.path().join(name);
        fs::create_dir_all(path.with_file_name("")).expect("there is room");
        fs::write(path, text).expect("there is room");
    };
    let cfg = format!(
        "dataDir=donn\u{e9}es # snapshots\nclientPort={} # clients\nclientPortAddress=127.0.0.1\n\
         admin.enableServer=no\nemulate353TTLNodes=true\n",
        free_ports(1)[0]
    );
    write("zoo.cfg", cfg.as_bytes());
    write("java.env", b"JVMFLAGS=\"-Djute.maxbuffer=2\\000000\"\r\n");
    // 0.1.2 imports the inner copy, and has never looked at the outer file.
    write(
        "donn\u{e9}es/version-2/version-2/log.1",
        include_bytes!("../zookeeper/migration/files/3.9.5/log.1"),
    );
    write("donn\u{e9}es/version-2/snapshot.5", b"");
    let start = |program: &Path| {
        let mut command = serve(program);
        command
            .current_dir(&folder)
            .args(["--zoo-cfg=zoo.cfg", "--listen", &http]);
        Process::logged("the server", &mut command)
    };
    let old = start(&release("0.1.2"));
    wait_for_success(&["create", "/kept", "--server", &http]);
    drop(old);
    for _ in 0..2 {
        let new = start(binary());
        wait_for_success(&["get", "/kept", "--server", &http]);
        wait_for_success(&["cluster", "raise-level", "--server", &http]);
        for name in ["dataDir", "java.env"] {
            assert!(
                new.log()
                    .contains(&format!("{name} is read as 0.1.2 read it")),
                "{}",
                new.log()
            );
        }
    }
}

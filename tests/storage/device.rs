//! Bits flip on the device, while the page cache keeps a sound copy.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use otterkeeper_tests::process::{Cluster, skip, temp_folder};

use super::scrub::{file_in, flip, wait_for_finding};

const SECTOR: usize = 512;
/// Room for the log, and for a repair.
const IMAGE_BYTES: u64 = 128 << 20;

/// A file system on a loop device. It is mounted in the namespace of a process that ends with its
/// standard input, so the mount and the device disappear even if the test is killed.
struct Device {
    image: PathBuf,
    root: PathBuf,
    holder: Child,
}

impl Device {
    /// Returns the reason if this machine does not allow it.
    fn mount(folder: &Path, options: &str) -> Result<Self, String> {
        let image = folder.join("image");
        File::create(&image).unwrap().set_len(IMAGE_BYTES).unwrap();
        let script = "exec 2>&1; mkdir disk && mkfs.ext4 -q -b 4096 image && \
                      mount -o \"loop,$0\" image disk && cd disk && echo mounted && read -r _";
        let mut holder = Command::new("unshare")
            .args(["--mount", "sh", "-c", script, options])
            .current_dir(folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(|error| format!("unshare: {error}"))?;
        let output = BufReader::new(holder.stdout.take().unwrap());
        let root = format!("/proc/{}/cwd", holder.id()).into();
        let device = Self {
            image,
            root,
            holder,
        };
        let mut reason = "unshare --mount is not permitted".to_owned();
        for line in output.lines().map_while(Result::ok) {
            if line == "mounted" {
                return Ok(device);
            }
            reason = line;
        }
        Err(reason)
    }

    /// Flips a bit in the sector of a file that begins at this offset, behind the cache's back.
    fn flip(&self, path: &Path, offset: u64) {
        let (file, mut sector) = (File::open(path).unwrap(), [0; SECTOR]);
        file.sync_all().unwrap();
        let length = file.read_at(&mut sector, offset).unwrap();
        let (mut image, mut other) = (BufReader::new(File::open(&self.image).unwrap()), sector);
        let mut copies = 0;
        for at in (0..IMAGE_BYTES).step_by(SECTOR) {
            image.read_exact(&mut other).unwrap();
            if other[..length] == sector[..length] {
                flip(&self.image, at + 20);
                copies += 1;
            }
        }
        assert!(copies > 0, "{path:?} is not on the device");
    }
}

impl Drop for Device {
    fn drop(&mut self) {
        // Waiting closes its standard input.
        let _ = self.holder.wait();
    }
}

#[test]
fn damage_below_the_page_cache_is_repaired() {
    assert_damage_is_repaired("data=ordered");
}

/// With this option, ext4 accepts `O_DIRECT` and reads the cache all the same.
#[test]
fn damage_is_repaired_where_direct_reads_are_cached() {
    assert_damage_is_repaired("data=journal");
}

fn assert_damage_is_repaired(mount_options: &str) {
    let folder = temp_folder();
    let device = match Device::mount(folder.path(), mount_options) {
        Ok(device) => device,
        Err(reason) => return skip(&format!("it needs root and a loop device ({reason})")),
    };
    let mut cluster =
        Cluster::prepare_secure(1, "scrub-interval = '100ms'\ndisk-reserve-bytes = 0");
    let data = device.root.join("data");
    cluster.member_mut(0).data.clone_from(&data);
    cluster.run(0);
    cluster.init();
    cluster.command(0, "create /kept precious");

    // The last write shares its page with space that the log has yet to use.
    let segment = file_in(&data.join("log"), "1.wal");
    let bytes = fs::read(&segment).unwrap();
    let at = bytes
        .windows(8)
        .position(|window| window == b"precious")
        .unwrap();
    device.flip(&segment, (at - at % SECTOR) as u64);
    wait_for_finding(&cluster, 0, "log", 1, false);
    for (what, folder, ending) in [
        ("mark", "log", ".mark"),
        ("snapshot", "snapshots", ".snap"),
        ("identity", "", "identity"),
    ] {
        device.flip(&file_in(&data.join(folder), ending), 0);
        wait_for_finding(&cluster, 0, what, 1, false);
    }
    cluster.kill(0);
    cluster.run(0);
    assert!(cluster.command(0, "get /kept").contains("precious"));
}

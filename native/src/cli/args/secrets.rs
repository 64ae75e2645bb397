//! Hides secrets among the arguments of this process, which other users of the machine can see.

/// Options whose values are secrets.
#[cfg(any(target_os = "linux", test))]
const SECRETS: [&str; 9] = [
    "--auth",
    "--sasl-user",
    "--admin-token",
    "--member-secret",
    "--super-digest",
    "--tls-key-password",
    "--tls-ca-password",
    "--member-ca-password",
    "--zk-key-store-password",
];

/// Overwrites the secrets. Only Linux reveals where the arguments are stored; elsewhere they stay
/// visible.
pub(crate) fn hide_secrets() {
    #[cfg(target_os = "linux")]
    if let Some((start, end)) = place() {
        // SAFETY: the system has put the arguments of this process there. Nothing else uses them:
        // the standard library copies them when it is asked.
        let arguments = unsafe { core::slice::from_raw_parts_mut(start as *mut u8, end - start) };
        hide(arguments);
    }
}

/// Where the arguments begin and end in memory.
#[cfg(target_os = "linux")]
fn place() -> Option<(usize, usize)> {
    let stat = procfs::process::Process::myself().ok()?.stat().ok()?;
    let (start, end) = (stat.arg_start? as usize, stat.arg_end? as usize);
    (start > 0 && start < end).then_some((start, end))
}

/// Overwrites each secret with the letter x, in NUL-terminated arguments.
#[cfg(any(target_os = "linux", test))]
fn hide(arguments: &mut [u8]) {
    let mut follows = false;
    for argument in arguments.split_mut(|byte| *byte == 0) {
        if core::mem::take(&mut follows) {
            argument.fill(b'x');
            continue;
        }
        for option in SECRETS {
            match argument.strip_prefix(option.as_bytes()) {
                Some([]) => follows = true,
                Some([b'=', ..]) => argument[option.len() + 1..].fill(b'x'),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_secrets_are_hidden() {
        let given = "get\0--auth\0digest:a:b\0--admin-token=otter\0--authority\0/app\0";
        let mut arguments = given.as_bytes().to_vec();
        hide(&mut arguments);
        let expected = "get\0--auth\0xxxxxxxxxx\0--admin-token=xxxxx\0--authority\0/app\0";
        assert_eq!(String::from_utf8(arguments).unwrap(), expected);
    }
}

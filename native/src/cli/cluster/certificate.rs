//! `otterkeeper certificate`: creates a certificate authority, and issues certificates for servers
//! and clients. For clusters without an authority of their own.

mod renew;

use core::time::Duration;
use std::fs::Permissions;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::SystemTime;

use crate::cli::console::print::doneln;
use anyhow::{Context, bail};
use otterkeeper_client::pem;
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::os::quoting::shell_word;
use otterkeeper_server::storage::identity::RandomId;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};
use rustls::pki_types::CertificateDer;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The days for which an authority is valid.
const AUTHORITY_DAYS: u32 = 3_650;
/// The days for which other certificates are valid by default.
pub(super) const DAYS: u32 = 365;
/// The name of the authority's files.
pub(super) const AUTHORITY: &str = "authority";
/// How far the clocks of other machines may lag.
const GRACE: Duration = Duration::from_secs(60 * 60);

/// Create TLS certificates: first a certificate authority, then a certificate for each server and
/// client.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Create a certificate authority: authority.pem and authority-key.pem.
    Authority {
        /// Output directory.
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
    /// Issue a certificate signed by the authority: NAME.pem and NAME-key.pem.
    Issue {
        /// Directory that contains the authority. The new files are written there too.
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Name of the server or client.
        #[arg(value_name = "NAME")]
        name: String,
        /// Host names and IP addresses at which the server is reached. Defaults to NAME.
        #[arg(value_name = "HOST")]
        hosts: Vec<String>,
        /// Days until the certificate expires.
        #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u32).range(1..=3_650))]
        days: u32,
    },
    /// Renew certificates, keeping their subjects, host names and keys. Running servers pick up the
    /// new files.
    Renew {
        /// Directory that holds the authority and the certificates.
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Names of servers or clients, or `authority` for the authority itself.
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        /// Days from now until the certificates expire [default: 365, or 3650 for the authority]
        #[arg(long, value_parser = clap::value_parser!(u32).range(1..=3_650))]
        days: Option<u32>,
    },
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    match &args.command {
        Command::Authority { directory } => {
            authority(directory)?;
            print_files(directory, AUTHORITY);
        }
        Command::Issue {
            directory,
            name,
            hosts,
            days,
        } => {
            issue(directory, name, hosts, *days)?;
            print_files(directory, name);
        }
        Command::Renew {
            directory,
            names,
            days,
        } => renew::renew(directory, names, *days)?,
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) fn authority(directory: &Path) -> anyhow::Result<()> {
    // Java keeps one authority per name, so an old and a new one in the same file must differ.
    let name = format!("Otterkeeper authority {:.8}", RandomId::draw()?.to_string());
    let mut params = params(&name, &[], AUTHORITY_DAYS)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate()?;
    let certificate = params.self_signed(&key)?;
    store(directory, AUTHORITY, &certificate.pem(), &key)
}

pub(super) fn issue(
    directory: &Path,
    name: &str,
    hosts: &[String],
    days: u32,
) -> anyhow::Result<()> {
    if name.is_empty() || name.contains('/') || name == AUTHORITY {
        bail!("{name:?} is not a valid certificate name");
    }
    let (_, issuer) = read_authority(directory)?;
    let own = [name.to_owned()];
    let mut params = params(name, if hosts.is_empty() { &own } else { hosts }, days)?;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![
        // Members act as both client and server to each other.
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.use_authority_key_identifier_extension = true;
    let key = KeyPair::generate()?;
    let certificate = params.signed_by(&key, &issuer)?;
    store(directory, name, &certificate.pem(), &key)
}

/// The authority's certificate, and its issuer for signing.
fn read_authority(
    directory: &Path,
) -> anyhow::Result<(CertificateDer<'static>, Issuer<'static, KeyPair>)> {
    let (file, key) = (
        directory.join("authority.pem"),
        directory.join("authority-key.pem"),
    );
    let read = |file| {
        let advice = "cannot read the certificate authority; create one with `otterkeeper certificate authority`";
        pem::read(file).context(advice)
    };
    let certificate = pem::certificates(&read(&file)?, &file)?.swap_remove(0);
    let key = KeyPair::try_from(&pem::private_key(&read(&key)?, &key)?)?;
    let issuer = Issuer::from_ca_cert_der(&certificate, key)?;
    Ok((certificate, issuer))
}

fn params(name: &str, hosts: &[String], days: u32) -> anyhow::Result<CertificateParams> {
    let mut params = CertificateParams::new(hosts)
        .with_context(|| format!("{} cannot be used in a certificate", hosts.join(", ")))?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let now = SystemTime::UNIX_EPOCH.elapsed()?;
    let start = date_time_ymd(1970, 1, 1);
    params.not_before = start + now.saturating_sub(GRACE);
    params.not_after = start + now + DAY * days;
    Ok(params)
}

/// Writes a certificate and its key, which only its owner may read. Neither may exist yet.
fn store(directory: &Path, name: &str, certificate: &str, key: &KeyPair) -> anyhow::Result<()> {
    std::fs::create_dir_all(directory)?;
    let key = key.serialize_pem();
    let mut written = Vec::new();
    for (file, (text, mode)) in files(name)
        .into_iter()
        .zip([(&*key, 0o600), (certificate, 0o644)])
    {
        let path = directory.join(file);
        if path.exists() {
            let (path, directory) = (path.display(), directory.display());
            bail!(
                "{path} already exists: to renew the certificate, run `otterkeeper certificate renew {} {}`",
                shell_word(directory),
                shell_word(name)
            );
        }
        let unusable = || format!("cannot write to {}", path.display());
        let mut new = AtomicFile::create(&path).with_context(unusable)?;
        new.file.set_permissions(Permissions::from_mode(mode))?;
        new.file.write_all(text.as_bytes()).with_context(unusable)?;
        written.push(new);
    }
    Ok(written.into_iter().try_for_each(AtomicFile::keep)?)
}

/// The names of the files with a key and with its certificate.
pub(super) fn files(name: &str) -> [String; 2] {
    [format!("{name}-key.pem"), format!("{name}.pem")]
}

fn print_files(directory: &Path, name: &str) {
    for file in files(name) {
        doneln!("{}", directory.join(file).display());
    }
}

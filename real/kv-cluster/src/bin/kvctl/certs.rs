//! `kvctl certs`, which creates a private certificate authority and a certificate for each host.

use std::{
    fs,
    io::{self, ErrorKind, Write},
    net::IpAddr,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use anyhow::Context;
use clap::Args;
use labrpc_tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Tls};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

/// The file with the authority's private key. No server needs it.
const AUTHORITY_KEY_FILE: &str = "ca-key.pem";

#[derive(Args)]
pub(crate) struct Arguments {
    /// The output folder; if it already contains a certificate authority, that authority is reused
    #[arg(value_parser = server_process::paths())]
    folder: PathBuf,
    /// The host names or IP addresses, as they appear in the servers' addresses; the certificate of
    /// a client may have any name
    #[arg(required = true)]
    hosts: Vec<String>,
}

/// Returns the name for a host's certificate, without any brackets or port.
fn bare_host_name(host: &str) -> &str {
    let is_address = host.parse::<IpAddr>().is_err() && server_process::address(host).is_ok();
    let host = if is_address { host.rsplit_once(':').map_or(host, |(host, _)| host) } else { host };
    host.trim().trim_matches(['[', ']'])
}

pub(crate) fn run(Arguments { folder, hosts }: &Arguments) -> anyhow::Result<()> {
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    let key = read_or_create_authority_key(folder)?;
    let authority_file = folder.join(AUTHORITY_FILE);
    let authority = read_text(&authority_file).with_context(|| {
        format!("{}: put the certificate for {AUTHORITY_KEY_FILE} here", authority_file.display())
    })?;
    let issuer = Issuer::from_ca_cert_pem(&authority, key).with_context(|| {
        format!(
            "{}: the file must begin with the authority's certificate in PEM format; convert one \
             in DER format with `openssl x509 -inform DER -in FILE`",
            authority_file.display()
        )
    })?;
    for host in hosts {
        let own_key = KeyPair::generate()?;
        let mut certificate = CertificateParams::new(vec![bare_host_name(host).to_owned()])?;
        certificate.distinguished_name = certificate_subject(bare_host_name(host));
        // Strict clients, such as Python 3.13, reject certificates without this extension.
        certificate.use_authority_key_identifier_extension = true;
        let certificate = certificate.signed_by(&own_key, &issuer)?;
        Tls::check_issued(&authority, certificate.der()).map_err(|cause| {
            anyhow::anyhow!(
                "{}: a certificate from this authority would not verify ({cause}), so none was \
                 written. The file must begin with a valid authority whose key is \
                 {AUTHORITY_KEY_FILE}, and whose name repeats no attribute, as DC=com,DC=example \
                 does. Otherwise issue the certificates with openssl, or create a new authority \
                 in an empty folder",
                authority_file.display()
            )
        })?;
        let own = folder.join(host);
        let write = || {
            fs::create_dir_all(&own)?;
            fs::write(own.join(AUTHORITY_FILE), &authority)?;
            fs::write(own.join(CERTIFICATE_FILE), certificate.pem())?;
            write_secret(&own.join(KEY_FILE), &own_key.serialize_pem())
        };
        write().with_context(|| own.display().to_string())?;
        println!("{}: pass this folder to --tls on {host}", own.display());
    }
    Ok(())
}

/// Returns the key of the authority in `folder`. Creates an authority if there is no key.
fn read_or_create_authority_key(folder: &Path) -> anyhow::Result<KeyPair> {
    let file = folder.join(AUTHORITY_KEY_FILE);
    match read_text(&file) {
        Ok(text) => KeyPair::from_pem(&text).with_context(|| {
            format!(
                "{}: the key must be an unencrypted RSA, P-256, P-384 or Ed25519 key in PKCS#8 \
                 format; convert it with `openssl pkcs8 -topk8 -nocrypt -in FILE`",
                file.display()
            )
        }),
        Err(error) if error.kind() == ErrorKind::NotFound => create_certificate_authority(folder),
        Err(error) => Err(error).with_context(|| file.display().to_string()),
    }
}

/// Reads a file that should contain PEM text. Other contents are left for the parser to refuse.
fn read_text(path: &Path) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

fn create_certificate_authority(folder: &Path) -> anyhow::Result<KeyPair> {
    let key = KeyPair::generate()?;
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    authority.distinguished_name = certificate_subject("the labs' cluster");
    let file = folder.join(AUTHORITY_FILE);
    // Never overwrite the authority's certificate, because servers may already trust that
    // authority, whose private key may be stored elsewhere.
    let file = fs::File::create_new(&file).with_context(|| {
        format!(
            "cannot create {}; if that certificate already exists, put its private key \
             {AUTHORITY_KEY_FILE} in the same folder",
            file.display()
        )
    });
    file?.write_all(authority.self_signed(&key)?.pem().as_bytes())?;
    write_secret(&folder.join(AUTHORITY_KEY_FILE), &key.serialize_pem())?;
    Ok(key)
}

/// Returns the subject name of a certificate. A common name is limited to 64 characters.
fn certificate_subject(name: &str) -> DistinguishedName {
    let mut subject = DistinguishedName::new();
    subject.push(DnType::CommonName, name.chars().take(64).collect::<String>());
    subject
}

/// Writes a file that only its owner can read, from the moment it is created.
fn write_secret(path: &Path, text: &str) -> anyhow::Result<()> {
    let mut file =
        fs::OpenOptions::new().create(true).truncate(true).write(true).mode(0o600).open(path)?;
    Ok(file.write_all(text.as_bytes())?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// A server that is added later must share the authority of the existing ones, and other users
    /// of the machine must not be able to read the keys.
    #[test]
    fn the_authority_is_reused_and_keys_are_private() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |file: &str| folder.path().join(file);
        let make = |host: &str| run(&Arguments { folder: path(""), hosts: vec![host.into()] });
        let authority = |of: &str| fs::read(path(of).join(AUTHORITY_FILE)).expect("it exists");
        make("a").and_then(|()| make("b")).expect("there is room");
        assert_eq!(authority("a"), authority("b"));
        for key in [path(AUTHORITY_KEY_FILE), path("a").join(KEY_FILE)] {
            let mode = fs::metadata(&key).expect("it exists").permissions().mode();
            assert_eq!(mode & 0o077, 0, "{}", key.display());
        }
        fs::remove_file(path(AUTHORITY_KEY_FILE)).expect("it was there");
        make("c").expect_err("the authority's key is missing");
        assert_eq!(authority(""), authority("a"));
    }
}

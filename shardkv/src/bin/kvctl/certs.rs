//! An authority of one's own, for clusters that others can reach.

use std::{
    fs,
    io::{ErrorKind, Write},
    net::IpAddr,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use anyhow::Context;
use clap::Args;
use kvraft::real_server;
use labrpc::tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

/// Where the authority's own key is kept. No server needs it.
const AUTHORITY_KEY_FILE: &str = "ca-key.pem";

#[derive(Args)]
pub(crate) struct Arguments {
    /// Where to put them. An authority that is there already is used again
    #[arg(value_parser = real_server::paths())]
    folder: PathBuf,
    /// Names or numbers of the hosts, as they are written in addresses; a client that serves nobody may have any name
    #[arg(required = true)]
    hosts: Vec<String>,
}

/// What others look for in the certificate of a host, however people write that: in brackets, with a port.
fn name(host: &str) -> &str {
    let is_address = host.parse::<IpAddr>().is_err() && real_server::address(host).is_ok();
    let host = if is_address { host.rsplit_once(':').map_or(host, |(host, _)| host) } else { host };
    host.trim().trim_matches(['[', ']'])
}

pub(crate) fn run(Arguments { folder, hosts }: &Arguments) -> anyhow::Result<()> {
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    let key_file = folder.join(AUTHORITY_KEY_FILE);
    let key = match fs::read_to_string(&key_file) {
        Ok(text) => KeyPair::from_pem(&text).with_context(|| key_file.display().to_string())?,
        Err(error) if error.kind() == ErrorKind::NotFound => make_authority(folder)?,
        Err(error) => return Err(error).with_context(|| key_file.display().to_string()),
    };
    let authority = fs::read_to_string(folder.join(AUTHORITY_FILE))?;
    let issuer = Issuer::from_ca_cert_pem(&authority, key)?;
    for host in hosts {
        let own_key = KeyPair::generate()?;
        let mut certificate = CertificateParams::new(vec![name(host).to_owned()])?;
        certificate.distinguished_name = called(name(host));
        // Without it, Python 3.13 and others who look closely trust nobody.
        certificate.use_authority_key_identifier_extension = true;
        let certificate = certificate.signed_by(&own_key, &issuer)?;
        let own = folder.join(host);
        fs::create_dir_all(&own)?;
        fs::write(own.join(AUTHORITY_FILE), &authority)?;
        fs::write(own.join(CERTIFICATE_FILE), certificate.pem())?;
        write_secret(&own.join(KEY_FILE), &own_key.serialize_pem())?;
        println!("{}: for --tls of {host}", own.display());
    }
    Ok(())
}

fn make_authority(folder: &Path) -> anyhow::Result<KeyPair> {
    let key = KeyPair::generate()?;
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    authority.distinguished_name = called("the labs' cluster");
    let file = folder.join(AUTHORITY_FILE);
    // The servers may trust one whose key is kept elsewhere.
    let file =
        fs::File::create_new(&file).with_context(|| format!("{} without its key", file.display()));
    file?.write_all(authority.self_signed(&key)?.pem().as_bytes())?;
    write_secret(&folder.join(AUTHORITY_KEY_FILE), &key.serialize_pem())?;
    Ok(key)
}

/// As browsers and logs call the owner of a certificate. There is no room for more letters.
fn called(name: &str) -> DistinguishedName {
    let mut called = DistinguishedName::new();
    called.push(DnType::CommonName, name.chars().take(64).collect::<String>());
    called
}

/// For its owner only, from the first byte on.
fn write_secret(path: &Path, text: &str) -> anyhow::Result<()> {
    let mut file =
        fs::OpenOptions::new().create(true).truncate(true).write(true).mode(0o600).open(path)?;
    Ok(file.write_all(text.as_bytes())?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// Goal: a server that is added later and those that are there trust each other, and nobody else on their machine
    /// can speak for them.
    #[test]
    fn an_authority_stays_the_same_and_keys_are_secret() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = |file: &str| folder.path().join(file);
        let make = |host: &str| run(&Arguments { folder: path(""), hosts: vec![host.into()] });
        let authority = |of: &str| fs::read(path(of).join(AUTHORITY_FILE)).expect("it is there");
        make("a").and_then(|()| make("b")).expect("there is room");
        assert_eq!(authority("a"), authority("b"));
        for key in [path(AUTHORITY_KEY_FILE), path("a").join(KEY_FILE)] {
            let mode = fs::metadata(&key).expect("it is there").permissions().mode();
            assert_eq!(mode & 0o077, 0, "{}", key.display());
        }
        fs::remove_file(path(AUTHORITY_KEY_FILE)).expect("it was there");
        make("c").expect_err("nobody can sign");
        assert_eq!(authority(""), authority("a"));
    }
}

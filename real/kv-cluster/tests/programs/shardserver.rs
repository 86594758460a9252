//! Tests of how `shardserver` and `kvctl` treat bad arguments and certificates. They also make
//! cargo build this crate's programs, which the tests in `real/torture` run.

use std::{fs, path::Path, process::Command};

use labrpc::Server;
use labrpc_tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Party, Tls};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType,
    ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth},
    IsCa, KeyPair, date_time_ymd,
};
use tempfile::TempDir;

type Authority = CertifiedIssuer<'static, KeyPair>;
/// A change to the contents of a certificate.
type Change = fn(&mut CertificateParams);

/// The number 0 means "no group" in a configuration, so it is a usage error.
#[test]
fn a_server_rejects_the_group_number_0() {
    let mut server = Command::new(env!("CARGO_BIN_EXE_shardserver"));
    let output = server.args(["--gid", "0"]).output().expect("the program starts");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && text.contains("'0' for '--gid"), "{text}");
}

fn new_key() -> KeyPair {
    KeyPair::generate().expect("a key")
}

fn new_authority(change: Change) -> Authority {
    let mut contents = CertificateParams::default();
    contents.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    contents.distinguished_name.push(DnType::CommonName, "authority");
    change(&mut contents);
    CertifiedIssuer::self_signed(contents, new_key()).expect("an authority")
}

fn write(folder: &TempDir, file: &str, contents: impl AsRef<[u8]>) {
    fs::write(folder.path().join(file), contents).expect("the file can be written");
}

/// Returns a folder for `--tls` on 127.0.0.1.
fn tls_folder(authority: &Authority, change: Change) -> TempDir {
    let (folder, key) = (tempfile::tempdir().expect("a folder"), new_key());
    let mut contents = CertificateParams::new(["127.0.0.1".into()]).expect("an address");
    change(&mut contents);
    write(&folder, AUTHORITY_FILE, authority.pem());
    write(&folder, CERTIFICATE_FILE, contents.signed_by(&key, authority).expect("signed").pem());
    write(&folder, KEY_FILE, key.serialize_pem());
    folder
}

/// Runs `program` with `folder` as its last argument. It must fail with a message that contains the
/// path of `file`, and `remedy`.
#[track_caller]
fn assert_refuses(program: &[&str], folder: &Path, file: &str, remedy: &str) {
    let output = Command::new(program[0]).args(&program[1..]).arg(folder).output();
    let output = output.expect("the program starts");
    let (text, path) = (String::from_utf8_lossy(&output.stderr), folder.join(file));
    let is_helpful =
        text.contains(&format!("error: {}: ", path.display())) && text.contains(remedy);
    assert!(!output.status.success() && is_helpful, "expected {file} and {remedy:?}: {text}");
}

/// The arguments are such that the programs end at once even if they accept the certificates.
const CLIENT: &[&str] = &[env!("CARGO_BIN_EXE_kvctl"), "get", "k", "--tls"];
const SERVER: &[&str] = &[
    env!("CARGO_BIN_EXE_shardserver"),
    "--gid=1",
    "--id=0",
    "--peers=127.0.0.1:0",
    "--controller=127.0.0.1:0",
    "--data=/dev/null",
    "--tls",
];

#[test]
fn an_unusable_file_is_refused_with_its_name_and_a_remedy() {
    let authority = new_authority(|_| {});
    let damaged = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n".to_vec();
    for (file, contents, remedy) in [
        (AUTHORITY_FILE, authority.der().to_vec(), "-inform DER"),
        (AUTHORITY_FILE, damaged.clone(), "copy the file again"),
        (CERTIFICATE_FILE, authority.der().to_vec(), "-inform DER"),
        (CERTIFICATE_FILE, damaged, "version 3"),
        (KEY_FILE, new_key().serialize_der(), "openssl pkey"),
        (KEY_FILE, new_key().serialize_pem().into(), "use the key for which"),
    ] {
        let folder = tls_folder(&authority, |_| {});
        write(&folder, file, contents);
        assert_refuses(CLIENT, folder.path(), file, remedy);
    }
}

#[test]
fn a_certificate_that_no_peer_accepts_is_refused() {
    let cases: [(_, Change, _); 4] = [
        (CLIENT, |own| own.not_after = date_time_ymd(2000, 1, 1), "issue a new one"),
        (SERVER, |own| own.not_after = date_time_ymd(2000, 1, 1), "issue a new one"),
        (CLIENT, |own| own.extended_key_usages = vec![ServerAuth], "extendedKeyUsage"),
        (SERVER, |own| own.extended_key_usages = vec![ClientAuth], "extendedKeyUsage"),
    ];
    for (program, change, remedy) in cases {
        let folder = tls_folder(&new_authority(|_| {}), change);
        assert_refuses(program, folder.path(), CERTIFICATE_FILE, remedy);
    }
}

#[test]
fn byte_order_marks_are_ignored() {
    let folder = tls_folder(&new_authority(|_| {}), |_| {});
    for file in [AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE] {
        let text = fs::read_to_string(folder.path().join(file)).expect("it was written");
        write(&folder, file, format!("\u{feff}{text}"));
    }
    let tls = Tls::load(folder.path()).expect("the files are usable");
    tls.check_as_client().and(tls.check_as_server("127.0.0.1:1")).expect("they verify");
    let problem = tls.check_as_server("other.example:1").expect_err("the name is wrong");
    assert!(problem.to_string().contains("subjectAltName"), "{problem}");
}

/// `kvctl status` uses this to explain why a new group does not start.
#[tokio::test]
async fn a_client_can_tell_that_a_server_cannot_call_its_peers() {
    let authority = new_authority(|_| {});
    let load = |change| Tls::load(tls_folder(&authority, change).path()).expect("usable files");
    let cases: [(Change, _); 2] =
        [(|_| {}, false), (|own| own.extended_key_usages = vec![ServerAuth], true)];
    for (change, has_problem) in cases {
        let server = Party::new("lab", "server").expect("valid names").with_tls(load(change));
        let listener = server.listen("127.0.0.1:0").await.expect("any port");
        let address = listener.address().to_string();
        tokio::spawn(listener.serve_until_dropped(Server::new()));
        let problem = load(|_| {}).why_server_cannot_call(&address).await;
        assert_eq!(problem.is_some(), has_problem, "{problem:?}");
    }
}

#[test]
fn kvctl_writes_no_certificate_that_does_not_verify() {
    let issue = |authority: &Authority, key: Vec<u8>| {
        let folder = tempfile::tempdir().expect("a folder");
        write(&folder, AUTHORITY_FILE, authority.pem());
        write(&folder, "ca-key.pem", key);
        let mut kvctl = Command::new(env!("CARGO_BIN_EXE_kvctl"));
        let output = kvctl.arg("certs").arg(folder.path()).arg("host").output().expect("it starts");
        assert_eq!(folder.path().join("host").exists(), output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    let good = new_authority(|_| {});
    assert_eq!(issue(&good, good.key().serialize_pem().into()), "");
    let message = issue(&good, good.key().serialize_der());
    assert!(message.contains("ca-key.pem: ") && message.contains("openssl pkcs8"), "{message}");
    let message = issue(&good, new_key().serialize_pem().into());
    assert!(message.contains("ca.pem: ") && message.contains("not verify"), "{message}");
    let changes: [Change; 3] = [
        // This is the number of the common name, which the authority's name then contains twice.
        |own| own.distinguished_name.push(DnType::CustomDnType(vec![2, 5, 4, 3]), "again"),
        |own| own.not_after = date_time_ymd(2000, 1, 1),
        |own| own.is_ca = IsCa::ExplicitNoCa,
    ];
    for authority in changes.map(new_authority) {
        let message = issue(&authority, authority.key().serialize_pem().into());
        assert!(message.contains("ca.pem: ") && message.contains("not verify"), "{message}");
    }
}

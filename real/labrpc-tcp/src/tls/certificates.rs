//! Reads and checks certificates and keys. Every error names the file and a remedy.

use std::{
    fmt::Display,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

use tokio_rustls::rustls::{
    CertificateError, Error, RootCertStore,
    client::{WebPkiServerVerifier, danger::ServerCertVerifier},
    crypto::{CryptoProvider, ring},
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject},
    server::{ParsedCertificate, WebPkiClientVerifier},
    sign::CertifiedKey,
};

use super::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE};

/// The remedy for a certificate that does not allow one of its two uses.
pub(super) const PURPOSE_REMEDY: &str = "issue it with extendedKeyUsage=serverAuth,clientAuth";

/// A process's own certificate, and the authorities that it trusts.
pub(super) struct Certificates {
    pub(super) roots: Arc<RootCertStore>,
    /// The process's certificate, followed by any intermediate certificates.
    pub(super) chain: Vec<CertificateDer<'static>>,
    /// The file that contains `chain`.
    pub(super) file: PathBuf,
}

impl Certificates {
    /// Reads the three files in `folder`, and checks that the key belongs to the certificate.
    pub(super) fn load(folder: &Path) -> io::Result<(Certificates, PrivateKeyDer<'static>)> {
        let authority = folder.join(AUTHORITY_FILE);
        let mut roots = RootCertStore::empty();
        for certificate in read_certificates(&authority)? {
            roots.add(certificate).map_err(|_| {
                file_error(&authority, "a certificate is damaged; copy the file again")
            })?;
        }
        let file = folder.join(CERTIFICATE_FILE);
        let chain = read_certificates(&file)?;
        ParsedCertificate::try_from(&chain[0]).map_err(|error| {
            let remedy = "it must be an X.509 certificate of version 3, which `openssl x509 -req` \
                          writes if you pass it a subjectAltName with -extfile";
            file_error(&file, format!("the certificate is unusable ({}); {remedy}", cause(&error)))
        })?;
        let key = read_key(&folder.join(KEY_FILE), &chain)?;
        Ok((Certificates { roots: Arc::new(roots), chain, file }, key))
    }

    /// Turns the result of verifying this certificate for a `role` into an explanation. Its kind is
    /// `InvalidData` if no peer can accept the certificate, whatever that peer's settings are.
    pub(super) fn explain(&self, role: &str, verified: Result<(), Error>) -> io::Result<()> {
        use CertificateError as E;
        let Err(error) = verified else { return Ok(()) };
        let cause = cause(&error);
        let (kind, problem) = match error {
            _ if is_wrong_purpose(&error) => (
                ErrorKind::InvalidData,
                format!("the certificate does not allow {role} authentication; {PURPOSE_REMEDY}"),
            ),
            Error::InvalidCertificate(E::Expired | E::ExpiredContext { .. }) => {
                (ErrorKind::InvalidData, "the certificate has expired; issue a new one".into())
            }
            Error::InvalidCertificate(E::NotValidYet | E::NotValidYetContext { .. }) => {
                (ErrorKind::Other, "the certificate is not valid yet; check the clock".into())
            }
            Error::InvalidCertificate(E::NotValidForName | E::NotValidForNameContext { .. }) => {
                (ErrorKind::Other, format!("{cause}; issue it with this host as a subjectAltName"))
            }
            _ => (
                ErrorKind::Other,
                format!(
                    "the certificate does not verify ({cause}); it must be a host's certificate \
                     from an authority in {AUTHORITY_FILE}, followed by any intermediate ones"
                ),
            ),
        };
        Err(io::Error::new(kind, format!("{}: {problem}", self.file.display())))
    }
}

/// Returns the implementation of the cryptographic algorithms.
pub(super) fn provider() -> Arc<CryptoProvider> {
    #[expect(
        deprecated,
        reason = "the provider with post-quantum algorithms takes a minute to build"
    )]
    Arc::new(ring::default_provider())
}

/// Verifies `chain` as a server does with the certificates of its client.
pub(super) fn verify_client(
    roots: &Arc<RootCertStore>,
    chain: &[CertificateDer<'_>],
) -> Result<(), Error> {
    let (own, intermediates) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider()).build();
    let verifier = verifier.map_err(|error| Error::General(error.to_string()))?;
    verifier.verify_client_cert(own, intermediates, UnixTime::now()).map(drop)
}

/// Verifies `chain` as a client does with the certificates of the server `name`.
pub(super) fn verify_server(
    roots: &Arc<RootCertStore>,
    chain: &[CertificateDer<'_>],
    name: &ServerName<'_>,
) -> Result<(), Error> {
    let (own, intermediates) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider()).build();
    let verifier = verifier.map_err(|error| Error::General(error.to_string()))?;
    verifier.verify_server_cert(own, intermediates, name, &[], UnixTime::now()).map(drop)
}

/// Verifies a certificate that the first authority in the PEM text `authority` has just issued.
/// Returns the reason if it does not verify.
pub(super) fn verify_issued(authority: &str, certificate: &[u8]) -> Result<(), String> {
    let authority = CertificateDer::from_pem_slice(without_byte_order_marks(authority).as_bytes());
    let authority = authority.map_err(|error| error.to_string())?;
    let mut roots = RootCertStore::empty();
    roots.add(authority.clone()).map_err(|error| cause(&error))?;
    let roots = Arc::new(roots);
    // rustls does not examine a trusted certificate, but the Redis clients' OpenSSL does. So verify
    // it like a host's certificate. That checks its dates first, and then fails with `Other` if the
    // certificate is an authority's.
    match verify_client(&roots, &[authority]) {
        Err(Error::InvalidCertificate(CertificateError::Other(_))) => {}
        Err(Error::InvalidCertificate(
            error @ (CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYetContext { .. }),
        )) => return Err(format!("the authority's {error}")),
        _ => return Err("the authority's certificate lacks basicConstraints=CA:TRUE".into()),
    }
    verify_client(&roots, &[certificate.into()]).map_err(|error| cause(&error))
}

/// Returns whether a certificate was rejected because its extended key usage excludes the role.
pub(super) fn is_wrong_purpose(error: &Error) -> bool {
    use CertificateError::{InvalidPurpose, InvalidPurposeContext};
    matches!(error, Error::InvalidCertificate(InvalidPurpose | InvalidPurposeContext { .. }))
}

/// Describes an error without rustls's prefix, which blames the peer for every bad certificate.
fn cause(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::Other(cause)) => cause.to_string(),
        Error::InvalidCertificate(cause) => cause.to_string(),
        _ => error.to_string(),
    }
}

/// Reads all certificates from a PEM file. The result is never empty.
fn read_certificates(path: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let text = read_pem(path)?;
    match CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if certificates.is_empty() => Err(file_error(
            path,
            "the file contains no certificate in PEM format, which is ASCII text; convert one in \
             DER format with `openssl x509 -inform DER -in FILE`",
        )),
        Ok(certificates) => Ok(certificates),
        Err(_) => Err(file_error(path, "a certificate is damaged; copy the file again")),
    }
}

/// Reads the private key of the first certificate in `chain` from a PEM file.
fn read_key(path: &Path, chain: &[CertificateDer<'static>]) -> io::Result<PrivateKeyDer<'static>> {
    let key = PrivateKeyDer::from_pem_slice(read_pem(path)?.as_bytes()).map_err(|_| {
        let problem = "the file contains no unencrypted private key in PEM format; convert an \
                       encrypted key, or one in DER format, with `openssl pkey -in FILE`";
        file_error(path, problem)
    })?;
    let problem = match CertifiedKey::from_der(chain.to_vec(), key.clone_key(), &provider()) {
        Ok(_) => return Ok(key),
        Err(Error::InconsistentKeys(_)) => format!(
            "the key does not belong to the first certificate in {CERTIFICATE_FILE}; use the key \
             for which that certificate was issued"
        ),
        Err(_) => "the key is damaged or of an unsupported type; use RSA with 2048 to 4096 bits, \
                   ECDSA with P-256 or P-384, or Ed25519"
            .into(),
    };
    Err(file_error(path, problem))
}

/// Reads a file that should contain PEM text.
fn read_pem(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path).map_err(|error| {
        let files = format!("{AUTHORITY_FILE}, {CERTIFICATE_FILE} and {KEY_FILE}");
        file_error(path, format!("{error}; the folder must contain {files}, readable by this user"))
    })?;
    Ok(without_byte_order_marks(&String::from_utf8_lossy(&bytes)))
}

/// Removes the marks that some editors put at the start of a file. Each would hide the PEM section
/// that follows it, and a concatenation of files can contain several.
fn without_byte_order_marks(text: &str) -> String {
    text.replace('\u{feff}', "")
}

/// Returns an error whose message begins with the file's path.
fn file_error(path: &Path, problem: impl Display) -> io::Error {
    io::Error::other(format!("{}: {problem}", path.display()))
}

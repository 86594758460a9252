//! Mutual TLS, in which both sides must present a certificate from the same certificate authority.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use tokio::time::timeout;
use tokio_rustls::{
    TlsAcceptor, TlsConnector,
    rustls::{
        ClientConfig, RootCertStore, ServerConfig,
        crypto::ring,
        pki_types::{
            CertificateDer, InvalidDnsNameError, PrivateKeyDer, ServerName, pem::PemObject,
        },
        server::WebPkiClientVerifier,
    },
};

use super::GREETING_MAX;
use crate::frames::Wire;

/// The certificate of the authority that all sides trust.
pub const AUTHORITY_FILE: &str = "ca.pem";
/// This side's certificate.
pub const CERTIFICATE_FILE: &str = "cert.pem";
/// The private key for this side's certificate.
pub const KEY_FILE: &str = "key.pem";

/// This process's certificate and the authority that it trusts. Cloning is cheap.
#[derive(Clone)]
pub struct Tls {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Tls")
    }
}

impl Tls {
    /// Reads [`AUTHORITY_FILE`], [`CERTIFICATE_FILE`] and [`KEY_FILE`] in `folder`.
    ///
    /// # Errors
    /// Fails if a file cannot be read, in which case the error names it, or if the key does not
    /// match the certificate.
    pub fn load(folder: &Path) -> io::Result<Tls> {
        let mut roots = RootCertStore::empty();
        for certificate in read_certificates(&folder.join(AUTHORITY_FILE))? {
            roots.add(certificate).map_err(io::Error::other)?;
        }
        let roots = Arc::new(roots);
        let own = read_certificates(&folder.join(CERTIFICATE_FILE))?;
        let key = folder.join(KEY_FILE);
        let key = PrivateKeyDer::from_pem_file(&key)
            .map_err(|error| unreadable_file_error(&key, &error))?;
        #[expect(
            deprecated,
            reason = "the provider with post-quantum algorithms takes a minute to build"
        )]
        let provider = Arc::new(ring::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone());
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_client_cert_verifier(verifier.build().map_err(io::Error::other)?)
            .with_single_cert(own.clone(), key.clone_key())
            .map_err(io::Error::other)?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_root_certificates(roots)
            .with_client_auth_cert(own, key)
            .map_err(io::Error::other)?;
        Ok(Tls { acceptor: Arc::new(server).into(), connector: Arc::new(client).into() })
    }

    /// Performs the server's side of the TLS handshake, with a timeout.
    pub(super) async fn accept(&self, stream: impl Wire + 'static) -> io::Result<Box<dyn Wire>> {
        Ok(Box::new(timeout(GREETING_MAX, self.acceptor.accept(stream)).await??))
    }

    /// Performs the client's handshake. The server's certificate must be valid for the host in
    /// `address`.
    pub(super) async fn connect(
        &self,
        address: &str,
        stream: impl Wire + 'static,
    ) -> io::Result<Box<dyn Wire>> {
        let name = certificate_host_name(address).map_err(io::Error::other)?;
        Ok(Box::new(timeout(GREETING_MAX, self.connector.connect(name, stream)).await??))
    }
}

/// Returns the host in `address` as certificates name it, without the brackets of an IPv6 address.
fn certificate_host_name(address: &str) -> Result<ServerName<'static>, InvalidDnsNameError> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    host.to_owned().try_into()
}

/// Reads all certificates from a PEM file.
fn read_certificates(path: &PathBuf) -> io::Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    read.map_err(|error| unreadable_file_error(path, &error))
}

/// Returns the error for a file that cannot be read, with the file's path in the message.
fn unreadable_file_error(path: &Path, error: &dyn std::fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::server::ResolvesServerCertUsingSni;

    use super::*;

    /// Both sides of the handshake must time out if the peer stays silent.
    #[tokio::test(start_paused = true)]
    async fn a_handshake_times_out() {
        #[expect(deprecated, reason = "see Tls::load")]
        let provider = Arc::new(ring::default_provider());
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .expect("the default versions are supported")
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(ResolvesServerCertUsingSni::new()));
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("the default versions are supported")
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
        let tls = Tls { acceptor: Arc::new(server).into(), connector: Arc::new(client).into() };
        let [(_silent, called), (_mute, calling)] = [(); 2].map(|()| tokio::io::duplex(1 << 16));
        let both =
            async { tokio::join!(tls.accept(called), tls.connect("kv-0.example:7000", calling)) };
        let (accepted, connected) =
            timeout(2 * GREETING_MAX, both).await.expect("there is a limit");
        for result in [accepted, connected] {
            assert_eq!(result.err().expect("the peer is silent").kind(), io::ErrorKind::TimedOut);
        }
    }

    #[test]
    fn the_certificate_host_name_excludes_the_port() {
        for (address, expected) in [
            ("kv-0.example:7000", "kv-0.example"),
            ("10.0.0.7:7000", "10.0.0.7"),
            ("[fd00::7]:7000", "fd00::7"),
        ] {
            assert_eq!(certificate_host_name(address).expect("a host").to_str(), expected);
        }
    }
}

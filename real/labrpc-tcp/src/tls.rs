//! Mutual TLS, in which both sides must present a certificate from the same certificate authority.

mod certificates;

use std::{io, path::Path, sync::Arc};

use tokio::time::timeout;
use tokio_rustls::{
    TlsAcceptor, TlsConnector,
    rustls::{
        ClientConfig, ServerConfig,
        pki_types::{InvalidDnsNameError, ServerName},
        server::WebPkiClientVerifier,
    },
};

use self::certificates::{Certificates, PURPOSE_REMEDY, provider};
use crate::{GREETING_MAX, Wire, connect_tcp};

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
    certificates: Arc<Certificates>,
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
    /// Fails if a file cannot be read or used, or if the key does not match the certificate. The
    /// error names the file and a remedy.
    pub fn load(folder: &Path) -> io::Result<Tls> {
        let (certificates, key) = Certificates::load(folder)?;
        let (roots, own) = (certificates.roots.clone(), certificates.chain.clone());
        let provider = provider();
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
        let (acceptor, connector) = (Arc::new(server).into(), Arc::new(client).into());
        Ok(Tls { acceptor, connector, certificates: Arc::new(certificates) })
    }

    /// Checks that this process can call a server that trusts the same authorities.
    ///
    /// # Errors
    /// The error names the file and a remedy. Its kind is `InvalidData` if no peer can accept the
    /// certificate. Otherwise a peer with other authorities or another clock still might.
    pub fn check_as_client(&self) -> io::Result<()> {
        let Certificates { roots, chain, .. } = &*self.certificates;
        self.certificates.explain("client", certificates::verify_client(roots, chain))
    }

    /// Checks that a client that trusts the same authorities can call this process at `address`.
    ///
    /// # Errors
    /// As for [`Tls::check_as_client`]. A peer may also know this process under another name.
    pub fn check_as_server(&self, address: &str) -> io::Result<()> {
        let Certificates { roots, chain, .. } = &*self.certificates;
        let name = certificate_host_name(address)
            .map_err(|error| io::Error::other(format!("{address}: {error}")))?;
        self.certificates.explain("server", certificates::verify_server(roots, chain, &name))
    }

    /// Checks a certificate in DER format, which the first authority in the PEM text `authority`
    /// has just issued.
    ///
    /// # Errors
    /// Returns the reason if the certificate does not verify, or the authority is not valid now.
    pub fn check_issued(authority: &str, certificate: &[u8]) -> io::Result<()> {
        certificates::verify_issued(authority, certificate).map_err(io::Error::other)
    }

    /// Returns an explanation if the server at `address` can be called, but has a certificate with
    /// which it cannot call other servers.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn why_server_cannot_call(&self, address: &str) -> Option<String> {
        let (name, stream) =
            (certificate_host_name(address).ok()?, connect_tcp(address).await.ok()?);
        let stream =
            timeout(GREETING_MAX, self.connector.connect(name, stream)).await.ok()?.ok()?;
        let chain = stream.get_ref().1.peer_certificates()?;
        let error = certificates::verify_client(&self.certificates.roots, chain).err()?;
        certificates::is_wrong_purpose(&error).then(|| {
            format!(
                "{address} cannot call other servers, because the certificate in its \
                 {CERTIFICATE_FILE} does not allow client authentication; {PURPOSE_REMEDY}"
            )
        })
    }

    /// Performs the server's side of the TLS handshake, with a timeout.
    pub(crate) async fn accept(&self, stream: impl Wire + 'static) -> io::Result<Box<dyn Wire>> {
        Ok(Box::new(timeout(GREETING_MAX, self.acceptor.accept(stream)).await??))
    }

    /// Performs the client's handshake. The server's certificate must be valid for the host in
    /// `address`.
    pub(crate) async fn connect(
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

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::{RootCertStore, server::ResolvesServerCertUsingSni};

    use super::*;

    /// Both sides of the handshake must time out if the peer stays silent.
    #[tokio::test(start_paused = true)]
    async fn a_handshake_times_out() {
        let provider = provider();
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
        let roots = Arc::new(RootCertStore::empty());
        let certificates = Arc::new(Certificates { roots, chain: Vec::new(), file: "".into() });
        let (acceptor, connector) = (Arc::new(server).into(), Arc::new(client).into());
        let tls = Tls { acceptor, connector, certificates };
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

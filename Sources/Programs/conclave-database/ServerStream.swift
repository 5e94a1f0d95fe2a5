import COpenSSL
import Encodings
import Glibc

/// A blocking TCP connection, with or without TLS. Every wait has a timeout.
final class ServerStream {
    private let socket: Int32
    private var tls: OpaquePointer?

    init(host: String, port: UInt16) throws(Failure) {
        socket = try Self.connect(host, port)
    }

    deinit {
        SSL_free(tls)
        close(socket)
    }

    var isEncrypted: Bool { tls != nil }

    func write(_ bytes: [UInt8]) throws(Failure) {
        var rest = bytes[...]
        while !rest.isEmpty {
            errno = 0
            let count = rest.withUnsafeBytes { rest in
                if let tls {
                    Int(SSL_write(tls, rest.baseAddress, Int32(rest.count)))
                } else {
                    send(socket, rest.baseAddress, rest.count, 0)
                }
            }
            guard count > 0 else {
                // If the server rejected the handshake, reading surfaces its TLS alert.
                if isEncrypted { _ = try read() }
                throw lastIOFailure
            }
            rest = rest.dropFirst(count)
        }
    }

    /// Returns at least one byte.
    func read() throws(Failure) -> ArraySlice<UInt8> {
        var buffer = [UInt8](repeating: 0, count: 16_384)
        errno = 0
        let count =
            if let tls { Int(SSL_read(tls, &buffer, Int32(buffer.count))) } else {
                recv(socket, &buffer, buffer.count, 0)
            }
        guard count > 0 else { throw lastIOFailure }
        return buffer[..<count]
    }

    /// The reason that the last I/O call transferred no bytes.
    private var lastIOFailure: Failure {
        let isTimeout = errno == EAGAIN
        if let reason = ERR_reason_error_string(ERR_get_error()) {
            let message = String(cString: reason)
            let advice =
                message.contains("certificate required")
                ? "; the function has no client certificate, so set tls-auth-clients to optional" : ""
            ERR_clear_error()
            return Failure(.connection, "TLS: \(message)\(advice)")
        }
        return Failure(
            .connection,
            isTimeout ? "no answer within \(serverTimeoutSeconds) seconds" : "the server has closed the connection")
    }

    /// The SHA-1 fingerprint of the server's certificate in hexadecimal; nil without TLS.
    var certificateFingerprint: String? {
        var digest = [UInt8](repeating: 0, count: Int(SHA_DIGEST_LENGTH))
        guard let tls, let certificate = SSL_get0_peer_certificate(tls),
            X509_digest(certificate, EVP_sha1(), &digest, nil) == 1
        else { return nil }
        return Hex.encode(digest)
    }

    /// Starts TLS, and verifies the server's certificate as the login requires.
    func beginTLS(for login: Login, caFile: String) throws(Failure) {
        let host = login.host
        guard let context = SSL_CTX_new(TLS_client_method()) else { throw Failure(.connection, "out of memory") }
        defer { SSL_CTX_free(context) }
        guard shim_ctx_set_versions(context, TLS1_2_VERSION, TLS1_3_VERSION) == 1,
            SSL_CTX_load_verify_file(context, caFile) == 1
        else {
            throw Failure(.connection, "the runner has no certificate authorities; give it a --trust-file")
        }
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        tls = SSL_new(context)
        guard let tls, SSL_set_fd(tls, socket) == 1 else { throw Failure(.connection, "out of memory") }
        X509_VERIFY_PARAM_set_flags(SSL_get0_param(tls), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        SSL_set_hostflags(tls, UInt32(X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS))
        // An IP address is never sent as the SNI name (RFC 6066 section 3).
        guard
            X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host) == 1
                || X509_VERIFY_PARAM_set1_host(SSL_get0_param(tls), host, 0) == 1
                    && shim_set_server_name(tls, host) == 1
        else { throw Failure(.connection, "TLS does not take the host's name") }
        if login.encryption == .verifiedCA {
            X509_VERIFY_PARAM_set1_ip(SSL_get0_param(tls), nil, 0)
            X509_VERIFY_PARAM_set1_host(SSL_get0_param(tls), nil, 0)
        }
        ERR_clear_error()
        errno = 0
        guard SSL_connect(tls) != 1 else { return }
        let cause = lastIOFailure.reason
        let verifyResult = SSL_get_verify_result(tls)
        guard verifyResult != X509_V_OK else {
            throw Failure(
                .connection, "\(cause). Is this the server's tls-port? As a last resort, \(login.turningTLSOff)")
        }
        throw Failure(
            .connection, "TLS: \(String(cString: X509_verify_cert_error_string(verifyResult))). \(login.tlsAdvice)")
    }

    /// Connects to the first of the host's addresses that accepts.
    private static func connect(_ host: String, _ port: UInt16) throws(Failure) -> Int32 {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, String(port), &hints, &list)
        guard status == 0, let list else { throw Failure(.network, String(cString: gai_strerror(status))) }
        defer { freeaddrinfo(list) }
        var lastErrno: Int32 = 0
        for entry in sequence(first: list.pointee, next: { $0.ai_next?.pointee }) {
            let socket = Glibc.socket(entry.ai_family, entry.ai_socktype, entry.ai_protocol)
            // On Linux the send timeout also applies to connect(2).
            var timeout = timeval(tv_sec: serverTimeoutSeconds, tv_usec: 0)
            for limit in [SO_RCVTIMEO, SO_SNDTIMEO] {
                setsockopt(socket, SOL_SOCKET, limit, &timeout, socklen_t(MemoryLayout<timeval>.size))
            }
            if Glibc.connect(socket, entry.ai_addr, entry.ai_addrlen) == 0 { return socket }
            lastErrno = errno
            close(socket)
        }
        throw Failure(
            .network,
            lastErrno == EINPROGRESS
                ? "no answer within \(serverTimeoutSeconds) seconds" : String(cString: strerror(lastErrno))
        )
    }
}

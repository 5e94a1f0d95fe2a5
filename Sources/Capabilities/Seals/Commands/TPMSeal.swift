internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring
internal import Processes

/// A seal key that only this machine's TPM 2 can derive: the ECDH shared secret of a TPM key and a public key whose
/// private half was discarded.
///
/// The tpm2-openssl provider runs in a separate `runOpenSSL` process. A hung TPM can therefore be timed out, and the TPM
/// libraries leave no copy of the seal key in the node's memory. The process's files exist only in memory.
enum TPMSeal {
    private static let opensslPath = "/usr/bin/openssl"
    private static let providerArguments = [
        "-provider", "tpm2", "-provider", "default", "-propquery", "?provider=tpm2",
    ]
    /// Environment variables passed to `runOpenSSL`, such as the TPM's location and its owner's password. They never come
    /// from a keyring, because the TPM's location (its TCTI string) can name a command to run.
    private static let forwardedVariables = ["TPM2OPENSSL_TCTI", "TPM2OPENSSL_PARENT_AUTH", "OPENSSL_MODULES"]

    static func make() async throws -> SealLabel.Source {
        let key = try await runOpenSSL(
            ["genpkey"] + providerArguments + ["-algorithm", "EC", "-pkeyopt", "group:P-256"]
        ).unwipedString
        // The property query only prefers the TPM provider, so OpenSSL may have generated a software key.
        guard key.hasPrefix("-----BEGIN TSS2 ") else {
            throw CommandFailure("this TPM makes no keys on the curve P-256; use another seal")
        }
        let peerPublicKey = try await runOpenSSL(
            ["pkey", "-pubout", "-in", "/dev/fd/4"], try PrivateKey.generateP256().pem())
        return .tpm(key: key, peer: peerPublicKey.unwipedString)
    }

    static func deriveKey(_ key: String, peer: String) async throws -> SealKey {
        let arguments = ["pkeyutl"] + providerArguments + ["-derive", "-inkey", "/dev/fd/4", "-peerkey", "/dev/fd/5"]
        return SealKey(key: try await runOpenSSL(arguments, SecretBytes(utf8: key), SecretBytes(utf8: peer)))
    }

    /// - Parameter inputs: Passed to the process as in-memory files, starting at descriptor 4.
    private static func runOpenSSL(_ arguments: [String], _ inputs: SecretBytes...) async throws -> SecretBytes {
        let output = try OwnedDescriptor.inMemory()
        var process = WatchedProcess(command: [opensslPath] + arguments + ["-out", "/dev/fd/3"])
        process.environment =
            ["TSS2_LOG=all+none"]
            + forwardedVariables.compactMap { name in EnvironmentVariables.text(name).map { "\(name)=\($0)" } }
        process.extraDescriptors = try [output] + inputs.map { try OwnedDescriptor.inMemory([$0]) }
        let run = try await process.run(ProcessTimer(.seconds(20)))
        var bytes = output.leadingBytes
        defer { bytes.withUnsafeMutableBytes { wipe($0) } }
        guard run.exitStatus == .exited(0), !bytes.isEmpty else {
            throw CommandFailure(failureReason(run))
        }
        return SecretBytes(copying: bytes.span.bytes)
    }

    private static func failureReason(_ run: WatchedProcess.RunResult) -> String {
        if run.exitStatus == .timedOut { return "the TPM does not answer" }
        let lines = run.lines
        if lines.contains(where: { $0.contains("DSO support") }) {
            return "OpenSSL has no provider for a TPM; install the package tpm2-openssl"
        }
        if lines.contains(where: { $0.contains("unable to load provider") }) {
            return
                "no TPM can be reached; let the node open /dev/tpmrm0, or name the TPM in its variable TPM2OPENSSL_TCTI"
        }
        let errorLine = lines.first { $0.contains("tpm:") } ?? lines.first ?? ""
        return
            "the TPM refuses; it may be another one, cleared, or locked out (\(errorLine.split(separator: ":").last ?? ""))"
    }
}

internal import AWSClient
internal import Crypto
internal import Encodings
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import JSON
internal import Processes

/// Fetches a function's zip and unpacks it.
///
/// The zip's metadata is untrusted: unzip runs in a sandbox and extracts into a /tmp capped at the maximum code size.
/// Only code that fits there is copied to disk. Symbolic links are preserved, and are resolved only inside the sandbox
/// that runs the code.
package struct CodeUnpacker: Sendable {
    private static let zipBytesMax = 50 << 20
    package static let unpackedBytesMax = 250 << 20
    package static let filesMax = 50_000
    /// Messages of unzip, with an explanation for the user. The script exits with ``firstUnzipErrorStatus`` plus the
    /// index of the match.
    private static let unzipErrors = [
        (
            "backslashes as path separators",
            "has backslashes in its paths, as some tools of Windows write them; zip it again with slashes"
        ),
        ("stripped absolute path", "has paths that begin with a slash; zip it again from inside its folder"),
        ("path component(s)", "has paths that lead out of it with '../'; zip it again from inside its folder"),
        ("unable to get password", "is encrypted; zip it again without a password"),
        ("need PK compat", "is compressed by a method that unzip lacks; zip it again with deflate"),
        ("unsupported compression", "is compressed by a method that unzip lacks; zip it again with deflate"),
        ("extra bytes at beginning", "has other data before the zip; zip it again"),
    ]
    private static let firstUnzipErrorStatus = 20
    /// The script avoids `unzip -q`, which would strip a `../` without failing.
    private static let script = """
        command -v unzip >/dev/null || exit 10
        mkdir code && cd code || exit
        if ! said=$(unzip -o /code.zip 2>&1); then
            [ "$(stat -f -c %a .)" = 0 ] && exit 12
            case "$said" in
            \(unzipErrors.enumerated().map { "*'\($1.0)'*) exit \(firstUnzipErrorStatus + $0) ;;" }.joined(separator: " "))
            esac
            exit 11
        fi
        chmod -R u+rwX,go=u,go-w,a-st . || exit
        [ "$(find . -printf . | wc -c)" -le \(filesMax + 1) ] || exit 12
        umask 022 && cp -RP --preserve=timestamps . /out && chmod 755 /out && du -sk /out | cut -f1
        """

    let cluster: APIClient
    let sandbox: Sandbox

    /// - Parameter folder: The destination, which this method creates.
    /// - Returns: The disk usage of the unpacked code, in bytes.
    func unpack(codeOf invocation: ClaimedInvocation, into folder: String) async throws -> Int {
        try await sandbox.checkHostSupport()
        guard mkdir(folder, 0o700) == 0, getuid() != 0 || chown(folder, Sandbox.userID, Sandbox.userID) == 0 else {
            throw FileFailure(operation: .create, path: folder, errno: errno)
        }
        var job = Sandbox.Job(command: ["sh", "-c", Self.script], tmpByteCount: Self.unpackedBytesMax)
        job.fileSystem.addFile(try await fetch(invocation), at: "/code.zip")
        job.fileSystem.mount(folder, at: "/out", isWritable: true)
        let result = try await sandbox.run(job, ProcessTimer(.seconds(60)))
        switch (result.exitStatus, result.lines.last.flatMap { UInt32($0) }) {
        case (.exited(0), let size?): return Int(size) << 10
        case (.exited(10), _):
            throw FunctionFailure.unavailable("The runner cannot unpack code: install unzip on its machine.")
        case (.exited(11), _):
            throw Self.invalidCodeFailure("is damaged or no zip, or has a path that leads through a link or a file")
        case (.exited(let status), _) where Self.unzipErrors.indices.contains(Int(status) - Self.firstUnzipErrorStatus):
            throw Self.invalidCodeFailure(Self.unzipErrors[Int(status) - Self.firstUnzipErrorStatus].1)
        case (.exited(12), _):
            throw Self.invalidCodeFailure(
                "unpacks to more than \(Self.unpackedBytesMax >> 20) MiB or \(Self.filesMax) files")
        case (.exited, _):
            throw FunctionFailure.unavailable(
                "The runner cannot store the function's code: \(result.lines.last ?? "no reason is given")")
        default: throw Self.invalidCodeFailure("takes too much time or memory to unpack")
        }
    }

    private static func invalidCodeFailure(_ reason: String) -> FunctionFailure {
        FunctionFailure("Function.InvalidCode", "The function's code \(reason).")
    }

    private func fetch(_ invocation: ClaimedInvocation) async throws -> OwnedDescriptor {
        var parts: [SecretBytes] = []
        var hasher = SHA256Hasher()
        var partCount = 1
        var byteCount = 0
        while parts.count < partCount {
            let answer = try await cluster.call("GetFunctionCode", of: "Conclave") { json in
                json.member("FunctionName", invocation.functionName)
                json.member("CodeSha256", invocation.codeDigest)
                json.member("Part", Int64(parts.count))
            }
            guard answer.status == 200, let count = answer.json?["PartCount"]?.integer(in: 1...10_000),
                let text = answer.json?["Content"]?.text, let part = Base64.decode(SecretBytes(utf8: text))
            else { throw FunctionFailure.unavailable("The runner cannot fetch the function's code: \(answer.refusal)") }
            partCount = count
            byteCount += part.count
            guard byteCount <= Self.zipBytesMax else {
                throw Self.invalidCodeFailure("is larger than \(Self.zipBytesMax >> 20) MiB")
            }
            hasher.update(part.bytes)
            parts.append(part)
        }
        // Verify the digest, since all functions with the same digest share a cache directory.
        guard Data(hasher.finalize().bytes).base64EncodedString() == invocation.codeDigest else {
            throw Self.invalidCodeFailure("does not match its digest")
        }
        return try .inMemory(parts)
    }
}

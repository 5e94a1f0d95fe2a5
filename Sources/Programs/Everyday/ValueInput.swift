internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import JSON
internal import Processes

/// Reads or generates a new secret value.
enum ValueInput {
    /// AWS's limit on the size of a secret value.
    static let byteCountMax = 65_536
    /// Characters that need no quoting in a shell, a URL or a configuration file.
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)

    static func generate(length: Int) -> SecretBytes {
        SecretBytes(count: length) { for index in $0.indices { $0[index] = alphabet[.random(in: alphabet.indices)] } }
    }

    static func read(file path: String) throws -> SecretBytes {
        let file = try OwnedDescriptor(open(path, O_RDONLY | O_CLOEXEC), "open '\(path)'")
        defer { withExtendedLifetime(file) {} }
        return try read(file.rawValue, named: "'\(path)'")
    }

    /// Reads to the end of the input; throws if it exceeds ``byteCountMax``.
    static func read(_ descriptor: CInt, named origin: String) throws -> SecretBytes {
        var count = 0
        let buffer = try SecretBytes(count: byteCountMax + 1) { buffer in
            while count < buffer.count {
                let readCount = Glibc.read(descriptor, buffer.baseAddress?.advanced(by: count), buffer.count - count)
                if readCount == 0 { return }
                guard readCount > 0 || errno == EINTR else { throw CommandFailure(attempt: "read \(origin)") }
                count += max(readCount, 0)
            }
            throw tooLongError
        }
        return buffer.prefix(count)
    }

    static var tooLongError: CommandFailure {
        CommandFailure(description: "a secret holds at most \(byteCountMax) bytes; nothing was stored")
    }
}

extension SecretBytes {
    var isUTF8: Bool {
        withUnsafeBytes {
            !transcode($0.makeIterator(), from: UTF8.self, to: UTF32.self, stoppingOnError: true) { _ in }
        }
    }

    var endsWithLineBreak: Bool { withUnsafeBytes { $0.last == UInt8(ascii: "\n") } }

    func prefix(_ count: Int) -> SecretBytes {
        withUnsafeBytes { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0.prefix(count))) }
    }
}

extension JSONWriter {
    /// Writes the value and its version ID, which makes the request idempotent.
    mutating func members(of value: FetchedSecretValue, version: String) {
        member("ClientRequestToken", version)
        if value.isText {
            member("SecretString", secretText: value.bytes)
        } else {
            member("SecretBinary", base64: value.bytes)
        }
    }
}

extension CommandFailure {
    /// Describes the system call that has just failed, using `errno`.
    ///
    /// - Parameter attempt: Completes the sentence "cannot ...".
    init(attempt: @autoclosure () -> String) {
        let reason = String(cString: strerror(errno))
        self.init(description: "cannot \(attempt()): \(reason)")
    }
}

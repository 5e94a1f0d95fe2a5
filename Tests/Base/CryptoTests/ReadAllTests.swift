import Glibc
import Testing

@testable import Crypto

@Suite("Reading a whole file or pipe")
struct ReadAllTests {
    /// Returns a stream without a size that holds `bytes` and then ends. Unlike a pipe's, a socket's end does not depend
    /// on the descriptors of other tests' children.
    private func filledStream(_ bytes: [UInt8]) -> CInt {
        var ends: [CInt] = [-1, -1]
        let type = CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        precondition(socketpair(AF_UNIX, type, 0, &ends) == 0 && write(ends[1], bytes, bytes.count) == bytes.count)
        shutdown(ends[1], CInt(SHUT_WR))
        close(ends[1])
        return ends[0]
    }

    @Test("a stream is read up to exactly the limit", arguments: [0, 1, 4_096, 4_097, 4_098, 8_000])
    func limit(count: Int) throws {
        let bytes = (0..<count).map { UInt8($0 % 251) }
        let fitting = filledStream(bytes)
        let overlong = filledStream(bytes + [0])
        defer { for descriptor in [fitting, overlong] { close(descriptor) } }
        let content = try SecretBytes.readAll(from: fitting, byteCountMax: count)
        #expect(content.withUnsafeBytes { Array($0) } == bytes)
        #expect(throws: InputFailure.tooLarge(byteCountMax: count)) {
            try SecretBytes.readAll(from: overlong, byteCountMax: count)
        }
    }

    @Test("a failed read gives its reason")
    func failure() {
        let directory = open("/", O_RDONLY | O_CLOEXEC)
        defer { close(directory) }
        #expect(throws: InputFailure.unreadable(code: EISDIR)) {
            try SecretBytes.readAll(from: directory, byteCountMax: 1)
        }
    }
}

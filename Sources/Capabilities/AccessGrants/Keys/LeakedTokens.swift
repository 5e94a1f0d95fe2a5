internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import SecretReader

/// Finds application tokens in input of any length, such as a log.
enum LeakedTokens {
    private static let chunkByteCount = 65_536
    /// More than a token's prefix and key ID, which may lie across two chunks.
    private static let overlapByteCount = 64

    static func accessKeyIDsOnStandardInput() throws(CommandFailure) -> Set<String> {
        var ids: Set<String> = []
        var text = SecretBytes(utf8: "")
        while let chunk = try readChunk() {
            let overlap = text.withUnsafeBytes { SecretBytes(copying: .init(rebasing: $0.suffix(overlapByteCount))) }
            text = SecretBytes(joining: [overlap, chunk])
            // A chunk may end inside an ID.
            ids.formUnion(AppToken.accessKeyIDs(in: text).filter(UserKey.isID))
        }
        return ids
    }

    /// Leaves out zero bytes, which makes a token in UTF-16 readable. Returns nil at the end of the input.
    private static func readChunk() throws(CommandFailure) -> SecretBytes? {
        var count = 0
        var keptCount = 0
        var failure: CommandFailure?
        let buffer = SecretBytes(count: chunkByteCount) { buffer in
            repeat { count = read(STDIN_FILENO, buffer.baseAddress, buffer.count) } while count < 0 && errno == EINTR
            if count < 0 { failure = CommandFailure(attempt: "read standard input") }
            for index in 0..<max(count, 0) where buffer[index] != 0 {
                buffer[keptCount] = buffer[index]
                keptCount += 1
            }
        }
        if let failure { throw failure }
        return count == 0 ? nil : buffer.prefix(keptCount)
    }
}

internal import ByteCodec
internal import Crypto
internal import Keyring
internal import LMDB
internal import Operator
internal import State
internal import Synchronization

/// Keeps the receivers available while the state is not: in memory for a hanging disk, and in an encrypted file for a
/// damaged state. Thread-safe.
final class ReceiverCache: Sendable {
    /// The file holds this number, a count and the receivers, wrapped like the secret of an access key.
    private static let format: UInt8 = 1
    /// The ID under which the file is wrapped. No access key or receiver has it.
    private static let secretID = "notifications/receivers"

    private let directory: DataDirectory
    private let keyring: Keyring
    private let receivers = Mutex<[Receiver]>([])

    init(in directory: DataDirectory, keyring: Keyring) {
        self.directory = directory
        self.keyring = keyring
    }

    /// Empty in a restored cluster until it is resumed, since the original may still be running.
    var active: [Receiver] { receivers.withLock { $0 } }

    private var path: String { directory.path + "/receivers" }

    /// Copies the receivers from the state. Rewrites the file if it is outdated or damaged. Blocks the calling thread.
    func refresh(from store: StateStore) throws {
        let current = try store.permissions().notify.isAllowed ? store.rows(Receiver.all) : []
        guard !store.environment.hasSeenDamage else { return }
        receivers.withLock { $0 = current }
        if current.isEmpty {
            if PrivateFile.exists(path) { try PrivateFile.remove(path) }
        } else if (try? readFile()) != current {
            try writeFile(current)
        }
    }

    /// Loads the receivers of a node whose state is damaged. Prefers the state, since the file can lag behind it.
    /// Blocks the calling thread.
    func recover() throws {
        let recovered = try (try? readDamagedState()) ?? readFile()
        receivers.withLock { $0 = recovered }
    }

    /// Throws unless both tables match their checksums, so that damage can neither hide a pause nor bring back a
    /// removed receiver.
    private func readDamagedState() throws -> [Receiver] {
        let reader = try FileReader.salvaging(directory.stateDirectory)
        guard reader.hasChecksums else { throw StateDamage(cause: "its checksums are missing or outdated") }
        guard try reader.mayNotify(keyring: keyring) else { return [] }
        let table = Receiver.table.name
        var receivers: [Receiver] = []
        try reader.forEachRow(of: table) { key, sealed in
            guard key.array.starts(with: Receiver.prefix) else { return }
            let row = try keyring.openRecord(sealed, table: table, key: key)
            receivers.append(try Receiver(decoding: row.span.bytes))
        }
        return receivers
    }

    private func readFile() throws -> [Receiver] {
        let wrapped = try PrivateFile.read(path)
        let content = try keyring.unwrapCredential(wrapped.bytes, accessKeyID: Self.secretID, account: "")
        return try ByteReader.decode(content.bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            var receivers: [Receiver] = []
            for _ in 0..<(try reader.number(UInt8.self)) { receivers.append(try Receiver(from: &reader)) }
            return receivers
        }
    }

    private func writeFile(_ receivers: [Receiver]) throws {
        var content = [Self.format, UInt8(receivers.count)]
        for receiver in receivers { receiver.write(to: &content) }
        let wrapped = keyring.wrapCredential(
            SecretBytes(copying: content.span.bytes), accessKeyID: Self.secretID, account: "")
        try PrivateFile.write(wrapped.span.bytes, to: path)
    }
}

internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Keyring
internal import LMDB
internal import State

/// The command and the table that notifications add to the replicated state. Neither reaches other regions.
enum NotificationState {
    static let description = StateDescription(
        commands: [NotificationCommand.self], tables: [.notifications],
        salvage: {
            $0.reportLostRows(of: $0.store.tables.notifications, content: "receivers of notifications")
        },
        comparisonRules: [
            .decoding("notifications", prefix: NotificationRow.receiver.key("")) { _, row, _ in
                let receiver = try ByteReader.decode(row.span.bytes, Receiver.init(from:))
                return RowSummary(type: "notification-receiver", name: receiver.name, uniqueID: receiver.id)
            },
            .exempt("notifications", prefix: NotificationRow.deliveryState.key(""), because: "it is a queue"),
        ])
}

/// The two rows that each receiver has. The raw value is the first byte of the key, and the name follows.
enum NotificationRow: UInt8 {
    case receiver = 1
    /// The format number, the receiver's ID, and its ``DeliveryState`` as JSON.
    case deliveryState = 2

    static let deliveryStateFormat: UInt8 = 1

    func key(_ name: String) -> [UInt8] { [rawValue] + name.utf8 }
}

extension StateTables {
    var notifications: StateTable { self[.notifications] }
}

extension SweptTable {
    static let notifications = SweptTable(rawValue: 25)
}

extension TableDescription {
    static let notifications = TableDescription(
        "notifications", snapshotOrder: 34,
        sweep: .sealed(.notifications) { row, key, transition in
            key.first == NotificationRow.receiver.rawValue ? try transition.rewrap(receiver: row) : row
        },
        verify: nil)
}

extension Transition {
    fileprivate func rewrap(receiver row: [UInt8]) throws -> [UInt8] {
        var receiver = try ByteReader.decode(row.span.bytes, Receiver.init(from:))
        let wrapped = receiver.wrappedSecrets
        guard isWrappedUnderOldTerm(wrapped.span.bytes) else { return row }
        receiver.wrappedSecrets = try store.keyring.rewrapCredential(
            wrapped, accessKeyID: receiver.secretID, account: "", term: keyTerm)
        var bytes: [UInt8] = []
        receiver.write(to: &bytes)
        return bytes
    }
}

extension StateStore {
    /// Sorted by name.
    func receivers() throws -> [Receiver] { try environment.read { txn in try receivers(in: txn) } }

    func receivers(in txn: borrowing some Transaction & ~Copyable) throws -> [Receiver] {
        let table = tables.notifications
        let prefix = NotificationRow.receiver.key("")
        var receivers: [Receiver] = []
        try table.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
            let row = try keyring.openRecord(sealed, table: table.name, key: key)
            receivers.append(try decode(table) { try ByteReader.decode(row.span.bytes, Receiver.init(from:)) })
            return .continue
        }
        return receivers
    }

    func deliveryState(of receiver: Receiver) throws -> DeliveryState {
        guard let json = try deliveryStateJSON(of: receiver) else { return DeliveryState() }
        return try JSONText.value(DeliveryState.self, from: SecretBytes(copying: json.span.bytes))
    }

    private func deliveryStateJSON(of receiver: Receiver) throws -> [UInt8]? {
        let table = tables.notifications
        let key = NotificationRow.deliveryState.key(receiver.name)
        guard let row = try environment.read({ txn in try open(table, key: key.span.bytes, in: txn) }) else {
            return nil
        }
        return try decode(table) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) -> [UInt8]? in
                try reader.expect(NotificationRow.deliveryStateFormat)
                let (id, json) = (try reader.text(), try reader.rest())
                // A salvage can leave the row of a lost receiver behind.
                return id == receiver.id ? json : nil
            }
        }
    }
}

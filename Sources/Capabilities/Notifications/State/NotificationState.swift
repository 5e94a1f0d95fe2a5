internal import ByteCodec
internal import CommandLine
internal import Crypto
internal import Keyring
internal import State

/// The command and the table that notifications add to the replicated state. Neither reaches other regions.
enum NotificationState {
    static let description = StateDescription(
        commands: [NotificationCommand.self], tables: [.notifications],
        rows: [Receiver.self, StoredDeliveryState.self],
        salvage: { $0.reportLostRows(of: $0.store.tables[.notifications], content: "receivers of notifications") },
        comparisonRules: [
            .decoding(Receiver.self) { _, receiver, _ in
                RowSummary(type: "notification-receiver", name: receiver.name, uniqueID: receiver.id)
            },
            .exempt(StoredDeliveryState.self, because: "it is a queue"),
        ])
}

extension SweptTable {
    static let notifications = SweptTable(rawValue: 25)
}

extension TableDescription {
    static let notifications = TableDescription(
        "notifications", snapshotOrder: 34,
        sweep: .sealed(.notifications) { row, key, transition in
            key.starts(with: Receiver.prefix) ? try transition.rewrap(receiver: row) : row
        },
        verify: nil)
}

extension Transition {
    fileprivate func rewrap(receiver row: [UInt8]) throws -> [UInt8] {
        var receiver = try Receiver(decoding: row.span.bytes)
        let wrapped = receiver.wrappedSecrets
        guard isWrappedUnderOldTerm(wrapped.span.bytes) else { return row }
        receiver.wrappedSecrets = try store.keyring.rewrapCredential(
            wrapped, accessKeyID: receiver.secretID, account: "", term: keyTerm)
        return receiver.encoded
    }
}

/// A receiver's ``DeliveryState`` as it is stored.
struct StoredDeliveryState {
    let receiverID: String
    let json: [UInt8]
}

extension StoredDeliveryState: StateRow {
    static let table = TableDescription.notifications
    static let prefix: [UInt8] = [2]
    private static let format: UInt8 = 1

    static func key(_ receiverName: String) -> RowKey<Self> { makeKey { $0 += receiverName.utf8 } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(receiverID: try reader.text(), json: try reader.rest())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(receiverID)
        bytes.write(raw: json)
    }
}

extension Receiver {
    func deliveryState(in store: StateStore) throws -> DeliveryState {
        // A salvage can leave the row of a lost receiver behind.
        guard let row = try store.get(StoredDeliveryState.key(name)), row.receiverID == id else {
            return DeliveryState()
        }
        let json = row.json
        return try JSONText.value(DeliveryState.self, from: SecretBytes(copying: json.span.bytes))
    }
}

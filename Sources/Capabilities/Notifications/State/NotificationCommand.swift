internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Providers
internal import State

/// Changes to the receivers. The mutation's account is ignored. A command that the current state does not allow fails
/// as expired.
enum NotificationCommand: Equatable, Sendable {
    /// Adds a receiver, if its name is free and there is room.
    case add(Receiver)
    case remove(name: String)
    /// Stores a receiver's ``DeliveryState`` as JSON, if the receiver of that name still has this ID.
    case saveDeliveryState(name: String, id: String, json: [UInt8])
    /// Sets ``Receiver/managedBy`` of an existing receiver.
    case setManagedBy(name: String, [String])
}

extension NotificationCommand: StateCommand {
    static let tags = [45]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case add = 1
        case remove = 2
        case saveDeliveryState = 3
        case setManagedBy = 4
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.enumCase() as Kind {
        case .add: self = .add(try Receiver(from: &reader))
        case .setManagedBy: self = .setManagedBy(name: try reader.receiverName(), try reader.managedBy())
        case .remove: self = .remove(name: try reader.receiverName())
        case .saveDeliveryState:
            self = .saveDeliveryState(name: try reader.receiverName(), id: try reader.text(), json: try reader.field())
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .add(let receiver):
            bytes.write(Kind.add.rawValue)
            receiver.write(to: &bytes)
        case .remove(let name):
            bytes.write(Kind.remove.rawValue)
            bytes.write(name)
        case .saveDeliveryState(let name, let id, let json):
            bytes.write(Kind.saveDeliveryState.rawValue)
            bytes.write(name)
            bytes.write(id)
            bytes.write(field: json)
        case .setManagedBy(let name, let files):
            bytes.write(Kind.setManagedBy.rawValue)
            bytes.write(name)
            bytes.write(list: files)
        }
    }

    func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }

    var lowDiskExemption: Revocation? {
        switch self {
        case .remove: .credential
        case .add, .saveDeliveryState, .setManagedBy: nil
        }
    }

    var requiresConfirmedTime: Bool { true }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .add(let receiver):
            WrappedKey.all([receiver.wrappedSecrets], in: .notifications, key: Receiver.key(receiver.name).bytes)
        case .remove, .saveDeliveryState, .setManagedBy: []
        }
    }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        let receivers = try transition.store.rows(Receiver.all, in: txn)
        switch self {
        case .add(let receiver):
            guard receivers.count < Receiver.countMax, !receivers.contains(where: { $0.name == receiver.name }) else {
                throw StoreFailure.expired
            }
            try transition.put(receiver, at: Receiver.key(receiver.name), in: &txn)
        case .setManagedBy(let name, let files):
            guard var receiver = receivers.first(where: { $0.name == name }) else { throw StoreFailure.expired }
            receiver.managedBy = files
            try transition.put(receiver, at: Receiver.key(name), in: &txn)
        case .remove(let name):
            try transition.delete(Receiver.key(name), in: &txn)
            try transition.delete(StoredDeliveryState.key(name), in: &txn)
        case .saveDeliveryState(let name, let id, let json):
            guard receivers.contains(where: { $0.name == name && $0.id == id }) else { throw StoreFailure.expired }
            let row = StoredDeliveryState(receiverID: id, json: json)
            try transition.put(row, at: StoredDeliveryState.key(name), in: &txn)
        }
        return .done
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

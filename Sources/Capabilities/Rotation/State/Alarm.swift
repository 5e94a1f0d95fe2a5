import ByteCodec
import LMDB
import Secrets
import State

/// Something that the leader looks after at a time: a row of the table `alarms`, which is in the order of these times.
struct Alarm {
    fileprivate enum Kind: UInt8 {
        case rotation = 1
        case invocation
        case upload
    }

    private let kind: Kind
    private let number: UInt64
    /// What finds the thing.
    fileprivate var subject: [UInt8] = []

    /// A rotation, or its next try, is due.
    static func rotation(_ record: SecretRecord) -> Alarm {
        var alarm = Alarm(kind: .rotation, number: record.number)
        alarm.subject.write(record.account)
        alarm.subject.write(record.reference)
        return alarm
    }

    /// The time of an invocation is up.
    static func invocation(_ key: InvocationKey) -> Alarm {
        var alarm = Alarm(kind: .invocation, number: key.number)
        alarm.subject.write(key)
        return alarm
    }

    /// No function has come for this code.
    static func upload(_ id: CodeID, of account: AccountID) -> Alarm {
        var alarm = Alarm(kind: .upload, number: id.nonce)
        alarm.subject.write(account)
        alarm.subject.write(id)
        return alarm
    }

    /// Finds the alarm of a rotation, without knowing its secret.
    fileprivate static func rotation(number: UInt64) -> Alarm { Alarm(kind: .rotation, number: number) }

    /// Writes the row outside the log, for a salvage.
    func store(at time: Timestamp, in tables: StateTables, _ txn: inout WriteTransaction) throws {
        let subject = subject
        try tables.alarms.raw.put(key(at: time).span.bytes, subject.span.bytes, in: &txn)
    }

    func key(at time: Timestamp) -> ShortBytes {
        ShortBytes {
            $0.write(time)
            $0.write(kind.rawValue)
            $0.write(number)
        }
    }
}

extension Transition {
    /// Nil stands for no alarm.
    mutating func moveAlarm(_ alarm: Alarm, from old: Timestamp?, to new: Timestamp?, in txn: inout WriteTransaction) throws {
        guard old != new else { return }
        if let old { try delete(tables.alarms, key: alarm.key(at: old).span.bytes, in: &txn) }
        if let new { try put(tables.alarms, key: alarm.key(at: new).span.bytes, value: alarm.subject.span.bytes, in: &txn) }
    }
}

extension StateStore {
    /// The secret of that number, if its rotation has an alarm at that time.
    func secretOfAlarm(_ number: UInt64, at time: Timestamp, in txn: borrowing ReadTransaction) throws -> SecretReference? {
        let key = Alarm.rotation(number: number).key(at: time)
        guard let subject = try tables.alarms.raw.get(key.span.bytes, in: txn) else { return nil }
        return try ByteReader.decode(subject) { reader throws(DecodingFailure) in
            _ = try reader.account()
            return try reader.reference()
        }
    }

    /// What the leader proposes for alarms whose time has come, the most overdue first. During the ``RestorePause`` those of rotations wait.
    func dueCommands(by now: Timestamp, limit: Int) throws -> [(account: AccountID, command: Command)] {
        try environment.read { txn in
            var due: [(account: AccountID, command: Command)] = []
            let isPaused = try areRotationsPaused(in: txn)
            try tables.alarms.raw.forEach(in: txn) { key, subject in
                let (time, kind): (Timestamp, Alarm.Kind) = try ByteReader.decode(key) { reader throws(DecodingFailure) in
                    defer { reader.skipRest() }
                    return (try reader.timestamp(), try reader.choice())
                }
                guard due.count < limit, time <= now else { return .stop }
                if isPaused, kind == .rotation { return .continue }
                due.append(try ByteReader.decode(subject) { reader throws(DecodingFailure) in try reader.command(for: kind) })
                return .continue
            }
            return due
        }
    }
}

extension ByteReader {
    fileprivate mutating func command(for kind: Alarm.Kind) throws(DecodingFailure) -> (account: AccountID, command: Command) {
        switch kind {
        case .rotation: return (try account(), .rotation(try reference(), .wake(token: .random())))
        case .upload: return (try account(), .function(.dropUpload(try codeID())))
        case .invocation:
            let key = try invocationKey()
            return (key.account, .function(.expire(key)))
        }
    }
}

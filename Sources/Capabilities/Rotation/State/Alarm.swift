import ByteCodec
import LMDB
import Secrets
import State

/// A timer that the leader acts on when it fires: a row of the `alarms` table, which is sorted by due time.
struct Alarm {
    fileprivate enum Kind: UInt8 {
        case rotation = 1
        case invocation
        case upload
    }

    private let kind: Kind
    /// Makes the row's key unique: the secret number, the invocation number or the upload's nonce.
    private let targetNumber: UInt64
    /// The encoded key of the rotation, invocation or upload that the alarm refers to.
    fileprivate var encodedTarget: [UInt8] = []

    /// Fires when a rotation, or its next attempt, is due.
    static func rotation(_ record: SecretRecord) -> Alarm {
        Alarm(
            kind: .rotation, targetNumber: record.number,
            encodedTarget: record.account.encoded + record.reference.encoded)
    }

    /// Fires when an invocation reaches its deadline.
    static func invocation(_ key: InvocationKey) -> Alarm {
        Alarm(kind: .invocation, targetNumber: key.number, encodedTarget: key.encoded)
    }

    /// Fires when uploaded code is still not attached to a function at its deadline.
    static func upload(_ id: CodeID, of account: AccountID) -> Alarm {
        Alarm(kind: .upload, targetNumber: id.nonce, encodedTarget: account.encoded + id.encoded)
    }

    /// Builds a rotation's alarm for key lookup only, when just the secret's number is known.
    fileprivate static func rotation(number: UInt64) -> Alarm { Alarm(kind: .rotation, targetNumber: number) }

    /// Writes the row directly, bypassing the Raft log. Used by salvage.
    func store(at time: Timestamp, in tables: StateTables, _ txn: inout WriteTransaction) throws {
        let subject = encodedTarget
        try tables.alarms.raw.put(key(at: time).span.bytes, subject.span.bytes, in: &txn)
    }

    func key(at time: Timestamp) -> ShortBytes {
        ShortBytes {
            $0.write(time)
            $0.write(kind.rawValue)
            $0.write(targetNumber)
        }
    }
}

extension Transition {
    /// Reschedules an alarm. A nil `old` creates it, and a nil `new` deletes it.
    mutating func moveAlarm(_ alarm: Alarm, from old: Timestamp?, to new: Timestamp?, in txn: inout WriteTransaction)
        throws
    {
        guard old != new else { return }
        if let old { try delete(tables.alarms, key: alarm.key(at: old).span.bytes, in: &txn) }
        if let new {
            try put(tables.alarms, key: alarm.key(at: new).span.bytes, value: alarm.encodedTarget.span.bytes, in: &txn)
        }
    }
}

extension RotationQueries {
    /// Returns the secret with that number, if its rotation has an alarm at `time`.
    func secretOfAlarm(_ secretNumber: UInt64, at time: Timestamp, in txn: borrowing ReadTransaction) throws
        -> SecretReference?
    {
        let key = Alarm.rotation(number: secretNumber).key(at: time)
        guard let encodedTarget = try store.tables.alarms.raw.get(key.span.bytes, in: txn) else { return nil }
        return try ByteReader.decode(encodedTarget) { reader throws(DecodingFailure) in
            _ = try reader.account()
            return try reader.reference()
        }
    }

    /// Returns the commands that the leader should propose for due alarms, most overdue first. Rotation alarms are
    /// skipped while the cluster may not rotate, and if `gate` holds their secret back.
    ///
    /// - Parameter inUse: The secrets for which no rotation begins. Their retries and checks go on, since a retry may
    ///   repair a lockout or answer a leak.
    func dueCommands(by now: Timestamp, limit: Int, gate: (any RotationGate)? = nil, inUse: Set<SecretKey> = []) throws
        -> [(
            account: AccountID, command: Command
        )]
    {
        let hold = try gate?.currentHold()
        return try store.environment.read { txn in
            var commands: [(account: AccountID, command: Command)] = []
            let permissions = try store.workPermissions(in: txn)
            try store.tables.alarms.raw.forEach(in: txn) { key, encodedTarget in
                let (time, kind): (Timestamp, Alarm.Kind) = try ByteReader.decode(key) {
                    reader throws(DecodingFailure) in
                    defer { reader.skipRest() }
                    return (try reader.timestamp(), try reader.enumCase())
                }
                guard commands.count < limit, time <= now else { return .stop }
                if !permissions.rotate.isAllowed, kind == .rotation { return .continue }
                if kind == .rotation {
                    let secret = try ByteReader.decode(encodedTarget) { reader throws(DecodingFailure) in
                        SecretKey(account: try reader.account(), name: try reader.reference().name)
                    }
                    guard try hold?.mayRotate(secret, in: store, txn) != false,
                        try gate?.isSwitchingOver(secret, in: txn) != true,
                        try !inUse.contains(secret) || !beginsRotation(of: secret, at: time, in: txn)
                    else { return .continue }
                }
                commands.append(
                    try ByteReader.decode(encodedTarget) { reader throws(DecodingFailure) in
                        try reader.command(for: kind)
                    })
                return .continue
            }
            return commands
        }
    }

    /// Whether the alarm begins a rotation that can wait, as opposed to a forced one, a retry or a login check.
    private func beginsRotation(of secret: SecretKey, at dueTime: Timestamp, in txn: borrowing ReadTransaction) throws
        -> Bool
    {
        guard let record = try store.secrets.record(secret, in: txn),
            let rotation = try rotation(of: record.number, in: txn)
        else { return false }
        return rotation.run == nil && rotation.owedEnding?.isForced != true && rotation.login?.holdsRotation != true
            && rotation.login?.postponedCheckAt != dueTime
    }

    /// Returns the commands that correct the alarms that a wrong clock has set too late. Reads every planned rotation.
    func reschedulingCommands(at now: Timestamp) throws -> [(account: AccountID, command: Command)] {
        try store.environment.read { txn in
            var commands: [(account: AccountID, command: Command)] = []
            try store.tables.alarms.raw.forEach(in: txn) { key, encodedTarget in
                let (time, kind, number): (Timestamp, Alarm.Kind, UInt64) = try ByteReader.decode(key) {
                    reader throws(DecodingFailure) in
                    (try reader.timestamp(), try reader.enumCase(), try reader.number())
                }
                if kind == .invocation, Invocation.correctedDeadline(time, at: now) != nil {
                    commands.append(
                        try ByteReader.decode(encodedTarget) { reader throws(DecodingFailure) in
                            try reader.command(for: kind)
                        })
                } else if kind == .rotation, time > now, let stored = try rotation(of: number, in: txn) {
                    var corrected = stored
                    corrected.reschedule(at: now)
                    guard corrected != stored else { return .continue }
                    commands.append(
                        try ByteReader.decode(encodedTarget) { reader throws(DecodingFailure) in
                            (try reader.account(), Command.rotation(try reader.reference(), .reschedule))
                        })
                }
                return .continue
            }
            return commands
        }
    }
}

extension ByteReader {
    fileprivate mutating func command(for kind: Alarm.Kind) throws(DecodingFailure) -> (
        account: AccountID, command: Command
    ) {
        switch kind {
        case .rotation: return (try account(), .rotation(try reference(), .startIfDue(token: .random())))
        case .upload: return (try account(), .function(.dropUpload(try read())))
        case .invocation:
            let key = try read(InvocationKey.self)
            return (key.account, .function(.expireInvocation(key)))
        }
    }
}

package import ByteCodec
internal import Crypto
internal import Encodings
package import Identities
internal import JSON
package import State

/// A person's request for temporary access. What was requested never changes.
package struct AccessRequestRecord: Equatable, Sendable {
    /// The raw values are stored.
    package enum State: UInt8, Sendable {
        case pending = 1
        case approved = 2
        case denied = 3
        /// Nobody answered in time.
        case lapsed = 4
        /// The approved time is over.
        case expired = 5
        /// Withdrawn, or ended early.
        case ended = 6
    }

    /// The rotation after the access. The raw values are stored.
    package enum Rotation: UInt8, Sendable {
        case none = 0
        case pending = 1
        case done = 2
        case failed = 3
    }

    /// A requester or an approver.
    package struct Person: Equatable, Sendable {
        package let issuer: String
        package let subject: String
        /// The verified address.
        package let email: String?
        /// The session name, which is only for display.
        package let name: String

        /// Whether both may be one human, who must not approve their own request.
        func mayBeSame(as other: Person) -> Bool {
            subject.hasSameBytes(as: other.subject) || email != nil && email == other.email
        }

        func isSame(as person: PersonIdentity) -> Bool {
            issuer == person.issuer && subject.hasSameBytes(as: person.subject)
        }
    }

    /// Begins each sentence of a ``rotationNote`` about sessions that its rotations may have left open.
    package static let remainingSessionsPhrase = "Open sessions may remain"
    static let changedGrantCause = "a change of its grant"
    static let idByteCount = 16
    static let textByteCountMax = 2_000
    static let listCountMax = 32
    /// How long a request waits for an answer.
    static let pendingMilliseconds: Int64 = 86_400_000
    /// How long an ended request is kept.
    static let retentionMilliseconds: Int64 = 7 * 86_400_000

    /// Hexadecimal digits. The first half is ``idPrefix(of:)``, so that one person's requests are adjacent.
    package let id: String
    package let account: AccountID
    /// The ``Identities/AccessGrant/id`` of the grant that the request is based on.
    let grantID: String
    package let requester: Person
    package let right: SecretGrant.Access
    /// `*` for an administrator.
    package let pattern: String
    package let reason: String
    package let durationSeconds: Int64
    /// The team whose members approve; with an ``approverList``, that list in words.
    package let approvers: String
    package let rotatesAfter: Bool
    package let createdAt: Timestamp
    /// The end of the grant, which no approval outlasts.
    let grantExpiresAt: Timestamp?
    /// The teams and people who approve. Nil if that is a single team.
    package internal(set) var approverList: [AccessGrant.Grantee]?
    /// The requester's addresses that the provider has not verified, in lower case. They only rule out approvers.
    var unverifiedAddresses: [String] = []
    /// Whether the request covered a personal login when it was made. Its end then needs no ``rotatesAfter``.
    package internal(set) var coversPersonalLogin = false

    package internal(set) var state = State.pending
    package internal(set) var approvedAt: Timestamp?
    package internal(set) var approvedBy: String?
    package internal(set) var endedAt: Timestamp?
    /// Who denied or ended the request, or a cause such as `a restore`.
    package internal(set) var endedBy: String?
    package internal(set) var rotation = Rotation.none
    package internal(set) var rotationNote: String?

    var sessionsMayRemain: Bool { rotationNote?.contains(Self.remainingSessionsPhrase) == true }

    package var isOpen: Bool { state == .pending || state == .approved }

    /// When the approved access ends, on a whole second; before an approval, when the request lapses.
    package var expiresAt: Timestamp {
        let end =
            approvedAt.map {
                Timestamp(millisecondsSince1970: ($0.millisecondsSince1970 / 1_000 + durationSeconds) * 1_000)
            }
            ?? createdAt.adding(milliseconds: Self.pendingMilliseconds)
        return min(end, grantExpiresAt ?? end)
    }

    var allApprovers: [AccessGrant.Grantee] { approverList ?? [.team(approvers)] }

    /// Whether the requester has one of these lower-case addresses, verified or not.
    func isFromAny(of addresses: [String]) -> Bool {
        addresses.contains {
            $0 == requester.email || $0 == requester.name.lowercased() || unverifiedAddresses.contains($0)
        }
    }

    static func idPrefix(of subject: String) -> String {
        String(SHA256.hash(subject.utf8.span.bytes).hex.prefix(idByteCount / 2))
    }

    /// Returns the request as it is once it has ended. If its time is over at `time`, it ended then, by itself.
    func closed(as newState: State, by name: String?, at time: Timestamp) -> Self {
        var closed = self
        let isOver = expiresAt <= time
        closed.state = isOver ? (state == .approved ? .expired : .lapsed) : newState
        closed.endedAt = isOver ? expiresAt : time
        closed.endedBy = isOver ? nil : name
        closed.rotation = (rotatesAfter || coversPersonalLogin) && state == .approved ? .pending : .none
        return closed
    }
}

// MARK: Encoding

extension AccessRequestRecord: StateRow {
    package static let table = TableDescription.accessRequests
    package static let ownPrefixes: [[UInt8]] = [[1], [2]]

    var key: RowKey<Self> { Self.key(isOpen: isOpen, account, id) }

    /// Returns `1 if open, else 2 | account | ID` or, for a scan, the first part of that.
    static func key(isOpen: Bool, _ account: AccountID?, _ idPrefix: String = "") -> RowKey<Self> {
        makeKey {
            $0.append(isOpen ? 1 : 2)
            if let account { $0 += account.encoded + idPrefix.utf8 }
        }
    }

    private enum Format: UInt8 {
        case basic = 1
        /// Adds ``approverList`` and ``unverifiedAddresses``.
        case withLists = 2
        /// Like `withLists`, for a request that ``coversPersonalLogin``.
        case forPersonalLogin = 3
    }

    private var format: Format {
        if coversPersonalLogin { return .forPersonalLogin }
        return approverList == nil && unverifiedAddresses.isEmpty ? .basic : .withLists
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(format.rawValue)
        bytes.write(id)
        bytes.write(account)
        bytes.write(grantID)
        requester.write(to: &bytes)
        for text in [right.rawValue, pattern, reason, approvers] { bytes.write(text) }
        bytes.write(UInt32(durationSeconds))
        bytes.write(rotatesAfter)
        bytes.write(createdAt)
        bytes.write(state.rawValue)
        bytes.write(rotation.rawValue)
        for time in [grantExpiresAt, approvedAt, endedAt] { bytes.write(time) }
        for text in [approvedBy, endedBy, rotationNote] { bytes.write(optional: text) }
        guard format != .basic else { return }
        bytes.write(list: approverList ?? []) {
            $0.write($1.kind == .person)
            $0.write($1.name)
        }
        bytes.write(list: unverifiedAddresses)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let storedFormat: Format = try reader.enumCase()
        id = try reader.requestID()
        account = try reader.account()
        grantID = try reader.shortText()
        requester = try Person(from: &reader)
        guard let right = SecretGrant.Access(rawValue: try reader.shortText()) else { throw .unknownValue }
        self.right = right
        pattern = try reader.shortText()
        reason = try reader.shortText()
        approvers = try reader.shortText()
        durationSeconds = Int64(try reader.number(UInt32.self))
        rotatesAfter = try reader.flag()
        createdAt = try reader.timestamp()
        state = try reader.enumCase()
        rotation = try reader.enumCase()
        grantExpiresAt = try reader.read()
        approvedAt = try reader.read()
        endedAt = try reader.read()
        approvedBy = try reader.optionalText(max: Self.textByteCountMax)
        endedBy = try reader.optionalText(max: Self.textByteCountMax)
        rotationNote = try reader.optionalText(max: Self.textByteCountMax)
        guard storedFormat != .basic else { return }
        coversPersonalLogin = storedFormat == .forPersonalLogin
        let list = try reader.list(max: Self.listCountMax) { reader throws(DecodingFailure) in
            AccessGrant.Grantee(kind: try reader.flag() ? .person : .team, name: try reader.shortText())
        }
        approverList = list.isEmpty ? nil : list
        unverifiedAddresses = try reader.texts(max: Self.listCountMax, bytesMax: Self.textByteCountMax)
        guard format == storedFormat else { throw .unknownValue }
    }
}

extension AccessRequestRecord.Person: ByteCodable {
    package func write(to bytes: inout [UInt8]) {
        bytes.write(issuer)
        bytes.write(subject)
        bytes.write(optional: email)
        bytes.write(name)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        issuer = try reader.shortText()
        subject = try reader.shortText()
        email = try reader.optionalText(max: AccessRequestRecord.textByteCountMax)
        name = try reader.shortText()
    }
}

extension ByteReader {
    mutating func shortText() throws(DecodingFailure) -> String { try text(max: AccessRequestRecord.textByteCountMax) }

    mutating func requestID() throws(DecodingFailure) -> String { try text(max: AccessRequestRecord.idByteCount) }
}

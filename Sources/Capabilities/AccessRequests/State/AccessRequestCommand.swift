internal import API
package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
package import State

/// Changes the access requests of the mutation's account.
package enum AccessRequestCommand: Equatable, Sendable {
    case create(AccessRequestRecord)
    /// Approves or denies a pending request. The proposer has verified that the person is among the approvers,
    /// whom `team` names as ``AccessRequestRecord/approvers`` does.
    case answer(String, isApproved: Bool, by: AccessRequestRecord.Person, team: String)
    /// Ends those of the requests that are open.
    case end([String], by: String)
    /// Ends a request that is pending. Unlike `end`, it invalidates no cached permissions.
    case withdraw(String, by: String)
    /// Closes those of the requests whose time is over.
    case expire([String])
    /// Removes those of the requests that need not be kept.
    case remove([String])
    /// Stores the result of the rotation that an ended request waits for. A long note is truncated.
    case recordRotation(String, succeeded: Bool, note: String)

    package static let idCountMax = 1_000
}

extension AccessRequestCommand: StateCommand {
    package static let tags = [43]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case create = 1
        case answer = 2
        case end = 3
        case expire = 4
        case remove = 5
        case recordRotation = 6
        case withdraw = 7
    }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        func ids(_ reader: inout ByteReader) throws(DecodingFailure) -> [String] {
            try reader.texts(max: Self.idCountMax, bytesMax: AccessRequestRecord.idByteCount)
        }
        switch try reader.enumCase() as Kind {
        case .create: self = .create(try AccessRequestRecord(from: &reader))
        case .answer:
            self = .answer(
                try reader.requestID(), isApproved: try reader.flag(), by: try .init(from: &reader),
                team: try reader.shortText())
        case .end: self = .end(try ids(&reader), by: try reader.shortText())
        case .withdraw: self = .withdraw(try reader.requestID(), by: try reader.shortText())
        case .expire: self = .expire(try ids(&reader))
        case .remove: self = .remove(try ids(&reader))
        case .recordRotation:
            self = .recordRotation(try reader.requestID(), succeeded: try reader.flag(), note: try reader.shortText())
        }
    }

    package func write(to bytes: inout [UInt8]) {
        // A character that is cut becomes a replacement character of three bytes.
        func truncated(_ text: String) -> String {
            String(decoding: text.utf8.prefix(AccessRequestRecord.textByteCountMax - 2), as: UTF8.self)
        }
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .create(let request):
            bytes.write(Kind.create.rawValue)
            request.write(to: &bytes)
        case .answer(let id, let isApproved, let person, let team):
            bytes.write(Kind.answer.rawValue)
            bytes.write(id)
            bytes.write(isApproved)
            person.write(to: &bytes)
            bytes.write(team)
        case .end(let ids, let name):
            bytes.write(Kind.end.rawValue)
            bytes.write(list: ids)
            bytes.write(truncated(name))
        case .withdraw(let id, let name):
            bytes.write(Kind.withdraw.rawValue)
            bytes.write(id)
            bytes.write(truncated(name))
        case .expire(let ids):
            bytes.write(Kind.expire.rawValue)
            bytes.write(list: ids)
        case .remove(let ids):
            bytes.write(Kind.remove.rawValue)
            bytes.write(list: ids)
        case .recordRotation(let id, let succeeded, let note):
            bytes.write(Kind.recordRotation.rawValue)
            bytes.write(id)
            bytes.write(succeeded)
            bytes.write(truncated(note))
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        case .answer(_, isApproved: true, _, _), .end, .expire:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        case .create, .answer, .withdraw, .remove, .recordRotation: .none
        }
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .end, .expire: .credential
        case .create, .answer, .withdraw, .remove, .recordRotation: nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .create(let request): try transition.createAccessRequest(request, in: &txn)
        case .answer(let id, let isApproved, let person, let team):
            try transition.answerAccessRequest(id, isApproved: isApproved, by: person, of: team, in: &txn)
        case .end(let ids, let name): try transition.closeAccessRequests(ids, endedBy: name, in: &txn)
        case .withdraw(let id, let name): try transition.withdrawAccessRequest(id, by: name, in: &txn)
        case .expire(let ids): try transition.closeAccessRequests(ids, endedBy: nil, in: &txn)
        case .remove(let ids): try transition.removeAccessRequests(ids, in: &txn)
        case .recordRotation(let id, let succeeded, let note):
            try transition.recordRotation(after: id, succeeded ? .done : .failed, note: note, in: &txn)
        }
        return .done
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

/// Why the state refuses an ``AccessRequestCommand``. The raw values are stored.
enum AccessRequestFailure: UInt8, APIRefusal {
    case notPending = 1
    case notApprover = 2
    case ownRequest = 3
    case tooManyOfPerson = 4
    case tooManyOfAccount = 5

    static let tags = [43]

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.enumCase() }

    func write(to bytes: inout [UInt8]) { bytes += [UInt8(Self.tags[0]), rawValue] }

    var apiError: APIError {
        switch self {
        case .notPending:
            APIError(.invalidRequest, "The request is not waiting for an answer. See 'conclave access requests --all'.")
        case .notApprover:
            APIError(
                .accessDenied,
                "Only a member of the approving team or a named approver, who has signed in, can answer a request.")
        case .ownRequest: APIError(.accessDenied, "You cannot answer your own request. Ask another approver.")
        case .tooManyOfPerson:
            APIError(
                .limitExceeded,
                "A person can have \(Transition.openRequestsPerPersonMax) open requests. "
                    + "End some with 'conclave access end'.")
        case .tooManyOfAccount:
            APIError(
                .limitExceeded,
                "An account can have \(Transition.openRequestsPerAccountMax) open requests. "
                    + "Have some denied or ended; 'conclave access requests' lists them.")
        }
    }
}

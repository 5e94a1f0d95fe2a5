internal import API
internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import JSON
internal import NIOCore
internal import Secrets
internal import State

/// States, renews or releases a hold: see docs/reference/api.md#hold-a-login.
enum HoldSecrets: Operation {
    static let name = "HoldSecrets"
    /// Keeps the session's token, and spares the caller's quota for other calls.
    static let cost = CostClass.watch
    static let isSelfAuthorizing = true
    static let isReadOnly = true
    static let allowsStaleRead = false
    static let isAuditedAsRead = true
    static let updatesLastUse = false
    static let versionsMax = 1_000

    struct Input: InputStructure {
        struct Version: InputStructure {
            let value: Hold.Version

            init(reading members: inout Members) {
                value = Hold.Version(
                    arn: members.required("ARN", StringShape(1...2_048)),
                    id: members.required("VersionId", StringShape(1...64)).asLabel)
            }
        }

        private static let idShape = StringShape(
            32...32, pattern: ShapePattern("[0-9a-fA-F]+", of: ASCIICharacterSet("0123456789abcdefABCDEF")))

        let id: String
        let host: String
        let program: String
        let followsAtOnce: Bool
        let versions: [Hold.Version]

        init(reading members: inout Members) {
            id = members.required("HoldId", Self.idShape)
            host = members.required("Host", StringShape(0...255)).asLabel
            program = members.required("Program", StringShape(0...255)).asLabel
            followsAtOnce = members.flag("FollowsAtOnce")
            versions = members.required("Versions", StructureListShape(Version.self, count: 0...versionsMax))
                .map(\.value)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let registry = call.services.state.component(HoldRegistry.self)
        let statement = try HoldStatement(input, call)
        guard statement.hold.versions.count < input.versions.count, !registry.isRenewal(statement) else {
            return try record(statement, in: registry, call)
        }
        // This node may not know yet of a new secret or grant.
        let caughtUp = try call.whenCurrent().flatMap { call throws(APIError) in try call.waitUntilVisible() }
        return try caughtUp.recover { _ in .now(()) }.flatMap { _ throws(APIError) in
            try record(try HoldStatement(input, call), in: registry, call)
        }
    }

    private static func record(_ statement: HoldStatement, in registry: HoldRegistry, _ call: Call) throws(APIError)
        -> Reply<ClosureOutput>
    {
        let previous = try registry.record(statement)
        var earlier = Reply.now(previous?.hold)
        if call.state.audit != nil, previous?.hold.isSameStatement(as: statement.hold) != true {
            earlier = .later(
                call.eventLoop.makeFutureWithTask {
                    await registry.newestHold(before: statement, onThisNode: previous)
                })
        }
        return try earlier.map { earlier throws(APIError) in
            audit(statement.hold, after: earlier, call)
            // These refusals make the holder state the hold elsewhere too, where the rotations are decided.
            try call.items.requireCurrent(statement.hold.versions.compactMap(call.item))
            guard registry.reachesMajority else {
                throw APIError(.serviceUnavailable, "This node is cut off from the cluster. Try another node.")
            }
            let renewSeconds = registry.renewSeconds(for: statement)
            return ClosureOutput { $0.member("RenewSeconds", Int64(renewSeconds)) }
        }
    }

    private static func audit(_ hold: Hold, after earlier: Hold?, _ call: Call) {
        let versions = (earlier?.versions ?? []) + hold.versions
        guard !versions.isEmpty, earlier?.isSameStatement(as: hold) != true else { return call.skipAuditRecord() }
        call.state.audit?.add { fields in
            for arn in Set(versions.map(\.arn)).sorted() {
                if case .arn(let secret) = SecretIdentifier(arn, in: call.services.scope) {
                    fields.add(secret: secret)
                } else {
                    fields.add(.resource, arn)
                }
            }
            for version in hold.versions { fields.add(.detail, "held=\(version.arn) \(version.id)") }
        }
    }
}

extension Hold {
    /// Ignores the caller's ARN, which may change with each session.
    func isSameStatement(as other: Hold) -> Bool {
        (host, program, followsAtOnce, versions) == (other.host, other.program, other.followsAtOnce, other.versions)
    }
}

extension String {
    /// Printable, and of a bounded size.
    fileprivate var asLabel: String { String(decoding: asOneLine.utf8.prefix(255), as: UTF8.self) }
}

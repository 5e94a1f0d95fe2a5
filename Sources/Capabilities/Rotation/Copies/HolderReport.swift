package import API
internal import AuditRecords
internal import CommandLine
internal import Encodings
package import JSON
internal import NIOCore
internal import RotationClient
package import Secrets
internal import State

/// The members of a response that say which programs hold a login or a secret.
package struct HolderReport: Sendable {
    static let listedCountMax = 20

    private typealias Row = (hold: Hold, login: PasswordCopy.Age?, blocks: Bool)

    /// Those that block come first.
    private let rows: [Row]
    private let isComplete: Bool
    private var endedLogin: PasswordCopy.Age?
    /// False for a caller who gets only the counts.
    private let namesHolders: Bool

    init(of use: LoginUse, _ dependants: LoginDependants, namesHolders: Bool) {
        let blocking = Set(dependants.holders.map(\.hold))
        // A reader has told nothing about itself, so its user or role stands for the program.
        let readers: [Row] = dependants.readers.map {
            (
                Hold(
                    host: "(unknown host)", program: $0, caller: $0, callerKind: .application, followsAtOnce: false,
                    versions: []), .previous, true
            )
        }
        let holders: [Row] = dependants.holders.map {
            ($0.hold, $0.has(use.endedLogin) ? use.endedLogin : .current, true)
        }
        rows =
            holders + readers
            + use.holders.filter { !blocking.contains($0.hold) }.map {
                ($0.hold, [.ended, .previous, .current].first(where: $0.has), false)
            }
        (isComplete, endedLogin, self.namesHolders) = (dependants.isComplete, use.endedLogin, namesHolders)
    }

    /// The holders of any version of the secret itself.
    package init(of record: SecretRecord, among holds: ClusterHolds, _ call: Call) {
        let arn = call.store.secrets.arn(of: record).description
        rows = (holds.byARN[arn] ?? []).map { ($0.shown(toOwnerOf: arn), nil, false) }
        // Programs hold only database logins, so no holder of any other value can be missing.
        isComplete =
            holds.isComplete
            || record.rotation == nil
                && (try? call.store.rotations.currentValue(of: record)).map {
                    LoginDetection.mayBeLogin($0, named: record.name.rawValue)
                } == false
        namesHolders = call.mayRead(SecretAddress(key: record.key, suffix: record.suffix))
    }

    /// Why a deletion needs consent; nil if no program holds the secret.
    package var deletionObstacle: String? {
        let count = rows.reduce(0) { $0 + $1.hold.count }
        guard count == 0 else { return "it is held by \(count.counted("running program"))" }
        return isComplete ? nil : "running programs may hold it: a node has started or does not answer"
    }

    package func write(to json: inout JSONWriter) {
        if namesHolders {
            json.array("Holders", Array(rows.prefix(Self.listedCountMax))) { json, row in
                json.object { json in
                    json.member("Host", row.hold.host)
                    json.member("Program", row.hold.program)
                    json.member("Caller", row.hold.caller)
                    json.member("Count", Int64(row.hold.count))
                    json.member("Login", ifPresent: row.login.map { "\($0)" })
                    json.member("Blocks", row.blocks)
                    if row.hold.followsAtOnce { json.member("FollowsAtOnce", true) }
                }
            }
        }
        let blocking = rows.filter(\.blocks).map(\.hold)
        json.member("HolderCount", Int64(rows.reduce(0) { $0 + $1.hold.count }))
        json.member("BlockingHolderCount", Int64(blocking.reduce(0) { $0 + $1.count }))
        json.member("HoldersComplete", isComplete)
        if !blocking.isEmpty, blocking.allSatisfy(\.followsAtOnce) { json.member("HoldersMoving", true) }
        json.member("Ends", ifPresent: endedLogin.map { "\($0)" })
    }

    /// Records what a forced rotation ends. The caller may be able to read the record, so it says no more than the
    /// response.
    func auditForce(copies: [String], unreadableCopyCount: Int, _ call: Call) {
        let blocking = rows.filter(\.blocks).map(\.hold)
        let named = blocking.prefix(namesHolders ? Self.listedCountMax : 0)
        let counts = [
            (unreadableCopyCount, "unreadable"),
            (blocking.dropFirst(named.count).reduce(0) { $0 + $1.count }, "programs"),
        ]
        let ended =
            copies + named.map { "\($0.program.percentEncoded)@\($0.host.percentEncoded)" }
            + counts.filter { $0.0 > 0 }.map { "\($0) \($1)" } + (isComplete ? [] : ["unknown programs"])
        if !ended.isEmpty { call.state.audit?.add { $0.add(.detail, "forcedToEnd=" + ended.joined(separator: ",")) } }
    }
}

extension Call {
    /// Asks every node, and continues on the call's event loop.
    package func holds() -> Reply<ClusterHolds> {
        .later(eventLoop.makeFutureWithTask { [state = services.state] in await state.holds() })
    }

    /// Returns who uses the secret's logins now. Only the node may see all of it.
    func loginUse(of secret: SecretKey, planned: LoginShape? = nil) throws(APIError) -> Reply<LoginUse> {
        guard let source = services.state.loginUses else { return .now(LoginUse()) }
        return try holds().flatMap { holds throws(APIError) in
            try readOffloaded(as: .query) { _ in try source.use(of: secret, planned: planned, holds: holds) }
        }.flatMap { use in
            staleReaders(of: secret).map {
                var use = use
                use.readers = $0
                return use
            }
        }
    }

    func staleReaders(of secret: SecretKey) -> Reply<[String]> {
        .later(eventLoop.makeFutureWithTask { [state = services.state] in try await state.staleReaders(of: secret) })
    }
}

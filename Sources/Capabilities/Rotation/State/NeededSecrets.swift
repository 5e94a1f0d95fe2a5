internal import AWSClient
internal import Crypto
internal import Encodings
internal import JSON
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// A secret that a built-in function reads in order to rotate another one.
struct NeededSecret: Hashable, Sendable {
    enum Purpose: String {
        case administrator = "the administrator's login"
        case sibling = "a part of the login"
        case signingKey = "the signing key"
    }

    /// The secret's name or ARN, as the function has it.
    let id: String
    let purpose: Purpose
}

/// Finds the secrets that rotations need. These queries may decrypt, so they are not for `apply`. Thread-safe.
final class NeededSecrets: Sendable {
    typealias Use = (rotated: SecretARN, needed: SecretAddress, purpose: NeededSecret.Purpose)

    private let store: StateStore
    private let names: SecretNameScanner

    init(store: StateStore, names: SecretNameScanner) {
        self.store = store
        self.names = names
    }

    /// Returns the uses of the selected secrets by this region's rotations that are on or dormant, ordered by name.
    ///
    /// Visits every rotation, in memory.
    ///
    /// - Parameter isSelected: Called once for each needed secret.
    func uses(where isSelected: (SecretAddress) throws -> Bool) throws -> [Use] {
        let functions = try store.withIndex(FunctionGroup.self) { index, _ in
            Dictionary(index.entries.keys.map { ($0.source, $0.needs) }) { first, _ in first }
        }
        var selected: [SecretAddress: Bool] = [:]
        var found: [AccountID: [(number: UInt64, needed: SecretAddress, purpose: NeededSecret.Purpose)]] = [:]
        for (group, entries) in try store.withIndex(UserGroup.self, { index, _ in index.entries }) {
            let own = RegionalFunctionKey(region: store.scope.region, key: group.source.key)
            guard let indexed = functions[group.source] ?? functions[own],
                let needs = try indexed ?? function(group.source).map({ try FunctionNeeds(of: $0, in: store) })
            else { continue }
            let account = group.source.key.account
            let numbers = entries.compactMap { StateKeys.number(decoding: $0.key.span.bytes) }
            for number in numbers {
                var secrets = needs.secrets
                if needs.readsMasterARN, let id = try masterARN(of: number, among: numbers, group) {
                    secrets.append(NeededSecret(id: id, purpose: .administrator))
                }
                for secret in secrets {
                    // As in the runner, the ARN of a former primary means its replica here.
                    let id = ARN(secret.id)?.inRegion(store.scope.region) ?? secret.id
                    guard let address = SecretIdentifier(id, in: store.scope).address(for: account) else { continue }
                    selected[address] = try selected[address] ?? isSelected(address)
                    if selected[address] == true {
                        found[account, default: []].append((number, address, secret.purpose))
                    }
                }
            }
        }
        return try found.flatMap { account, uses -> [Use] in
            let arns = try names.arns(of: uses.map(\.number), in: account)
            return try uses.compactMap { use in
                guard let arn = arns[use.number], arn.secretKey != use.needed.key, try names.isLivePrimary(arn)
                else { return nil }
                return (arn, use.needed, use.purpose)
            }
        }.sorted { ("\($0.rotated)", $0.needed.key.name.rawValue) < ("\($1.rotated)", $1.needed.key.name.rawValue) }
    }

    private func function(_ source: RegionalFunctionKey) throws -> LambdaFunction? {
        try store.environment.read { txn in try store.rotations.function(of: source, in: txn) }
    }

    /// Reads the value only until the rotation is bound.
    private func masterARN(of number: UInt64, among numbers: [UInt64], _ group: UserGroup) throws -> String? {
        if group.isBound { return group.boundAdministrator }
        guard let arn = try names.arns(of: numbers, in: group.source.key.account)[number],
            let record = try store.secrets.record(at: SecretAddress(key: arn.secretKey, suffix: arn.suffix))
        else { return nil }
        let value = try store.rotations.currentValue(of: record)
        return value.flatMap { SecretObject($0.withoutByteOrderMark) }?.string("masterarn")
    }
}

/// What a function's variables say about the other secrets that it reads.
private struct FunctionNeeds: Hashable {
    var secrets: [NeededSecret] = []
    /// Whether each rotated value names its own administrator.
    var readsMasterARN = false

    init(of function: LambdaFunction, in store: StateStore) throws {
        guard let kind = BuiltInFunction(handler: function.content.handler),
            let variables = try function.variables(in: store)
        else { return }
        func add(_ id: String?, as purpose: NeededSecret.Purpose) {
            if let id { secrets.append(NeededSecret(id: id, purpose: purpose)) }
        }
        if kind == .url { add(variables["SIGNING_SECRET"], as: .signingKey) }
        if kind.isPersonal { add(variables[BuiltInFunction.administratorVariable], as: .administrator) }
        guard kind.takesLoginShape, let shape = try? LoginShape(variables: variables) else { return }
        for sibling in Set(shape.siblings).sorted() { add(sibling, as: .sibling) }
        guard DatabaseFunctionKind(handler: kind.handler) == .addsLogin else { return }
        add(shape.administrator, as: .administrator)
        readsMasterARN = shape.form == .json && shape.administrator == nil
    }
}

/// Indexes functions, and copies of other regions' functions, with their needs. Entries have no meaningful timestamp.
private struct FunctionGroup: RowGroup {
    let source: RegionalFunctionKey
    /// Nil if the variables are under a KMS key, which may be unusable when the row is read.
    let needs: FunctionNeeds?

    static var table: TableDescription { .functions }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let stored = try store.decode(StoredFunction.self, stored: value, at: key.span.bytes)
        let function = try LambdaFunction(stored, at: key, in: store)
        let source =
            try RegionalFunctionKey(copyRowKey: key)
            ?? RegionalFunctionKey(region: store.scope.region, key: function.arn.key)
        let needs = function.content.environmentKey == nil ? try FunctionNeeds(of: function, in: store) : nil
        return [Self(source: source, needs: needs): Timestamp(millisecondsSince1970: 0)]
    }
}

/// Indexes the rotations that are on in this region, or wait to be resumed here. Entries have no meaningful timestamp.
private struct UserGroup: RowGroup {
    let source: RegionalFunctionKey
    let isBound: Bool
    let boundAdministrator: String?

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard let settings = rotation.settings, let source = rotation.functionSource,
            settings.isEnabled && source.region == store.scope.region || rotation.dormancy?.role == .primary
        else { return [:] }
        let login = settings.boundLogin
        let group = Self(source: source, isBound: login != nil, boundAdministrator: login?.administrator)
        return [group: Timestamp(millisecondsSince1970: 0)]
    }
}

internal import LMDB
internal import Secrets
internal import State

/// The function with which a dormant rotation resumes. A function of the same name is not enough, since another kind
/// of function could replace the password without changing the database.
enum FunctionChoice {
    /// This region's function.
    ///
    /// - Parameter equalTo: The copy whose variables it must also have. `apply` cannot compare those that are under a
    ///   KMS key.
    case own(LambdaFunction, equalTo: LambdaFunction?)
    /// The copy, which must be activated first.
    case copy(LambdaFunction)
    case refused(reason: String)

    fileprivate static func conflictReason(_ name: String) -> String {
        "This region's function '\(name)' differs from the former primary's. Delete it, or pass --use-own-functions."
    }

    fileprivate static func missingKeyReason(_ name: String, keyName: String) -> String {
        "The copy of the function '\(name)' cannot use its variables, which need the KMS key \(keyName). "
    }
}

extension LambdaFunction {
    /// Marks an activated copy, until a change here replaces its revision.
    static let activatedRevisionPrefix = "activated-"

    func isUnchangedCopy(from region: String) -> Bool {
        content.sourceRegion == region && revision.rawValue.hasPrefix(Self.activatedRevisionPrefix)
    }

    func hasSameCode(as other: LambdaFunction) -> Bool {
        content.handler == other.content.handler && content.runtime == other.content.runtime
            && content.codeHash == other.content.codeHash
    }

    fileprivate var plaintextVariables: [String: String]? {
        content.environmentKey == nil && content.missingKeyName == nil ? content.environment : nil
    }
}

extension RotationQueries {
    /// - Parameter prefersOwnFunction: Whether the operator has accepted this region's function of that name.
    func functionChoice(
        for source: RegionalFunctionKey, prefersOwnFunction: Bool, in txn: borrowing some Transaction & ~Copyable
    ) throws -> FunctionChoice {
        let name = source.key.name
        let own = try store.get(StoredFunction.key(source.key), in: txn).map {
            try LambdaFunction($0, of: source.key.account, in: store.scope)
        }
        if let own, source.region == store.scope.region { return .own(own, equalTo: nil) }
        guard let copy = try store.functions.functionCopy(source, in: txn) else {
            guard let own else {
                return .refused(
                    reason:
                        "This region has no function '\(name)', and no copy of it. Create it, and pass --use-own-functions."
                )
            }
            if prefersOwnFunction || own.content.sourceRegion == source.region { return .own(own, equalTo: nil) }
            return .refused(
                reason: "There is no copy of the function '\(name)'. To use this region's, pass --use-own-functions.")
        }
        if let own, !own.isUnchangedCopy(from: source.region) || copy.content.missingKeyName != nil {
            if prefersOwnFunction { return .own(own, equalTo: nil) }
            let variables = Set([own, copy].compactMap(\.plaintextVariables))
            return own.hasSameCode(as: copy) && variables.count <= 1
                ? .own(own, equalTo: copy) : .refused(reason: FunctionChoice.conflictReason(name))
        }
        if let keyName = copy.content.missingKeyName {
            return .refused(reason: FunctionChoice.missingKeyReason(name, keyName: keyName) + "Create the function.")
        }
        guard
            try store.functions.hasRoom(
                at: StoredFunction.key(source.key), among: StoredFunction.all(of: source.key.account),
                codeByteCount: Int(copy.code?.partCount ?? 0) * StateLimits.functionPayloadBytesMax, in: txn)
        else { return .refused(reason: "The account has no room for the function '\(name)'. Delete unused functions.") }
        return .copy(copy)
    }

    /// Adds the checks that need KMS keys to ``functionChoice(for:prefersOwnFunction:in:)``.
    ///
    /// - Returns: Nil if the function's dormant rotations can be resumed.
    func reasonCannotResume(with source: RegionalFunctionKey, prefersOwnFunction: Bool) throws -> String? {
        let name = source.key.name
        switch try store.environment.read({ txn in
            try functionChoice(for: source, prefersOwnFunction: prefersOwnFunction, in: txn)
        }) {
        case .refused(let reason): return reason
        case .own(_, equalTo: nil): return nil
        case .own(let own, let copy?):
            return try store.functions.hasSameCodeAndSettings(own, copy) ? nil : FunctionChoice.conflictReason(name)
        case .copy(let copy):
            return try store.functions.unusableKeyName(of: copy).map {
                FunctionChoice.missingKeyReason(name, keyName: $0) + "Enable the key, or create the function."
            }
        }
    }
}

internal import AuditRecords
internal import ByteCodec
internal import KMS
internal import Keyring
package import LMDB
package import Operator
package import Secrets
package import State

/// Queries for the copies that a standby holds of another region's functions.
extension FunctionQueries {
    func functionCopy(_ source: RegionalFunctionKey, in txn: borrowing some Transaction & ~Copyable) throws
        -> LambdaFunction?
    {
        try store.get(StoredFunction.key(copyOf: source), in: txn).map {
            try LambdaFunction($0, of: source.key.account, in: store.scope)
        }
    }

    package func copyKeys(from region: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> [FunctionKey]
    {
        try store.keys(StoredFunction.copies(from: region), in: txn).compactMap {
            try RegionalFunctionKey(copyRowKey: $0.bytes)?.key
        }
    }

    /// Whether the copy has this version, and its variables are under the key that their alias names now.
    package func isFunctionCopyCurrent(_ source: RegionalFunctionKey, version: VersionID) throws -> Bool {
        guard let copy = try store.environment.read({ txn in try functionCopy(source, in: txn) }),
            copy.revision == version
        else { return false }
        if let alias = try unusableKeyName(of: copy) {
            // Keeps variables whose key is disabled, since it may be enabled again after the primary is lost.
            return try usableMaterial(ofAlias: alias, in: source.key.account) == nil
        }
        guard let key = copy.content.environmentKey, let generation = key.keyGeneration else { return true }
        let material = try usableMaterial(ofAlias: key.resourceName, in: source.key.account)
        return material.flatMap { KeyGeneration(reference: $0.reference) }?.key == generation.key
    }

    /// Returns the alias of the KMS key for lack of which the copy's variables cannot be read.
    func unusableKeyName(of copy: LambdaFunction) throws -> String? {
        guard let key = copy.content.environmentKey else { return copy.content.missingKeyName }
        return try key.variables(of: copy.arn, in: store) == nil ? key.resourceName : nil
    }

    /// Whether the copies from one region stay within the limits of an account's functions.
    package func hasRoom(
        forCopy source: RegionalFunctionKey, partCount: UInt16, in txn: borrowing some Transaction & ~Copyable
    )
        throws -> Bool
    {
        try hasRoom(
            at: StoredFunction.key(copyOf: source),
            among: StoredFunction.copies(from: source.region, of: source.key.account),
            codeByteCount: Int(partCount) * StateLimits.functionPayloadBytesMax, in: txn)
    }

    /// The functions that dormant rotations name. Their region can neither replace nor delete their copies.
    package func functionsOfDormantRotations() throws -> Set<RegionalFunctionKey> {
        try store.withIndex(RotationFunctionGroup.self) { index, _ in
            Set(index.entries.keys.filter(\.isDormant).map(\.source))
        }
    }

    /// Returns those functions of `region` that no rotation of a selected secret names. Scans all rotations, since
    /// `apply` must not use an index.
    ///
    /// - Parameter isSelected: Receives a secret's number.
    package func unused(
        among keys: Set<FunctionKey>, of region: String, in txn: borrowing some Transaction & ~Copyable,
        bySecretsWhere isSelected: (UInt64) throws -> Bool
    ) throws -> Set<FunctionKey> {
        var unused = keys
        guard !unused.isEmpty else { return [] }
        try store.scan(SecretRotation.all, in: txn) { key, rotation in
            if let source = rotation.functionSource, source.region == region, unused.contains(source.key),
                let number = StateKeys.number(decoding: key.bytes.span.bytes), try isSelected(number)
            {
                unused.remove(source.key)
            }
            return unused.isEmpty ? .stop : .continue
        }
        return unused
    }

    /// Reports the copies from `region` that a promotion could not use.
    package func copyFindings(from region: String) throws -> [Finding] {
        let keys = try store.environment.read { txn in try copyKeys(from: region, in: txn) }
        return try keys.compactMap { try functionCopyFinding(for: RegionalFunctionKey(region: region, key: $0)) }
    }

    func functionCopyFinding(for source: RegionalFunctionKey) throws -> Finding? {
        let (region, key) = (source.region, source.key)
        guard let copy = try store.environment.read({ txn in try functionCopy(source, in: txn) }) else { return nil }
        let subject = "\(copy.arn) from \(region)"
        if let ownFunction = try function(copy.arn), !ownFunction.isUnchangedCopy(from: region) {
            guard try !hasSameCodeAndSettings(ownFunction, copy) else { return nil }
            // `conclave function delete` would also delete the function's role, which the regions may share.
            return Finding(
                RotationFindingCode.standbyFunctionConflict, subject: subject, owner: .account(key.account),
                text:
                    "This region's own function differs from the one of that name in \(region). After a takeover, its rotations would stay dormant.",
                advice: "Make the two functions equal, or delete this region's: "
                    + AWSCommand.text("lambda", "delete-function", "--function-name", copy.arn.description))
        }
        return try unusableKeyName(of: copy).map { keyName in
            Finding(
                RotationFindingCode.standbyFunctionKeyMissing, subject: subject, owner: .account(key.account),
                text:
                    "The copy of the function cannot use its variables, which need the KMS key \(keyName). Its rotations could not resume after a takeover.",
                advice: "Give an enabled KMS key the same alias in both regions.", gracePeriod: .seconds(8))
        }
    }

    /// Compares what a rotation runs. Roles are not compared, since each region may have its own.
    func hasSameCodeAndSettings(_ a: LambdaFunction, _ b: LambdaFunction) throws -> Bool {
        func variables(of function: LambdaFunction) throws -> [String: String]? {
            guard let key = function.content.environmentKey else { return function.content.environment }
            return try key.variables(of: function.arn, in: store)
        }
        guard a.hasSameCode(as: b) else { return false }
        return try b.content.missingKeyName != nil || variables(of: a) == variables(of: b)
    }
}

/// Changes the copies of another region's functions. The caller checks that the region may do so.
extension Transition {
    /// Stores one part of an upload. Never overwrites a part, which might belong to a function.
    package mutating func putCopiedCode(_ id: CodeID, part: UInt16, _ bytes: [UInt8], in txn: inout WriteTransaction)
        throws
    {
        guard part < id.partCount, try !store.contains(CodePart.key(id, part: part), in: txn) else { return }
        _ = try execute(FunctionCommand.putCode(id, part: part, bytes), in: &txn)
    }

    /// - Parameter copy: Nil deletes the copy.
    package mutating func putFunctionCopy(
        _ copy: StoredFunction?, of source: RegionalFunctionKey, in txn: inout WriteTransaction
    ) throws {
        let existingCopy = try store.get(StoredFunction.key(copyOf: source), in: txn)
        // New code must be a pending upload, so that a copy never shares the code of a function.
        if let id = copy?.code, id != existingCopy?.code {
            let alarm = Alarm.upload(id, of: source.key.account).key(at: id.deadline)
            guard try tables.alarms.raw.contains(alarm.span.bytes, in: txn) else {
                throw StoreFailure.rotation(.codeIncomplete)
            }
        }
        guard
            try copy == nil || store.functions.hasRoom(forCopy: source, partCount: copy?.code?.partCount ?? 0, in: txn),
            let audited = copy ?? existingCopy
        else { return }
        let function = try LambdaFunction(audited, of: source.key.account, in: store.scope)
        try replace(existingCopy, with: copy, at: StoredFunction.key(copyOf: source), in: &txn)
        audit(copy == nil ? .functionCopyDeleted : .functionCopyStored, function, from: source.region)
    }

    /// Whether a rotation that waits to be resumed here names the function. Scans all rotations, since `apply` must
    /// not use an index.
    package func hasDormantRotation(naming source: RegionalFunctionKey, in txn: borrowing WriteTransaction) throws
        -> Bool
    {
        var isFound = false
        try store.scan(SecretRotation.all, in: txn) { _, rotation in
            isFound = rotation.dormancy?.role == .primary && rotation.functionSource == source
            return isFound ? .stop : .continue
        }
        return isFound
    }

    /// Deletes the copies from a region that is no longer paired, except those that a promotion may still need.
    package mutating func removeUnusedFunctionCopies(from region: String, in txn: inout WriteTransaction) throws {
        var unused = Set(try store.functions.copyKeys(from: region, in: txn))
        guard !unused.isEmpty else { return }
        try store.scan(SecretRotation.all, in: txn) { _, rotation in
            if rotation.isEnabledOrDormant, let source = rotation.functionSource, source.region == region {
                unused.remove(source.key)
            }
            return unused.isEmpty ? .stop : .continue
        }
        for key in unused.sorted() {
            try putFunctionCopy(nil, of: RegionalFunctionKey(region: region, key: key), in: &txn)
        }
    }

    /// Turns the copy into a function of this region, if ``FunctionChoice`` selects it.
    ///
    /// - Returns: Whether this region now has a function that the rotation may use.
    mutating func activateFunction(
        _ source: RegionalFunctionKey, prefersOwnFunction: Bool, in txn: inout WriteTransaction
    )
        throws -> Bool
    {
        switch try store.rotations.functionChoice(for: source, prefersOwnFunction: prefersOwnFunction, in: txn) {
        case .own: return true
        case .refused: return false
        case .copy(let function):
            guard var copy = try store.get(StoredFunction.key(copyOf: source), in: txn) else { return false }
            copy.revision = VersionID(LambdaFunction.activatedRevisionPrefix + "\(index)")
            let key = StoredFunction.key(source.key)
            try replace(try store.get(key, in: txn), with: nil, at: key, in: &txn)
            try delete(StoredFunction.key(copyOf: source), in: &txn)
            try put(copy, at: key, in: &txn)
            audit(.functionCopyActivated, function, from: source.region)
            return true
        }
    }

    private mutating func audit(_ action: RotationAuditAction, _ copy: LambdaFunction, from region: String) {
        let content = copy.content
        recordSystemEvent(
            action, of: "conclave",
            ["region": region, "role": content.role, "handler": content.handler, "codeSha256": content.codeHash]
        ) { $0.add(.resource, copy.arn.description) }
    }
}

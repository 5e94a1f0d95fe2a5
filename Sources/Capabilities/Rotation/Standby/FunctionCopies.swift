internal import ByteCodec
internal import Keyring
package import LMDB
package import Operator
package import Secrets
package import State

/// Queries for the copies that a standby holds of another region's functions.
extension StateStore {
    func functionCopy(_ source: FunctionSource, in txn: borrowing some Transaction & ~Copyable) throws
        -> LambdaFunction?
    {
        try open(tables.functions, key: source.copyRowKey.span.bytes, in: txn).map {
            try LambdaFunction(try decodeFunction(in: $0), of: source.key.account, in: scope)
        }
    }

    package func functionCopyKeys(from region: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> [FunctionKey]
    {
        var keys: [FunctionKey] = []
        let prefix = FunctionSource.copyPrefix(of: region)
        try tables.functions.raw.forEach(prefix: prefix.span.bytes, in: txn) { row, _ in
            keys.append(
                try ByteReader.decode(row.extracting(droppingFirst: prefix.count)) { reader throws(DecodingFailure) in
                    try reader.functionKey()
                })
            return .continue
        }
        return keys
    }

    /// Whether the copy has this version, and does not wait for a key that has become usable.
    package func isFunctionCopyCurrent(_ source: FunctionSource, version: VersionID) throws -> Bool {
        guard let copy = try environment.read({ txn in try functionCopy(source, in: txn) }), copy.revision == version
        else { return false }
        return try copy.content.missingKeyName.flatMap { try usableMaterial(ofAlias: $0, in: source.key.account) }
            == nil
    }

    /// The functions that dormant rotations name. Their copies must stay, even if their region no longer lists them.
    package func functionsOfDormantRotations() throws -> Set<FunctionSource> {
        try withIndex(RotationFunctionGroup.self) { index, _ in
            Set(index.entries.keys.filter(\.isDormant).map(\.source))
        }
    }

    /// Reports the copies from `region` that a promotion could not use.
    package func functionCopyFindings(from region: String) throws -> [Finding] {
        let keys = try environment.read { txn in try functionCopyKeys(from: region, in: txn) }
        return try keys.compactMap { key in
            let source = FunctionSource(region: region, key: key)
            guard let copy = try environment.read({ txn in try functionCopy(source, in: txn) }) else { return nil }
            let subject = "\(copy.arn) from \(region)"
            if let ownFunction = try function(copy.arn) {
                guard try !behavesAlike(ownFunction, copy) else { return nil }
                return Finding(
                    "standby-function-conflict", .warning, subject: subject, owner: .account(key.account),
                    text:
                        "This region's own function differs from the one of that name in \(region). After a promotion, rotations would use this region's.",
                    advice: "Make the two functions equal, or delete this region's: "
                        + AWSCommand.text("lambda", "delete-function", "--function-name", copy.arn.description))
            }
            return copy.content.missingKeyName.map { keyName in
                Finding(
                    "standby-function-key-missing", .warning, subject: subject, owner: .account(key.account),
                    text:
                        "The copy of the function lacks its variables, which need the KMS key \(keyName). Its rotations could not resume after a promotion.",
                    advice: "Give an enabled KMS key the same alias in both regions.", gracePeriod: .seconds(8))
            }
        }
    }

    /// Compares what a rotation runs. Roles are not compared, since each region may have its own.
    private func behavesAlike(_ a: LambdaFunction, _ b: LambdaFunction) throws -> Bool {
        func variables(of function: LambdaFunction) throws -> [String: String]? {
            guard let key = function.content.environmentKey else { return function.content.environment }
            return try key.variables(of: function.arn, in: self)
        }
        guard a.content.handler == b.content.handler, a.content.runtime == b.content.runtime,
            a.content.codeHash == b.content.codeHash
        else { return false }
        return try b.content.missingKeyName != nil || variables(of: a) == variables(of: b)
    }
}

/// Changes the copies of another region's functions. The caller checks that the region may do so.
extension Transition {
    /// Stores one part of an upload. Never overwrites a part, which might belong to a function.
    package mutating func putCopiedCode(_ id: CodeID, part: UInt16, _ bytes: [UInt8], in txn: inout WriteTransaction)
        throws
    {
        guard part < id.partCount, try !tables.code.raw.contains(id.rowKey(part: part).span.bytes, in: txn) else {
            return
        }
        _ = try execute(FunctionCommand.putCode(id, part: part, bytes), in: &txn)
    }

    /// - Parameter copy: Nil deletes the copy.
    package mutating func putFunctionCopy(
        _ copy: StoredFunction?, of source: FunctionSource, in txn: inout WriteTransaction
    ) throws {
        let existingCopy = try storedCopy(source, in: txn)
        // New code must be a pending upload, so that a copy never shares the code of a function.
        if let id = copy?.code, id != existingCopy?.code {
            let alarm = Alarm.upload(id, of: source.key.account).key(at: id.deadline)
            guard try tables.alarms.raw.contains(alarm.span.bytes, in: txn) else {
                throw StoreFailure.rotation(.codeIncomplete)
            }
        }
        try replace(existingCopy, with: copy, at: source.copyRowKey, in: &txn)
    }

    /// Deletes the copies from a region that is no longer paired, except those that a promotion may still need.
    package mutating func removeUnusedFunctionCopies(from region: String, in txn: inout WriteTransaction) throws {
        var unused = Set(try store.functionCopyKeys(from: region, in: txn))
        guard !unused.isEmpty else { return }
        try tables.rotations.raw.forEach(in: txn) { key, sealed in
            let rotation = try store.decodeRotation(
                in: try store.keyring.openRecord(sealed, table: tables.rotations.name, key: key))
            if rotation.isEnabledOrDormant, let source = rotation.functionSource, source.region == region {
                unused.remove(source.key)
            }
            return unused.isEmpty ? .stop : .continue
        }
        for key in unused.sorted() { try putFunctionCopy(nil, of: FunctionSource(region: region, key: key), in: &txn) }
    }

    /// Turns the copy into a function of this region, unless there is one of that name.
    ///
    /// - Returns: Whether this region now has the function.
    mutating func activateFunction(_ source: FunctionSource, in txn: inout WriteTransaction) throws -> Bool {
        guard try store.function(source.key, in: txn) == nil else { return true }
        guard var copy = try storedCopy(source, in: txn),
            try LambdaFunction(copy, of: source.key.account, in: store.scope).content.missingKeyName == nil
        else { return false }
        copy.revision = VersionID("activated-\(index)")
        try delete(tables.functions, key: source.copyRowKey.span.bytes, in: &txn)
        try seal(tables.functions, key: source.key.rowKey.span.bytes, in: &txn) { [copy] in $0.write(copy) }
        return true
    }

    private func storedCopy(_ source: FunctionSource, in txn: borrowing WriteTransaction) throws -> StoredFunction? {
        try store.open(tables.functions, key: source.copyRowKey.span.bytes, in: txn).map(store.decodeFunction(in:))
    }
}

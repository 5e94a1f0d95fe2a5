package import ByteCodec
internal import Crypto
internal import FoundationEssentials
package import KMS
internal import Keyring
package import LMDB
internal import RotationClient
package import Secrets
internal import State

/// A function's settings on their way to a standby region. Its variables are plaintext.
package struct FunctionExport: Equatable, Sendable {
    package let key: FunctionKey
    /// Changes with the function, its followers, and the name and usability of its key. It becomes the copy's revision.
    package let version: VersionID
    /// The name under which the standby looks up the KMS key of the variables; nil if they have none.
    let keyName: String?
    /// A `LambdaFunction.Content` as JSON.
    let content: [UInt8]
}

extension FunctionQueries {
    /// Returns this region's functions that a selected secret names, in order.
    ///
    /// - Parameter isSelected: Receives a secret's number.
    package func list(
        ofSecretsWhere isSelected: (UInt64, borrowing ReadTransaction) throws -> Bool
    ) throws -> [FunctionKey] {
        // Copies the entries, so that the scan does not hold the lock of the table's indexes.
        let entries = try store.withIndex(RotationFunctionGroup.self) { index, _ in index.entries }
        return try store.environment.read { txn in
            var keys: Set<FunctionKey> = []
            for (group, rows) in entries where group.source.region == store.scope.region {
                for row in rows {
                    guard let number = StateKeys.number(decoding: row.key.span.bytes), try isSelected(number, txn)
                    else {
                        continue
                    }
                    keys.insert(group.source.key)
                    break
                }
            }
            return keys.sorted()
        }
    }

    /// Returns a function with the ID of its code; nil if it does not exist.
    ///
    /// - Parameter standbyKeyName: Returns the standby's name for a KMS key, given the function's name for it.
    package func export(_ key: FunctionKey, standbyKeyName: (KeyID, String) throws -> String) throws -> (
        export: FunctionExport, code: CodeID?
    )? {
        guard let function = try function(FunctionARN(key, in: store.scope)) else { return nil }
        var exported = function
        var keyName: String?
        if let environmentKey = function.content.environmentKey, let generation = environmentKey.keyGeneration {
            keyName = try standbyKeyName(generation.key, environmentKey.arn)
            let variables = try environmentKey.variables(of: function.arn, in: store)
            exported.content.environment = variables ?? [:]
            if variables == nil { exported.content.missingKeyName = keyName }
        }
        exported.content.environmentKey = nil
        var followers: String?
        if try function.loginShape(in: store)?.followers != nil {
            // The standby requires each follower, and cannot tell one that is gone from one that is not replicated.
            followers = try existingFollowers(in: exported.content.environment, of: key.account)
            exported.content.environment[LoginFollowers.variable] = followers
        }
        let identity = Array(
            "\(function.revision.rawValue) \(keyName ?? "") \(exported.content.missingKeyName == nil)\(followers ?? "")"
                .utf8)
        let version = VersionID(
            SHA256.hash(identity.span.bytes).bytes.prefix(16).map { String($0, radix: 16) }.joined(separator: "-"))
        return (
            FunctionExport(key: key, version: version, keyName: keyName, content: exported.stored.content),
            function.code
        )
    }

    /// Converts another region's function to this region's copy: moves the ARNs of that region's secrets in its
    /// variables and policy to this region, and encrypts the variables under this region's key.
    ///
    /// - Returns: The copy, and the number of parts of code that it lacks. It keeps the existing copy's code if that is
    ///   the same.
    package func importFunction(_ export: FunctionExport, from region: String) throws -> (
        copy: StoredFunction, missingPartCount: UInt16
    ) {
        let stored = StoredFunction(revision: export.version, code: nil, content: export.content)
        var function = try LambdaFunction(stored, of: export.key.account, in: store.scope)
        let byteCount = function.content.codeByteCount
        guard function.arn.key == export.key, (0..<Int64(FunctionCode.byteCountMax)).contains(byteCount) else {
            throw DecodingFailure.unknownValue
        }
        func withLocalRegion(_ text: String) -> String {
            let prefix = "arn:\(store.scope.partition):secretsmanager:"
            return text.replacing("\(prefix)\(region):", with: "\(prefix)\(store.scope.region):")
        }
        function.content.environment = function.content.environment.mapValues(withLocalRegion)
        for (index, permission) in function.content.permissions.enumerated() {
            function.content.permissions[index].sourceARN = permission.sourceARN.map(withLocalRegion)
        }
        function.content.sourceRegion = region
        if let keyName = export.keyName { try encryptVariables(of: &function, underKeyNamed: keyName) }
        let existingCopy = try store.environment.read { txn in
            try functionCopy(RegionalFunctionKey(region: region, key: export.key), in: txn)
        }
        if existingCopy?.content.codeHash == function.content.codeHash { function.code = existingCopy?.code }
        let partCount = (Int(byteCount) + StateLimits.functionPayloadBytesMax - 1) / StateLimits.functionPayloadBytesMax
        return (function.stored, function.code == nil ? UInt16(partCount) : 0)
    }

    /// Without a usable key, drops the variables and marks the copy. It never falls back to the cluster's key.
    private func encryptVariables(of function: inout LambdaFunction, underKeyNamed keyName: String) throws {
        let variables = function.content.environment
        let account = function.arn.key.account
        function.content.environment = [:]
        guard function.content.missingKeyName == nil, let material = try usableMaterial(ofAlias: keyName, in: account)
        else {
            function.content.missingKeyName = keyName
            return
        }
        function.content.environmentKey = try EnvironmentKey(
            store.scope.kmsARN(account: account, keyName), encrypting: variables, of: function.arn, under: material)
    }

    /// Returns nil unless `name` is the alias of an enabled key.
    func usableMaterial(ofAlias name: String, in account: AccountID) throws -> KeyMaterial? {
        guard name.hasPrefix("alias/") else { return nil }
        do { return try store.kms.material(ofKeyNamed: name, for: account) } catch is KeyFailure { return nil }
    }
}

extension FunctionExport: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        key = try reader.read()
        version = try reader.read()
        keyName = try reader.optionalText(max: StateLimits.kmsKeyIDBytesMax)
        content = try reader.field(max: StateLimits.functionPayloadBytesMax)
    }

    package func write(to bytes: inout some ByteWriter) {
        key.write(to: &bytes)
        bytes.write(version)
        bytes.write(optional: keyName) { $0.write($1) }
        bytes.write(field: content)
    }
}

/// Messages between regions use any ``ByteWriter``, while ``ByteCodable`` writes only to arrays.
extension ByteWriter {
    package mutating func write(_ value: FunctionKey) { value.write(to: &self) }
    package mutating func write(_ value: CodeID) { value.write(to: &self) }
    package mutating func write(_ value: FunctionExport) { value.write(to: &self) }
    package mutating func write(_ value: ReplicatedRotation) { value.write(to: &self) }
}

internal import API
package import Policies
internal import State

/// How a caller wants to use a key: the request attributes that policies and grants can test.
package struct KeyUse: Sendable {
    /// Another service that uses the key on the caller's behalf.
    package struct ViaService: Sendable {
        /// The service name as it appears in host names, such as `secretsmanager`.
        let service: String
        let region: String
        /// Built lazily, since few policies or grants test the context.
        let context: @Sendable () -> EncryptionContext

        package init(_ service: String, in region: String, context: @escaping @Sendable () -> EncryptionContext) {
            self.service = service
            self.region = region
            self.context = context
        }
    }

    /// The encryption context of a direct KMS call.
    var directContext: EncryptionContext?
    var viaService: ViaService?
    /// The alias that the request used to name the key, if any.
    var alias: String?
    /// The scope of the grant being created, for CreateGrant.
    var grant: KeyGrant.Scope?
    /// Operation-specific condition values, keyed by lower-case condition key.
    var conditionValues: [String: ContextValue] = [:]
    /// The type of the key that is used or created. ``KeyCheck`` sets it for an existing key.
    var spec = KeySpec.symmetric
    /// The tags in the request.
    var tags: [TagInput]?
    /// Set if the key is used for a standby replica.
    package var primaryKeys: PrimaryKeys?

    var context: EncryptionContext { viaService?.context() ?? directContext ?? EncryptionContext() }

    package static let contextPrefix = "kms:encryptioncontext:"

    /// Returns the condition values that depend on no more of the key than its type.
    package func value(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.viaAWSService): return .flag(viaService != nil)
        case .known(.calledVia): return viaService.map { .texts(["\($0.service).amazonaws.com"]) }
        case .known(.calledViaFirst), .known(.calledViaLast):
            return viaService.map { .text("\($0.service).amazonaws.com") }
        case .other("kms:viaservice"): return viaService.map { .text("\($0.service).\($0.region).amazonaws.com") }
        case .other("kms:requestalias"): return alias.map { .text($0) }
        case .other("kms:encryptioncontextkeys"):
            return context.pairs.isEmpty ? nil : .texts(context.pairs.map(\.key.rawValue))
        case .other("kms:encryptionalgorithm"):
            return directContext == nil && viaService == nil ? nil : .text(KMSShapes.symmetricDefault)
        case .other("kms:keyspec"), .other("kms:customermasterkeyspec"): return .text(spec.name)
        case .other("kms:keyusage"), .other("kms:customermasterkeyusage"): return .text(spec.usage.rawValue)
        case .other("kms:keyorigin"): return .text("AWS_KMS")
        case .other("kms:multiregion"): return .flag(false)
        case .other(let name) where name.hasPrefix(Self.contextPrefix):
            let values = context.pairs.filter { Self.contextPrefix + $0.key.rawValue.lowercased() == name }.map(\.value)
            return values.count > 1 ? .texts(values) : values.first.map { .text($0) }
        case .other(let name): return conditionValues[name]
        default: return tags?.condition(key)
        }
    }
}

extension KeyUse {
    /// - Parameter context: Nil for a call that neither encrypts nor decrypts.
    package init(context: EncryptionContext?, alias: String? = nil) { self.init(directContext: context, alias: alias) }

    package init(through service: ViaService, alias: String?) { self.init(viaService: service, alias: alias) }

    /// Returns the same use in another region, for the resource of the same name there.
    func inRegion(_ region: String) -> KeyUse {
        var use = self
        use.primaryKeys = nil
        use.directContext = directContext?.inRegion(region)
        use.viaService = viaService.map { via in
            ViaService(via.service, in: region) { via.context().inRegion(region) }
        }
        return use
    }
}

extension EncryptionContext {
    fileprivate func inRegion(_ region: String) -> EncryptionContext {
        EncryptionContext(
            pairs.map { Tag(key: $0.key, value: ResourceName(arn: $0.value)?.inRegion(region).text ?? $0.value) })
    }
}

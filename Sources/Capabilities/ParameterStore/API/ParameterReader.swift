internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import Policies
internal import State

/// Reads parameters for a caller, using its permissions as of the read barrier. Every value is read through
/// ``readValue(_:of:arn:primaryRegion:decrypts:)``.
struct ParameterReader {
    let call: Call
    let permissions: CallerPermissions

    init(_ call: Call, _ permissions: CallerPermissions) {
        self.call = call
        self.permissions = permissions
    }

    /// Returns the reader for one name or ARN of a batch.
    func addressing(_ id: String) throws(APIError) -> ParameterReader {
        ParameterReader(try call.addressing(id.trimmingSpaces), permissions)
    }

    /// No policy can deny an account root access to its own parameters.
    private var isRoot: Bool { call.principal.isSignedWithRootKey }

    func query<Value>(_ body: (borrowing ReadTransaction) throws -> Value) throws(APIError) -> Value {
        try Self.query(call.store, body)
    }

    /// Runs a query on one snapshot of the state. An `APIError` that `body` throws is passed through unchanged.
    static func query<Value>(_ store: StateStore, _ body: (borrowing ReadTransaction) throws -> Value) throws(APIError)
        -> Value
    {
        try store.runQuery { store in
            do { return Result<Value, APIError>.success(try store.environment.read(body)) } catch let error as APIError
            { return .failure(error) }
        }.get()
    }

    /// Runs a query on one parameter after authorizing `action` on it. `body` gets nil if the parameter does not exist.
    func query<Value>(
        _ id: ParameterID, _ arn: String, for action: Action,
        _ body: (ParameterRecord?, borrowing ReadTransaction) throws -> Value
    ) throws(APIError) -> Value {
        let checkItem = try call.items.prepareCheck(of: ItemSelector(.parameter, id.resource))
        return try query { txn in
            let record = try authorizedRecord(id, arn, for: action, in: txn)
            try checkItem?()
            return try body(record, txn)
        }
    }

    // MARK: Authorization

    /// Returns what the caller's policies are evaluated against. The root's are not evaluated.
    func attributes(of record: ParameterRecord, in txn: borrowing ReadTransaction) throws -> ParameterAccessAttributes {
        isRoot ? ParameterAccessAttributes() : try call.store.parameters.accessAttributes(of: record, in: txn)
    }

    /// Returns the parameter after authorizing `action` on it, or nil if it does not exist.
    func authorizedRecord(_ id: ParameterID, _ arn: String, for action: Action, in txn: borrowing ReadTransaction)
        throws
        -> ParameterRecord?
    {
        let record = try call.store.parameters.parameter(id, in: txn)
        let missing = ParameterAccessAttributes()
        let attributes = try record.map { try self.attributes(of: $0, in: txn) } ?? missing
        do throws(APIError) { try require(action, on: arn, attributes) } catch {
            // A caller that would also be denied for a missing parameter gets that error, so the message does not
            // reveal that the parameter exists.
            if attributes != missing { try require(action, on: arn, missing) }
            throw error
        }
        return record
    }

    func require(_ action: Action, on arn: String, _ attributes: ParameterAccessAttributes) throws(APIError) {
        guard !isRoot else { return }
        try permissions.require(
            action,
            on: ResourceDescription(
                name: ResourceName(arn: arn), displayName: arn, primaryRegion: attributes.primaryRegion,
                conditions: attributes.tags.condition(ofParameter:)), call)
    }

    /// - Parameter path: The path as the caller sent it. If it has a trailing slash, policies may name it with or
    ///   without that slash.
    /// - Parameter primaryRegion: Another region in which the listing must also be allowed.
    func authorizeListing(of path: String, isRecursive: Bool, primaryRegion: String? = nil) throws(APIError) {
        guard !isRoot else { return }
        let arn = call.services.scope.parameterARN(account: call.account, path)
        let description = ResourceDescription(
            name: ResourceName(parameterPath: arn), displayName: arn, primaryRegion: primaryRegion
        ) {
            $0 == .recursive ? .flag(isRecursive) : nil
        }
        try permissions.require(.getParametersByPath, on: description, call)
    }

    /// Whether an authorized GetParametersByPath of `path` omits a parameter: because of an explicit Deny, or because
    /// it is a replica whose primary the caller may not list. AWS checks only the path, and would return the parameter.
    func isExcluded(_ id: ParameterID, _ attributes: ParameterAccessAttributes, from path: String, isRecursive: Bool)
        throws(APIError) -> Bool
    {
        guard !isRoot else { return false }
        if let region = attributes.primaryRegion,
            (try? authorizeListing(of: path, isRecursive: isRecursive, primaryRegion: region)) == nil
        {
            return true
        }
        let resource = ParameterResource([id], tags: attributes.tags, primaryRegion: attributes.primaryRegion)
        let check = try AccessCheck(call, permissions, on: .capability(resource)) {
            $0 == .recursive ? .flag(isRecursive) : nil
        }
        for action in [Action.getParametersByPath, .getParameter, .getParameters] where try check.isDenied(action) {
            return true
        }
        return false
    }

    func isAllowed(_ action: Action, on arn: String, _ attributes: ParameterAccessAttributes) -> Bool {
        (try? require(action, on: arn, attributes)) != nil
    }

    /// Whether GetParameter, GetParameters or GetParametersByPath would return the parameter to the caller. KMS
    /// permissions are not checked, since reads without decryption need none.
    func canRead(_ id: ParameterID, _ attributes: ParameterAccessAttributes) throws(APIError) -> Bool {
        let arn = id.arn(in: call.services.scope)
        let path = id.name.path
        if isAllowed(.getParameter, on: arn, attributes) || isAllowed(.getParameters, on: arn, attributes) {
            return true
        }
        let ancestors = path.indices.filter { path[$0] == "/" }.map { String(path[...$0]) }
        for (prefix, isRecursive) in ancestors.suffix(1).map({ ($0, false) }) + ancestors.map({ ($0, true) }) {
            guard (try? authorizeListing(of: prefix, isRecursive: isRecursive)) != nil else { continue }
            if try !isExcluded(id, attributes, from: prefix, isRecursive: isRecursive) { return true }
        }
        return false
    }

    // MARK: Values

    /// Returns the region of a standby replica's primary, if the read may need that region's key checked.
    func primaryRegion(of record: ParameterRecord, decrypts: Bool, in txn: borrowing ReadTransaction) throws -> String?
    {
        decrypts ? try call.store.parameters.primaryRegion(of: record, in: txn) : nil
    }

    /// Returns the text of the `Value` member and audits the read. The caller must already be authorized to read the
    /// parameter.
    ///
    /// - Parameter primaryRegion: From ``primaryRegion(of:decrypts:in:)``, in the snapshot of `record`.
    func readValue(
        _ version: ParameterVersion, of record: ParameterRecord, arn: String, primaryRegion: String?, decrypts: Bool
    )
        throws(APIError) -> SecretBytes
    {
        call.state.audit?.add { $0.add(.resource, arn) }
        guard decrypts || version.settings.type != .secureString else {
            return SecretBytes(utf8: PageTokens.base64(version.value.ciphertext))
        }
        guard !record.withheldVersions.contains(version.number) else { throw .versionWithheld }
        let generation = version.value.generation
        var material: KeyMaterial?
        if let generation {
            material = try call.material(
                of: .key(generation.key), generation, for: .decrypt, parameter: arn, primaryRegion: primaryRegion,
                keyName: version.settings.keyID, permissions
            )
            .material
        }
        let plaintext = try call.store.runQuery { try version.plaintext(of: arn, under: material, $0.keyring) }
        call.state.audit?.add { fields in
            fields.add(.versionRead, String(version.number))
            fields.add(.key, version.value.keyReference)
            if let generation { fields.add(key: .key(generation.key), in: call.services.scope) }
        }
        return plaintext
    }
}

extension APIError {
    static let versionWithheld = APIError(
        .ssm("InvalidKeyId"),
        "The KMS key of this standby replica's primary is disabled or deleted, or has no usable counterpart here. "
            + "'conclave status' in the primary's region shows the cause.")
}

extension ResourceName {
    init?(parameterPath arn: String) {
        if arn.hasSuffix("/") {
            self.init(arn: String(arn.dropLast()), optionalSuffix: "/")
        } else {
            self.init(arn: arn)
        }
    }
}

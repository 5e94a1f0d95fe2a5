internal import API
internal import AWSClient
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// What a plan needs to know of the secret's present rotation.
struct RotationSituation: Sendable {
    /// The function that the caller has named, or else the secret's own.
    private(set) var function: PresentFunction?
    /// Whether the plan must take ``function`` as it is, since the caller has named it or its variables are encrypted.
    private(set) var keepsFunction = false
    /// Whether the caller has named another function than the secret's own.
    private(set) var isSwitching = false
    let boundLogin: BoundLogin?
    /// False until every node can store a binding.
    let canBind: Bool
    /// Whether a rotation has written a password that is not current yet.
    let hasPendingPassword: Bool
    let hasRotated: Bool
    private let refusal: StoreFailure?

    init(of arn: SecretARN, named: LambdaFunction?, hasOptions: Bool, in store: StateStore) throws {
        let address = SecretAddress(key: arn.secretKey, suffix: arn.suffix)
        let record = try store.secrets.record(at: address)
        let rotation = try record.map { try store.rotations.report(of: $0).rotation }
        hasPendingPassword = rotation?.run?.isTest != true && record?.unfinishedVersion != nil
        refusal = record == nil ? .secretNotFound : record?.readOnlyRefusal
        hasRotated = rotation?.lastRotatedAt != nil
        boundLogin = rotation?.settings?.boundLogin
        canBind = try store.level() >= .v0_14
        let source = rotation?.functionSource
        let own = try source.flatMap {
            $0.region == store.scope.region ? try store.functions.function(FunctionARN($0.key, in: store.scope)) : nil
        }
        if let kept = named ?? own.flatMap({ $0.content.environmentKey != nil && !hasOptions ? $0 : nil }) {
            function = try PresentFunction(keeping: kept, in: store)
            keepsFunction = true
            isSwitching = kept.arn.key != own?.arn.key
        } else if let source {
            let content =
                try own?.content ?? store.environment.read { try store.functions.functionCopy(source, in: $0)?.content }
            let userCount = try store.withIndex(RotationFunctionGroup.self) { index, _ in
                index.entries[RotationFunctionGroup(source: source, isDormant: false)]?.count ?? 0
            }
            function = content.map { PresentFunction($0, isUsable: own != nil, isShared: userCount > 1) }
        }
    }

    /// - Throws: For a replica.
    func requireWritable() throws(APIError) -> Self {
        if let refusal { throw APIError(refusal) }
        return self
    }
}

/// The function that rotates a secret now, or did in its former primary region.
struct PresentFunction: Sendable {
    /// The variables that a new function takes over.
    static let settingNames = [
        "PASSWORD_LENGTH", "EXCLUDE_CHARACTERS", "EXCLUDE_NUMBERS", "EXCLUDE_PUNCTUATION", "EXCLUDE_UPPERCASE",
        "EXCLUDE_LOWERCASE", "REQUIRE_EACH_INCLUDED_TYPE", "USERNAME_CHARACTER_LIMIT",
    ]

    let name: String
    let kind: BuiltInFunction?
    /// Nil unless it rotates an application's login. Variables under a KMS key are never copied to a new function.
    private(set) var shape: LoginShape?
    let settings: [String: String]
    /// False for another region's function.
    let isUsable: Bool
    /// Whether it rotates other secrets too.
    let isShared: Bool

    init(_ content: LambdaFunction.Content, isUsable: Bool, isShared: Bool) {
        name = content.name
        kind = BuiltInFunction(handler: content.handler)
        let isReadable = kind?.takesLoginShape == true && content.environmentKey == nil
        shape = isReadable ? try? LoginShape(variables: content.environment) : nil
        settings = content.environment.filter { isReadable && Self.settingNames.contains($0.key) }
        self.isUsable = isUsable
        self.isShared = isShared
    }

    init(keeping function: LambdaFunction, in store: StateStore) throws {
        self.init(function.content, isUsable: true, isShared: true)
        guard kind?.takesLoginShape == true, let key = function.content.environmentKey else { return }
        shape = try key.variables(of: function.arn, in: store).flatMap { try? LoginShape(variables: $0) }
    }
}

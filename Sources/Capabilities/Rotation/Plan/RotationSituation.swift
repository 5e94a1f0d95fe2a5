internal import API
internal import AWSClient
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// What a plan needs to know of the secret's present rotation.
struct RotationSituation: Sendable {
    private(set) var function: PresentFunction?
    /// Whether a rotation has written a password that is not current yet.
    let hasPendingPassword: Bool
    private let refusal: StoreFailure?

    init(of arn: SecretARN, in store: StateStore) throws {
        let address = SecretAddress(key: arn.secretKey, suffix: arn.suffix)
        let record = try store.secrets.record(at: address)
        let rotation = try record.map { try store.rotations.report(of: $0).rotation }
        hasPendingPassword = rotation?.run?.isTest != true && record?.unfinishedVersion != nil
        refusal = record == nil ? .secretNotFound : record?.readOnlyRefusal
        guard let source = rotation?.functionSource else { return }
        let own =
            source.region == store.scope.region
            ? try store.functions.function(FunctionARN(source.key, in: store.scope)) : nil
        let content =
            try own?.content ?? store.environment.read { try store.functions.functionCopy(source, in: $0)?.content }
        let userCount = try store.withIndex(RotationFunctionGroup.self) { index, _ in
            index.entries[RotationFunctionGroup(source: source, isDormant: false)]?.count ?? 0
        }
        function = content.map { PresentFunction($0, isUsable: own != nil, isShared: userCount > 1) }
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
    /// Nil unless it rotates an application's login, and its variables are not under a KMS key.
    let shape: LoginShape?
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
}

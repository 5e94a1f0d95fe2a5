internal import AWSClient
internal import CommandLine
internal import Crypto
internal import JSON
internal import RotationClient

/// A function invocation that this runner has claimed from the cluster.
struct ClaimedInvocation: Sendable {
    /// How long the claim and the credentials remain valid beyond the function's timeout.
    private static let marginSeconds = 30

    let id: String
    /// The event, as JSON.
    let payload: String
    /// Whether this is a dry run, which must not change anything.
    let isDryRun: Bool
    /// What the ID of a revised pending version must begin with; nil if the cluster would not accept one.
    let revisionPrefix: String?
    /// Whether the secret's current version is newer than the pending one.
    let isSecretEdited: Bool
    /// Whether the event names a version of a personal login that this rotation has not generated.
    let isVersionForeign: Bool
    /// The versions that have lost AWSPENDING, and whose password the database may have.
    let abandonedVersionIDs: [String]
    /// The only login that the step may use; nil if the rotation is not bound.
    let boundLogin: BoundLogin?
    let credentials: AccessCredentials
    let claimDeadline: ContinuousClock.Instant

    let functionName: String
    let functionARN: String
    let runtime: String
    let handler: String
    let timeoutSeconds: Int
    let memoryMiB: Int
    /// SHA-256 of the zip, in base64.
    let codeDigest: String
    private(set) var environmentVariables: [String: String] = [:]

    init?(_ json: JSONValue) {
        guard let id = json["Id"]?.text, let payload = json["Payload"]?.text, let function = json["Function"],
            let key = json["Credentials"],
            let name = function["FunctionName"]?.text, let arn = function["FunctionArn"]?.text,
            let timeout = function["Timeout"]?.integer(in: 1...900),
            let memory = function["MemorySize"]?.integer(in: 1...1 << 20),
            let keyID = key["AccessKeyId"]?.text, let secret = key["SecretAccessKey"]?.text
        else { return nil }
        boundLogin = json["BoundLogin"].flatMap { BoundLogin($0) }
        guard boundLogin != nil || json["BoundLogin"] == nil else { return nil }
        self.id = id
        self.payload = payload
        self.functionName = name
        self.functionARN = arn
        timeoutSeconds = timeout
        memoryMiB = memory
        isDryRun = if case .bool(true)? = json["IsTest"] { true } else { false }
        revisionPrefix = json["RevisionPrefix"]?.text
        isSecretEdited = json["IsEdited"] != nil
        isVersionForeign = json["IsForeign"] != nil
        abandonedVersionIDs = json.list("AbandonedVersionIds").compactMap(\.text)
        credentials = AccessCredentials(
            accessKeyID: keyID, secret: SecretBytes(utf8: secret), sessionToken: key["SessionToken"]?.text)
        claimDeadline = .now + .seconds(timeout + Self.marginSeconds)
        runtime = function["Runtime"]?.text ?? ""
        handler = function["Handler"]?.text ?? ""
        codeDigest = function["CodeSha256"]?.text ?? ""
        if case .object(let members)? = function["Environment"]?["Variables"] {
            for member in members { environmentVariables[member.name] = member.value.text }
        }
    }

    /// The ARN of the secret being rotated. Nil for a direct invocation: its caller cannot know the invocation ID
    /// before invoking, and so cannot forge `RotationToken`.
    var rotatedSecretARN: String? {
        guard let event = SecretObject(SecretBytes(utf8: payload)), event.string("RotationToken") == id else {
            return nil
        }
        return event.string("SecretId")
    }

    var rotationStep: String? {
        rotatedSecretARN == nil ? nil : isDryRun ? "check" : SecretObject(SecretBytes(utf8: payload))?.string("Step")
    }

    var timeoutFailure: FunctionFailure {
        FunctionFailure("Sandbox.Timedout", "Task timed out after \(timeoutSeconds).00 seconds")
    }

    /// Reads a Boolean environment variable of the function. Accepts the same spellings of true as AWS's rotation
    /// templates.
    func boolVariable(_ name: String) throws(FunctionFailure) -> Bool? {
        switch environmentVariables[name]?.lowercased() {
        case nil, "": nil
        case "true", "1", "y", "yes": true
        case "false", "0", "n", "no": false
        default: throw .configuration("The function's variable \(name) is neither true nor false.")
        }
    }

    func intVariable(_ name: String, in range: ClosedRange<Int>) throws(FunctionFailure) -> Int? {
        guard let text = environmentVariables[name] else { return nil }
        do { return try SettingParser.number(in: range)(text) } catch {
            throw .configuration("The function's variable \(name) \(error.reason).")
        }
    }
}

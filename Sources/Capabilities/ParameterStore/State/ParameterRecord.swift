internal import ByteCodec
internal import Crypto
internal import State

enum ParameterType: UInt8, CaseIterable, Sendable {
    case string = 1
    case stringList = 2
    case secureString = 3

    var name: String {
        switch self {
        case .string: "String"
        case .stringList: "StringList"
        case .secureString: "SecureString"
        }
    }
}

enum ParameterTier: UInt8, CaseIterable, Sendable {
    case standard = 1
    case advanced = 2

    var name: String { self == .standard ? "Standard" : "Advanced" }
    var charactersMax: Int { self == .standard ? 4_096 : 8_192 }
    /// Maximum number of parameters in this tier for each account.
    var parametersMax: UInt32 { self == .standard ? 10_000 : 100_000 }
}

/// How a value is validated and encrypted. Only the proposer has the plaintext to validate, so a write also carries the
/// previous settings that it read, and `apply` rejects it if they have changed.
struct ParameterSettings: Equatable, Sendable {
    var type: ParameterType
    var tier: ParameterTier
    /// The KMS key of a SecureString, as the caller specified it.
    var keyID: String?
    var allowedPattern: String?
    var dataType: DataType
}

typealias ParameterVersion = GenericParameterVersion<ParameterValue>

/// A version whose value is encrypted, or is plaintext on its way to another region.
struct GenericParameterVersion<Value: Sendable>: Sendable {
    /// Counts from 1, without gaps.
    var number: Int64
    var createdAt: Timestamp
    /// The ARN of the caller.
    var author: String
    var settings: ParameterSettings
    var description: String?
    var policies: [ParameterPolicy]
    var value: Value

    func with<NewValue>(value: NewValue) -> GenericParameterVersion<NewValue> {
        GenericParameterVersion<NewValue>(
            number: number, createdAt: createdAt, author: author, settings: settings, description: description,
            policies: policies, value: value)
    }
}

extension GenericParameterVersion: Equatable where Value: Equatable {}

struct ParameterLabel: Equatable, Sendable {
    let name: String
    var version: Int64
}

/// A parameter with its newest version: one row, which is all that most reads need. Each older version has a row of its
/// own.
package struct ParameterRecord: Equatable, Sendable {
    static let versionsMax: Int64 = 100
    static let labelsPerVersionMax = 10
    static let tagsMax = 50

    let id: ParameterID
    /// A unique number that keys the rows of the parameter's older versions.
    let parameterNumber: UInt64
    /// The log index and time of the last change of any kind, for watchers.
    var changeIndex: UInt64
    var changedAt: Timestamp
    var currentVersion: ParameterVersion
    var labels: [ParameterLabel]
    var tags: [Tag]
    /// The versions of a replica that may not be decrypted, because their key does not match the primary's. Ascending.
    var withheldVersions: [Int64] = []

    /// The numbers of the retained versions.
    var retainedVersions: ClosedRange<Int64> { Self.retainedVersions(upTo: currentVersion.number) }

    static func retainedVersions(upTo newest: Int64) -> ClosedRange<Int64> { max(1, newest - versionsMax + 1)...newest }

    func version(labelled label: String) -> Int64? { labels.first { $0.name == label }?.version }
    func labels(of version: Int64) -> [String] { labels.filter { $0.version == version }.map(\.name) }
}

/// How many parameters an account has.
struct ParameterCounts: Equatable, Sendable {
    var standard: UInt32 = 0
    var advanced: UInt32 = 0

    subscript(tier: ParameterTier) -> UInt32 {
        get { tier == .standard ? standard : advanced }
        set { if tier == .standard { standard = newValue } else { advanced = newValue } }
    }
}

extension Digest {
    /// Computes a write's ``Permit/resourceFingerprint`` from the tags, which are all that policies can test about
    /// these parameters. A missing parameter has no tags.
    init(tagsOfParameters lists: [[Tag]]) {
        var bytes: [UInt8] = []
        for tags in lists { bytes.write(list: tags) { $0.write($1) } }
        self = SHA256.hash(bytes.span.bytes)
    }
}

import Crypto
import Foundation
import KMS
import Keyring
import LMDB
import Replicas
import Rotation
import Secrets
import State

/// Measures the work that every node does for a committed PutSecretValue: decrypting the entry and applying it to the
/// state.
struct ApplyRun {
    struct Outcome {
        var entries = 0
        /// CPU time.
        var nanoseconds: UInt64 = 0
        /// Nil if allocations were not counted.
        var allocations: UInt64?
    }

    private static let valueByteCount = 1_024
    private static let dayMilliseconds: Int64 = 86_400_000
    /// Kept low, so that each secret stays close to the requested number of versions.
    private static let rounds = 8
    /// Matches the number of entries that the apply thread commits at once.
    private static let entriesPerCommit = 512
    /// The capabilities involved in writing a secret.
    private static let schema = Schema([
        KMSState.description,
        SecretsState.description(observers: [RotationSecretObserver(), ReplicasSecretObserver()]),
        RotationState.description,
        ReplicasState.description(),
    ])

    private let store: StateStore
    private let secrets: [SecretReference]
    private let account: AccountID
    private var index: UInt64 = 1
    private var time = Timestamp(millisecondsSince1970: 1_767_225_600_000)

    /// - Parameters:
    ///   - versions: The number of versions that each secret has before and during the run.
    ///   - directory: Where the state is stored.
    init(secrets count: Int, versions: Int, directory: String) throws {
        var configuration = Environment.Configuration(path: directory)
        configuration.durability = .noMetaSync
        store = try StateStore(
            environment: try Environment(configuration), keyring: .forTesting(), scope: ARNScope(region: "eu-north-1"),
            schema: Self.schema)
        guard let account = AccountID("123456789012") else { preconditionFailure("twelve digits are an account") }
        self.account = account
        secrets = (0..<count).map { number in
            guard let name = SecretName("prod/service-\(number)/db"), let suffix = ARNSuffix("AbC123") else {
                preconditionFailure("letters and digits are a name")
            }
            return SecretReference(name: name, suffix: suffix)
        }
        try store.environment.write { txn in try store.passMembership([], level: .newest, at: 1, term: 1, in: &txn) }
        _ = try apply(secrets.map { entry(.createSecret(CreateSecret(secret: $0))) })
        // Fills the deduplication window, so that each new proposal evicts an old one, as on a long-running node.
        for _ in 0..<40 {
            _ = try apply((0..<Self.entriesPerCommit).map { _ in entry(.recordAccess([], day: time.day)) })
        }
        for _ in 0..<versions { _ = try apply(putEntries()) }
        time = time.adding(milliseconds: 2 * Self.dayMilliseconds)
    }

    /// Adds one version to each secret in every round.
    mutating func run() throws -> Outcome {
        var outcome = Outcome()
        for _ in 0..<Self.rounds {
            let part = try apply(putEntries())
            outcome.entries += part.entries
            outcome.nanoseconds += part.nanoseconds
            outcome.allocations = part.allocations.map { $0 + (outcome.allocations ?? 0) }
            // A secret at its version limit can evict only a version that is a day old.
            time = time.adding(milliseconds: Self.dayMilliseconds)
        }
        return outcome
    }

    /// Returns one encrypted PutSecretValue log entry for each secret.
    private func putEntries() -> [[UInt8]] {
        secrets.map { secret in
            var value = Keyring.randomIdentifier()
            value = String(repeating: value, count: Self.valueByteCount / value.utf8.count)
            let id = VersionID(UUID().uuidString.lowercased())
            let context = ValueContext(
                arn: store.scope.arn(account: account, secret).description, versionID: id.rawValue, kind: .string,
                createdAtMilliseconds: time.millisecondsSince1970)
            let bytes = SecretBytes(copying: Array(value.utf8).span.bytes)
            let version = NewVersion(
                id: id, kind: .string, value: store.keyring.encrypt(bytes, for: context),
                fingerprint: SHA256.hash(value.utf8.span.bytes))
            return entry(.putSecretValue(PutSecretValue(secret: secret, version: version)))
        }
    }

    private func entry(_ command: Command) -> [UInt8] {
        let mutation = Mutation(account: account, at: time, keyTerm: store.keyring.currentTerm, command: command)
        return store.keyring.sealLogEntry(mutation.encode().span.bytes)
    }

    /// This thread's CPU time, which excludes time spent waiting for the disk.
    private static var cpuNanoseconds: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    private mutating func apply(_ entries: [[UInt8]]) throws -> Outcome {
        var outcome = Outcome()
        let start = Self.cpuNanoseconds
        let allocationsBefore = MallocCounter.current
        for first in stride(from: 0, to: entries.count, by: Self.entriesPerCommit) {
            try store.environment.write { txn in
                for entry in entries[first..<min(first + Self.entriesPerCommit, entries.count)] {
                    index += 1
                    let outcome = try store.apply(try store.openMutation(entry), at: index, term: 1, in: &txn)
                    if case .failed(let failure) = outcome {
                        preconditionFailure("the state refuses an entry: \(failure)")
                    }
                }
            }
        }
        outcome.entries = entries.count
        if let allocationsBefore, let now = MallocCounter.current { outcome.allocations = now - allocationsBefore }
        outcome.nanoseconds = Self.cpuNanoseconds - start
        return outcome
    }
}

extension ApplyRun.Outcome {
    func cells(versions: Int) -> [String] {
        let perEntry = allocations.map { Report.hundredths(Double($0) / Double(entries)) }
        return [
            "applied PutSecretValue, \(versions) versions", "1 KiB", "",
            Report.whole(Double(entries) / Double(nanoseconds) * 1e9), "", "", "", "",
            "",
            perEntry ?? "",
        ]
    }
}

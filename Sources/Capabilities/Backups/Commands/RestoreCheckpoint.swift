internal import CommandLine
internal import Crypto
internal import Files
internal import FoundationEssentials
internal import Secrets
internal import State

/// Records the secret that a `restore-secret` is writing, so that the same command can finish it after an interruption.
///
/// Only this file identifies a partly restored secret. Any other secret with the name may be a client's, who must not
/// get the values.
struct RestoreCheckpoint: Codable {
    let arn: String
    /// The time that `--at` meant in the first run.
    let atMilliseconds: Int64?

    var point: RestorePoint? { atMilliseconds.map { .time(Timestamp(millisecondsSince1970: $0)) } }

    /// - Parameter options: The command's arguments as they were typed.
    static func path(for options: [String?], in directory: String) -> String {
        let text = Array(options.map { $0 ?? "" }.joined(separator: "\0").utf8)
        return "\(directory)/unfinished-restore-\(SHA256.hash(text.span.bytes).hex.prefix(16)).json"
    }

    static func read(at path: String) -> RestoreCheckpoint? {
        (try? TextFile.read(path)).flatMap { try? JSONDecoder().decode(Self.self, from: Data($0.utf8)) }
    }

    func write(to path: String) throws {
        let content = [UInt8](try JSONEncoder().encode(self))
        try DurableFile.write(content.span.bytes, to: path)
    }

    /// - Returns: Nil if the secret was never created, or has been deleted.
    func partialSecret(in store: StateStore) throws -> WholeSecret? {
        guard case .arn(let arn) = SecretIdentifier(arn, in: store.scope),
            let secret = try store.secrets.wholeSecret(arn.secretKey), secret.arn == arn
        else { return nil }
        return secret
    }
}

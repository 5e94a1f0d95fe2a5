internal import CommandLine
internal import Files
internal import FoundationEssentials
internal import State

/// Records the time that a running undo returns to, in a file that exists until the undo ends.
///
/// A duration such as `10m` means a later time in a second run. That time could lie after the damage, so the second run
/// would restore the damage.
struct UndoCheckpoint: Codable {
    /// How long the same command continues an interrupted undo.
    private static let lifetimeMilliseconds: Int64 = 3_600_000

    /// The options as they were typed.
    let options: [String?]
    let sinceMilliseconds: Int64
    let startedAtMilliseconds: Int64

    var since: Timestamp { Timestamp(millisecondsSince1970: sinceMilliseconds) }

    static func read(in directory: String) -> UndoCheckpoint? {
        (try? TextFile.read(path(in: directory))).flatMap { try? JSONDecoder().decode(Self.self, from: Data($0.utf8)) }
    }

    func isRecent(at now: Timestamp) -> Bool {
        now.millisecondsSince1970 - startedAtMilliseconds < Self.lifetimeMilliseconds
    }

    func write(in directory: String) throws {
        let content = [UInt8](try JSONEncoder().encode(self))
        try DurableFile.write(content.span.bytes, to: Self.path(in: directory))
    }

    static func remove(in directory: String) throws { try DurableFile.remove(path(in: directory)) }

    private static func path(in directory: String) -> String { directory + "/unfinished-undo.json" }
}

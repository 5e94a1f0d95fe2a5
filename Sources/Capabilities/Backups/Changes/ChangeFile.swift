internal import Keyring
internal import State

/// A listed file in the folder of changes.
///
/// From level `v0_11`, the name of a file with content ends in `.SIZE`, so that a listing shows which files are cut.
/// The content is authenticated with the name before that suffix.
struct ChangeFile: Sendable {
    let name: String
    /// The size in the store, if it is known.
    var byteCount: Int?

    var isDamaged: Bool {
        guard let byteCount, let expectedByteCount = Self.split(name)?.byteCount else { return false }
        return byteCount != expectedByteCount
    }

    /// Splits off the size. Returns nil for a name with another suffix, such as that of a temporary file.
    static func split(_ name: String) -> (stem: Substring, byteCount: Int?)? {
        guard let dot = name.utf8.firstIndex(of: UInt8(ascii: ".")) else { return (name[...], nil) }
        return Int(name[dot...].dropFirst()).map { (name[..<dot], $0) }
    }

    /// Returns the names for a reader that gets no sizes. Of the damaged files, it keeps only the segments that were not
    /// shipped again, so that a replay that needs one names it.
    static func namesForReplay(of files: [ChangeFile]) -> [String] {
        var names = files.filter { !$0.isDamaged }.map(\.name)
        for schedule in Set(files.filter(\.isDamaged).compactMap { SnapshotName(of: $0.name) }) {
            let series = BackupSeries(schedule, files: files)
            for segment in series.damagedSegments
            where series.chain(after: segment.firstIndex - 1).last?.lastIndex ?? 0 < segment.lastIndex {
                names.append(segment.text(in: schedule))
            }
        }
        return names
    }

    static func sizeSuffix(_ byteCount: Int?) -> String { byteCount.map { ".\($0)" } ?? "" }
}

extension LogSegment {
    init(opening content: [UInt8], ofChangeFile name: String, with keyring: Keyring) throws(Failure) {
        try self.init(opening: content, named: ChangeFile.split(name).map { String($0.stem) } ?? name, with: keyring)
    }
}

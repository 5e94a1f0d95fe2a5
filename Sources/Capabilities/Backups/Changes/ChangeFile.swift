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

    static func sizeSuffix(_ byteCount: Int?) -> String { byteCount.map { ".\($0)" } ?? "" }
}

extension LogSegment {
    init(opening content: [UInt8], ofChangeFile name: String, with keyring: Keyring) throws(Failure) {
        try self.init(opening: content, named: ChangeFile.split(name).map { String($0.stem) } ?? name, with: keyring)
    }
}

import CLMDB

/// The liblmdb that this process has loaded, which may differ from the one that it was compiled against.
public enum LMDBLibrary {
    /// A sentence that says why the library cannot be used, or nil if it can. CLMDB's shim.c explains the bounds.
    public static var problem: String? {
        let (major, minor, patch) = versionNumbers
        if (major, minor) == (0, 9), (14..<90).contains(patch) { return nil }
        let code = LMDBError.Code.unsupportedLibrary
        return "\(code.meaning); \(code.advice)"
    }

    static var version: String { "\(versionNumbers.major).\(versionNumbers.minor).\(versionNumbers.patch)" }

    private static var versionNumbers: (major: CInt, minor: CInt, patch: CInt) {
        var (major, minor, patch): (CInt, CInt, CInt) = (0, 0, 0)
        mdb_version(&major, &minor, &patch)
        return (major, minor, patch)
    }
}

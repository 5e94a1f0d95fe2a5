import CLMDB

/// The liblmdb that this process has loaded, which may differ from the one that it was compiled against.
public enum LMDBLibrary {
    /// A sentence that says why the library cannot be used, or nil if it can. CLMDB's shim.c explains the bounds.
    public static var problem: String? {
        var (major, minor, patch): (CInt, CInt, CInt) = (0, 0, 0)
        mdb_version(&major, &minor, &patch)
        if (major, minor) == (0, 9), (14..<90).contains(patch) { return nil }
        return "LMDB \(major).\(minor).\(patch) is not supported, since a node needs the file format of LMDB 0.9; "
            + "install a liblmdb from 0.9.14 to 0.9.89, or use the container image"
    }
}

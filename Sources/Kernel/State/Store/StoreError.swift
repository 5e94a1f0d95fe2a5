/// What is wrong with a state on disk, beyond what LMDB and the keyring report. Never a key or a value.
package enum StoreError: Error, Equatable, CustomStringConvertible {
    /// A row that does not decode, or that another row promised and that is not there.
    case corrupted(table: String)
    /// The state belongs to another cluster, partition or region.
    case foreign(what: String, found: String, expected: String)
    /// The tables are laid out as a release has them that came after this one, or before the first.
    case unknownFormat(String)

    package var description: String {
        switch self {
        case .corrupted(let table):
            "the table '\(table)' of the state holds a row that contradicts the rest; restore from a backup or another node"
        case .foreign(let what, let found, let expected):
            "the data directory belongs to \(what) '\(found)', not '\(expected)'; start with the configuration that it was made with"
        case .unknownFormat(let found):
            "the data directory has format \(found), and this version of conclave reads \(FeatureLevel.supportedFormatsText); start the version that wrote it, or a later one"
        }
    }
}

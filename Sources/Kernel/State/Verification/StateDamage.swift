import Keyring
import LMDB

/// The stored state differs from what was written. The cause may name tables, pages and resources, but never a value.
package struct StateDamage: Error, Equatable, CustomStringConvertible {
    /// A clause such as "the rows of the table "policies" do not match its checksum".
    package let cause: String

    package init(cause: String) { self.cause = cause }

    /// - Returns: Nil for an error that an intact state can cause too, such as a full disk.
    package init?(_ error: any Error) {
        switch error {
        case let damage as StateDamage: self = damage
        case let damage as FileDamage: cause = damage.description
        case StoreError.corrupted(let table):
            cause = "a row of the table \"\(table)\" is missing or contradicts the others"
        case KeyringError.notAuthentic, KeyringError.unknownKey: cause = "a row does not decrypt"
        case let error as LMDBError where [.corrupted, .notADatabase, .incompatibleTable].contains(error.code):
            cause = "LMDB cannot read it"
        default: return nil
        }
    }

    package var description: String { "the state file is damaged: \(cause)" }

    /// Runs `body`, and converts any error that indicates damage into a ``StateDamage``.
    package static func translating<Result>(_ body: () throws -> Result) throws -> Result {
        do { return try body() } catch { throw StateDamage(error) ?? error }
    }
}

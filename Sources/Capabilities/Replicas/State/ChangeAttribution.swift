internal import AuditRecords
package import ByteCodec
internal import ParameterStore
internal import Secrets
package import State

/// Who made the changes that one delivery combines, and when. The receiver keeps it only in its log, where an undo
/// reads it. Since ``FeatureLevel/v0_11``.
package struct ChangeAttribution: Equatable, Sendable {
    package enum Author: Equatable, Sendable {
        /// The ARN is nil if it is unknown. A delivery row is not encrypted, so it has only an ARN that the audit
        /// trail has too.
        case caller(String?)
        /// The cluster itself, as when a recovery window ends.
        case system
        /// An operator's undo or restore.
        case restoration
        case several
    }

    fileprivate static let arnBytesMax = 2_048

    package var author: Author
    /// The times of the first and the last change, by the sender's clocks.
    package var firstAt: Timestamp
    package var lastAt: Timestamp

    package init(_ author: Author, at time: Timestamp) {
        self.author = author
        firstAt = time
        lastAt = time
    }

    /// An upper bound of the encoded size.
    package var byteCount: Int { if case .caller(let arn?) = author { 24 + arn.utf8.count } else { 24 } }

    package func followed(by later: ChangeAttribution) -> ChangeAttribution {
        var combined = later
        combined.firstAt = firstAt
        if author != later.author { combined.author = .several }
        return combined
    }
}

extension Mutation {
    /// Nil unless this is a command of secrets or parameters. Those of regions and rotations have no author.
    package var itemAuthor: ChangeAttribution.Author? {
        if let command = command.value as? SecretCommand {
            if case .purgeDeletedSecret = command { return .system }
        } else {
            guard let change = command.parameterChange else { return nil }
            if case .expiration = change.kind { return .system }
        }
        if isRestoration { return .restoration }
        let arn = origin?.callRecord?.fields[.caller]
        return .caller(arn?.utf8.count ?? 0 <= ChangeAttribution.arnBytesMax ? arn : nil)
    }
}

extension Transition {
    /// Returns the attribution for a delivery row that this mutation writes.
    ///
    /// - Parameter pending: The attribution of the row that it replaces.
    func attribution(after pending: ChangeAttribution?) -> ChangeAttribution? {
        guard mutation.level >= .v0_11, let author = mutation.itemAuthor else { return pending }
        let change = ChangeAttribution(author, at: mutation.at)
        return pending?.followed(by: change) ?? change
    }
}

/// Encoded as `author's case | ARN, for a caller | first time | last time`.
extension ChangeAttribution {
    package func write(to writer: inout some ByteWriter) {
        switch author {
        case .caller(let arn):
            writer.write(UInt8(1))
            writer.write(optional: arn) { $0.write($1) }
        case .system: writer.write(UInt8(2))
        case .restoration: writer.write(UInt8(3))
        case .several: writer.write(UInt8(4))
        }
        writer.write(firstAt)
        writer.write(lastAt)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: author = .caller(try reader.optionalText(max: Self.arnBytesMax))
        case 2: author = .system
        case 3: author = .restoration
        case 4: author = .several
        default: throw .unknownValue
        }
        firstAt = try reader.timestamp()
        lastAt = try reader.timestamp()
    }
}

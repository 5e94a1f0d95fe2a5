package import ByteCodec
package import State

/// The result of a command that changes a secret.
package enum SecretAnswer: Equatable, Sendable {
    /// The secret was changed, or needed no change. The response has its ARN and name.
    case secret(SecretARN)
    /// A version was written, or already existed with the same value. The labels are sorted.
    case version(SecretARN, VersionID, stages: [StagingLabel])
    /// The secret was deleted, or will be deleted at `deletionDate`.
    case deletion(SecretARN, deletionDate: Timestamp)
}

extension Outcome {
    package static func secret(_ arn: SecretARN) -> Outcome { .answer(SecretAnswer.secret(arn)) }

    package static func version(_ arn: SecretARN, _ id: VersionID, stages: [StagingLabel]) -> Outcome {
        .answer(SecretAnswer.version(arn, id, stages: stages))
    }

    static func deletion(_ arn: SecretARN, deletionDate: Timestamp) -> Outcome {
        .answer(SecretAnswer.deletion(arn, deletionDate: deletionDate))
    }

    /// Nil if the outcome is not a ``SecretAnswer``.
    package var secretAnswer: SecretAnswer? {
        if case .answer(let answer) = self { answer as? SecretAnswer } else { nil }
    }
}

extension SecretAnswer: StateAnswer {
    private enum Tag: UInt8, CaseIterable {
        case secret = 1
        case version = 2
        case deletion = 3
    }

    package static let tags = Tag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch Tag(rawValue: UInt8(tag)) {
        case .secret: self = .secret(try reader.arn())
        case .version:
            self = .version(
                try reader.arn(), try reader.versionID(),
                stages: try reader.labels(max: StateLimits.totalLabelsPerSecretMax))
        case .deletion: self = .deletion(try reader.arn(), deletionDate: try reader.timestamp())
        case nil: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .secret(let arn):
            bytes.write(Tag.secret.rawValue)
            bytes.write(arn)
        case .version(let arn, let id, let stages):
            bytes.write(Tag.version.rawValue)
            bytes.write(arn)
            bytes.write(id)
            bytes.write(list: stages) { $0.write($1) }
        case .deletion(let arn, let deletionDate):
            bytes.write(Tag.deletion.rawValue)
            bytes.write(arn)
            bytes.write(deletionDate)
        }
    }
}

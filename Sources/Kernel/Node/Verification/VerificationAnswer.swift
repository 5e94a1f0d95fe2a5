/// A node's answer to `conclave cluster verify`. It is encoded as its result, with a further member.
package struct VerificationAnswer: Sendable {
    package let result: VerificationResult
    /// The paths of the files that this verification has rewritten.
    package var repairedFiles: [String] = []
}

extension VerificationAnswer: Codable {
    private enum CodingKeys: CodingKey { case repairedFiles }

    package init(from decoder: any Decoder) throws {
        result = try VerificationResult(from: decoder)
        let container = try decoder.container(keyedBy: CodingKeys.self)
        repairedFiles = try container.decodeIfPresent([String].self, forKey: .repairedFiles) ?? []
    }

    package func encode(to encoder: any Encoder) throws {
        try result.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        if !repairedFiles.isEmpty { try container.encode(repairedFiles, forKey: .repairedFiles) }
    }
}

/// An Amazon Resource Name: `arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE`. Any field may be empty, and only the
/// resource may contain colons. Text is split by bytes, so a combining mark cannot hide a separator.
package struct ARN: Hashable, Sendable, LosslessStringConvertible {
    package var partition: String
    package var service: String
    package var region: String
    package var account: String
    package var resource: String

    /// Fails unless the text has six fields, the first of which is `arn`. A check of the account must then refuse.
    package init?(_ text: String) {
        let fields = Self.fields(ofPattern: text)
        guard fields.count == 6, fields[0] == "arn" else { return nil }
        partition = fields[1]
        service = fields[2]
        region = fields[3]
        account = fields[4]
        resource = fields[5]
    }

    /// Returns the one to six fields of a policy's pattern, which may omit the trailing ones.
    package static func fields(ofPattern text: String) -> [String] { split(text, at: ":", maxSplits: 5) }

    package var description: String { inRegion(region) }

    /// Returns the text of this ARN with another region.
    package func inRegion(_ region: String) -> String { "arn:\(partition):\(service):\(region):\(account):\(resource)" }

    /// The resource, split at colons: `["function", NAME, QUALIFIER]`. Never empty.
    package var resourceFields: [String] { Self.split(resource, at: ":") }

    /// The resource, split at slashes: `["assumed-role", ROLE, SESSION]`. Never empty.
    package var resourcePath: [String] { Self.split(resource, at: "/") }

    /// Returns the rest of the resource; nil unless it starts with `prefix`, such as `secret:`.
    package func resource(after prefix: String) -> String? {
        resource.utf8.starts(with: prefix.utf8) ? String(Substring(resource.utf8.dropFirst(prefix.utf8.count))) : nil
    }

    private static func split(_ text: String, at separator: Unicode.Scalar, maxSplits: Int = .max) -> [String] {
        text.utf8.span.withUnsafeBufferPointer { bytes in
            bytes.split(separator: UInt8(ascii: separator), maxSplits: maxSplits, omittingEmptySubsequences: false)
                .map { String(decoding: UnsafeBufferPointer(rebasing: $0), as: UTF8.self) }
        }
    }
}

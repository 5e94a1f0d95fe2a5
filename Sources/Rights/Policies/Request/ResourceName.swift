internal import Encodings

/// The resource of a request, as policies see it.
package struct ResourceName: Hashable, Sendable {
    /// Either `*`, or an ARN whose first five fields are in lower case, since they are case-insensitive.
    package let text: String
    /// The length of the first five fields, including their colons; 0 for `*`.
    let headByteCount: Int
    /// The 12-digit ID of the account that owns the resource.
    package let account: String
    /// The length of the suffix of ``text`` that a policy may omit.
    private(set) var optionalSuffixByteCount = 0

    /// Fails unless `arn` has the six fields of an ARN.
    ///
    /// - Parameter owner: The owning account, for ARNs that do not include one.
    package init?(arn: String, owner: String? = nil) {
        let bytes = arn.utf8.span
        guard let headByteCount = bytes.lastARNFieldOffset, bytes.begins(with: "arn:".utf8.span) else { return nil }
        let (accountStart, hasCapitals) = bytes.extracting(0..<headByteCount - 1).withUnsafeBufferPointer { head in
            (head.lastIndex(of: UInt8(ascii: ":")).map { $0 + 1 } ?? 0, head.contains(where: PolicyASCII.isCapital))
        }
        text =
            hasCapitals
            ? String(
                decoding: arn.utf8.prefix(headByteCount).map(PolicyASCII.lowerCased)
                    + arn.utf8.dropFirst(headByteCount), as: UTF8.self)
            : arn
        self.headByteCount = headByteCount
        account =
            owner
            ?? bytes.extracting(accountStart..<headByteCount - 1).withUnsafeBufferPointer {
                String(decoding: $0, as: UTF8.self)
            }
    }

    /// Creates a resource with two names, with and without the suffix. A `Resource` or `NotResource` entry matches if
    /// it matches either.
    package init?(arn: String, optionalSuffix: String) {
        guard ResourceName(arn: arn) != nil else { return nil }
        self.init(arn: arn + optionalSuffix)
        optionalSuffixByteCount = optionalSuffix.utf8.count
    }

    /// Returns the name that the resource has in another region.
    package func inRegion(_ region: String) -> ResourceName {
        // The ARNs of IAM and STS have no region.
        guard let arn = ARN(text), !arn.region.isEmpty,
            var name = ResourceName(arn: arn.inRegion(region), owner: account)
        else {
            return self
        }
        name.optionalSuffixByteCount = optionalSuffixByteCount
        return name
    }

    private init(anyOf account: String) {
        text = "*"
        headByteCount = 0
        self.account = account
    }

    /// The resource for actions that have no specific one. Only `Resource: "*"` matches it (iam.md section 2.4).
    package static func any(in account: String) -> ResourceName { ResourceName(anyOf: account) }
}

internal import API
internal import Encodings
package import State

/// The ARN of a function in this region: `arn:aws:lambda:REGION:ACCOUNT:function:NAME`.
package struct FunctionARN: CustomStringConvertible, Sendable {
    static let latest = "$LATEST"
    static let namePattern = ShapePattern(
        "[a-zA-Z0-9-_]+", of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-_"))
    /// The characters allowed in a lookup (Lambda API, `NamespacedFunctionName`), a superset of those allowed in a
    /// function's name.
    private static let allowedCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-_.$")

    package let key: FunctionKey
    /// Functions have only one version, so any qualifier other than `$LATEST` matches nothing.
    var qualifier: String?
    /// The ARN without the qualifier.
    package let description: String

    init(_ key: FunctionKey, in scope: ARNScope) {
        self.key = key
        description = "arn:\(scope.partition):lambda:\(scope.region):\(key.account):function:\(key.name)"
    }

    /// - Parameter account: If given, `text` may also be `NAME` or `ACCOUNT:function:NAME`.
    package init?(_ text: String, of account: AccountID? = nil, in scope: ARNScope) {
        var text = text
        if let account, case let colons = text.utf8.count(where: { $0 == UInt8(ascii: ":") }), colons < 4 {
            text = "arn:\(scope.partition):lambda:\(scope.region):" + (colons < 2 ? "\(account):function:" : "") + text
        }
        guard let arn = ARN(text),
            (arn.partition, arn.service, arn.region) == (scope.partition, "lambda", scope.region),
            case let fields = arn.resourceFields, (2...3).contains(fields.count), fields[0] == "function",
            let owner = AccountID(arn.account),
            fields[1...].allSatisfy({
                (1...128).contains($0.utf8.count) && $0.utf8.allSatisfy(Self.allowedCharacters.contains)
            })
        else { return nil }
        self.init(FunctionKey(account: owner, name: fields[1]), in: scope)
        qualifier = fields.dropFirst(2).first
    }

    var qualified: String { description + (qualifier.map { ":" + $0 } ?? "") }
}

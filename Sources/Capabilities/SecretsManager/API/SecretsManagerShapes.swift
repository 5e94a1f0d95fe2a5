internal import API
internal import Secrets

/// The shapes of AWS's model that only this module's operations use, under the model's names (behaviour 1.6; botocore
/// `2017-10-17`, and 1.44.5 for the newest). All numbers here are AWS's.
extension Shapes {
    static let type = StringShape(0...256)
    /// The list's length is checked by BatchGetSecretValue itself.
    static let secretIDList = StringListShape(element: secretID)

    // Listing
    static let maxResults = IntegerShape(range: 1...100)
    /// The upper limit is checked by BatchGetSecretValue itself.
    static let maxResultsBatch = IntegerShape(range: 1...Int64(Int32.max))
    static let filterKey = StringShape(oneOf: FilterKey.allCases.map(\.rawValue))
    static let filterValues = StringListShape(count: 1...10, element: StringShape(0...512, pattern: .filterValue))
    static let filters = StructureListShape(Filter.self, count: 0...10)
    static let sortBy = StringShape(oneOf: SortBy.allCases.map(\.rawValue))
    static let sortOrder = StringShape(oneOf: SortOrder.allCases.map(\.rawValue))

    // Policies. The length of a document is checked by ``Policies/Policy``.
    static let resourcePolicy = StringShape()
    static let policyName = StringShape(1...64, pattern: .policyName)

    // Random passwords
    static let passwordLength = IntegerShape(range: 1...4096, width: .long)
    static let excludeCharacters = StringShape(0...4096)

    // Deletion. The model has no bounds; 7...30 is the service's own rule.
    static let recoveryWindowInDays = IntegerShape(width: .long)

    static let rotationToken = SecretTextShape(length: 36...256, pattern: .rotationToken)
}

extension ShapePattern {
    /// `FilterValueStringType`.
    static let filterValue = ShapePattern(
        #"^\!?[a-zA-Z0-9 :_@\/\+\=\.\-\!]*$"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + " :_@/+=.-!"),
        allowsEmpty: true)
    /// `RotationTokenType`.
    static let rotationToken = ShapePattern(
        #"^[a-zA-Z0-9\-]+$"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-"))
    /// `PolicyNameType` (model 1.44.5).
    static let policyName = ShapePattern(
        #"[0-9A-Za-z\-\_]+"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-_"))
}

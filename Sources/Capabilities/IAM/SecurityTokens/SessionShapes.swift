internal import API
internal import Access

/// Input constraints from the AWS Security Token Service model (botocore `2011-06-15`). Its validation errors quote the
/// submitted value (iam-api.md 3.4).
enum SessionShapes {
    static let roleARN = StringShape(20...2048)
    static let roleSessionName = StringShape(2...64, pattern: .sessionName)
    static let federatedName = StringShape(2...32, pattern: .sessionName)
    static let sourceIdentity = StringShape(2...256, pattern: .sessionName)
    static let externalID = StringShape(2...1224, pattern: .externalID)
    static let accessKeyID = StringShape(16...128, pattern: .accessKeyID)

    static let policy = StringShape(1...2048)
    static let webIdentityToken = StringShape(4...20_000, isSensitive: true)
    static let policyARNs = QueryList(StructureListShape(PolicyARNInput.self))

    static let tagCountMax = 50
    static let tags = QueryList(StructureListShape(SessionTagInput.self, count: 0...tagCountMax))
    static let transitiveTagKeys = QueryList(StringListShape(count: 0...tagCountMax, element: tagKey))
    static let tagKey = StringShape(1...128, pattern: .tagKey)
    static let tagValue = StringShape(0...256, pattern: .tagValue)

    static let minimumTokenSize = QueryInteger(range: 0...SessionTokens.characterCountMax, isSensitive: false)

    static let serialNumber = StringShape(9...256)
    static let tokenCode = StringShape(6...6, isSensitive: true)

    static func seconds(_ range: ClosedRange<Int>) -> QueryInteger { QueryInteger(range: range, isSensitive: false) }
}

extension ShapePattern {
    private static let nameCharacters = ASCIICharacterSet.alphanumerics + "_+=,.@-"

    fileprivate static let sessionName = ShapePattern(
        #"[\w+=,.@-]*"#, of: ASCIICharacterSet(nameCharacters), allowsEmpty: true)
    fileprivate static let externalID = ShapePattern(
        #"[\w+=,.@:\/-]*"#, of: ASCIICharacterSet(nameCharacters + ":/"), allowsEmpty: true)
    fileprivate static let accessKeyID = ShapePattern(
        #"[\w]*"#, of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_"), allowsEmpty: true)
    fileprivate static let tagKey = ShapePattern(#"[\p{L}\p{Z}\p{N}_.:/=+\-@]+"#) { !$0.isEmpty && isTagText($0) }
    fileprivate static let tagValue = ShapePattern(#"[\p{L}\p{Z}\p{N}_.:/=+\-@]*"#, isTagText)

    /// Accepts Unicode letters, numbers and separators, and a few punctuation characters.
    @Sendable private static func isTagText(_ text: UnsafeRawBufferPointer) -> Bool {
        String(decoding: text, as: UTF8.self).unicodeScalars.allSatisfy { scalar in
            switch scalar.properties.generalCategory {
            case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
                .letterNumber, .otherNumber,
                .spaceSeparator, .lineSeparator, .paragraphSeparator:
                true
            default: "_.:/=+-@".unicodeScalars.contains(scalar)
            }
        }
    }
}

struct PolicyARNInput: InputStructure {
    let arn: String

    init(reading members: inout Members) { arn = members.required("arn", StringShape(20...2048)) }
}

struct SessionTagInput: InputStructure {
    let tag: SessionTag

    init(reading members: inout Members) {
        tag = SessionTag(
            key: members.required("Key", SessionShapes.tagKey), value: members.required("Value", SessionShapes.tagValue)
        )
    }
}

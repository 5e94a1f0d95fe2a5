internal import API
internal import Access

/// The shapes of IAM's model (botocore `2010-05-08`), with AWS's error messages where they are known (iam-api.md 3.4).
enum IAMShapes {
    // Names and paths
    static let name = IAMText(nil, .name)
    static let newUserName = name.withLength(1...64)
    static let newRoleName = name.withLength(1...64)
    /// The name of a new group or policy.
    static let newName = name.withLength(1...128)
    /// The only name whose validation error at AWS quotes the pattern instead of describing the allowed characters.
    static let instanceProfileName = IAMText(1...128, .instanceProfileName)
    static let path = IAMText(1...512, .path)
    static let pathPrefix = IAMText(1...512, .pathPrefix)
    static let arn = IAMText(20...2048)
    static let accountAlias = IAMText(nil, .accountAlias)

    // Access keys
    static let accessKeyID = IAMText(16...128, .accessKeyID)
    static let accessKeyStatus = oneOf(["Active", "Inactive"])

    // Roles and policies
    static let document = IAMText(1...131_072, .document)
    static let description = IAMText(0...1000, .description)
    static let policyDescription = IAMText(0...1000)
    static let maxSessionDuration = QueryInteger(range: 3600...43_200)
    static let versionID = IAMText(nil, .versionID)

    // Tags
    static let tagKey = IAMText(1...128, .tagKey)
    static let tagValue = IAMText(0...256, .tagValue)
    static let tags = QueryList(StructureListShape(IAMTagInput.self, count: 0...50))
    static let tagKeys = {
        var key = tagKey
        key.isNeverNull = true
        return QueryList(StringListShape(count: 0...50, element: key))
    }()

    // OpenID Connect providers
    static let providerURL = IAMText(1...255)
    static let clientID = IAMText(1...255)
    static let clientIDs = QueryList(StringListShape(element: clientID))
    static let thumbprints = QueryList(StringListShape(element: IAMText(40...40)))

    // Lists
    static let marker = IAMText(1...320)
    static let maxItems = QueryInteger(range: 1...1000)

    static func oneOf(_ values: [String]) -> StringShape {
        var shape = StringShape(oneOf: values)
        shape.isSensitive = true
        return shape
    }
}

extension IAMText.Rule {
    private static let wordCharacterSet = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_")
    private static let nameCharacterSet = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_+=,.@-")

    static let name = Self(
        pattern: #"[\w+=,.@-]+"#, message: "It must contain only alphanumeric characters and/or the following: +=,.@_-",
        matches: isName)
    static let instanceProfileName = Self(pattern: #"[\w+=,.@-]+"#, matches: isName)
    static let accessKeyID = Self(pattern: #"[\w]+"#) { !$0.isEmpty && $0.utf8.allSatisfy(wordCharacterSet.contains) }

    @Sendable private static func isName(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy(nameCharacterSet.contains)
    }

    static let path = Self(
        pattern: #"(\u002F)|(\u002F[\u0021-\u007E]+\u002F)"#,
        message: "It must begin and end with / and contain only alphanumeric characters and/or / characters."
    ) { text in
        text == "/"
            || text.utf8.count > 2 && text.hasPrefix("/") && text.hasSuffix("/")
                && text.utf8.allSatisfy { 0x21...0x7E ~= $0 }
    }

    static let pathPrefix = Self(
        pattern: #"\u002F[\u0021-\u007F]*"#,
        message: "It must begin with the / character and contain only alphanumeric characters and/or / characters."
    ) { $0.hasPrefix("/") && $0.utf8.allSatisfy { 0x21...0x7F ~= $0 } }

    /// In addition to matching the pattern, an alias must not look like an account number.
    static let accountAlias = Self(
        pattern: #"^[a-z0-9]([a-z0-9]|-(?!-)){1,61}[a-z0-9]$"#,
        message:
            "It must be a minimum length of 3 characters and maximum length of 63 characters, contain only digits, lowercase letters, and "
            + "hyphens (-), but cannot begin or end with a hyphen."
    ) { text in
        guard 3...63 ~= text.utf8.count else { return false }
        let words = text.split(separator: "-", omittingEmptySubsequences: false)
        let characters = ASCIICharacterSet(ASCIICharacterSet.lowercase + ASCIICharacterSet.digits)
        return words.allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy(characters.contains) }
            && !AccountNumber.isWellFormed(text)
    }

    static let versionID = Self(pattern: #"v[1-9][0-9]*(\.[A-Za-z0-9-]*)?"#) { text in
        // AWS sets no maximum length, and splitting by characters is slow.
        let parts = text.utf8.split(separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        let number = String(decoding: parts[0].dropFirst(), as: UTF8.self)
        let suffixCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-")
        return text.hasPrefix("v") && Int(number).map { "\($0)" == number && $0 > 0 } == true
            && parts.dropFirst().allSatisfy { $0.allSatisfy(suffixCharacters.contains) }
    }

    static let document = Self(
        pattern: #"[\u0009\u000A\u000D\u0020-\u00FF]+"#, message: "It must contain only printable ASCII characters."
    ) { text in
        text.unicodeScalars.allSatisfy { 0x20...0xFF ~= $0.value || $0 == "\t" || $0 == "\n" || $0 == "\r" }
    }
    static let description = Self(pattern: #"[\u0009\u000A\u000D\u0020-\u007E\u00A1-\u00FF]*"#) { text in
        text.unicodeScalars.allSatisfy {
            0x20...0x7E ~= $0.value || 0xA1...0xFF ~= $0.value || $0 == "\t" || $0 == "\n" || $0 == "\r"
        }
    }

    static let tagKey = Self(pattern: #"[\p{L}\p{Z}\p{N}_.:/=+\-@]+"#) { !$0.isEmpty && isTagText($0) }
    static let tagValue = Self(pattern: #"[\p{L}\p{Z}\p{N}_.:/=+\-@]*"#, matches: isTagText)

    @Sendable private static func isTagText(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { scalar in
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

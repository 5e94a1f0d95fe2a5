package import JSON

/// The reason why a policy document is rejected: the violated rule and its location. Quotes only short excerpts of the
/// document.
package struct PolicyError: Error, Equatable, Sendable {
    /// The elements of the language (iam.md section 1).
    package enum Element: String, Sendable {
        case version = "Version"
        case id = "Id"
        case statement = "Statement"
        case sid = "Sid"
        case effect = "Effect"
        case principal = "Principal"
        case notPrincipal = "NotPrincipal"
        case action = "Action"
        case notAction = "NotAction"
        case resource = "Resource"
        case notResource = "NotResource"
        case condition = "Condition"
    }

    package enum Rule: Equatable, Sendable {
        // Errors that make the document impossible to evaluate.
        case notJSON(JSONError)
        /// The element is empty, or has the wrong type or an invalid value.
        case malformed(Element)
        /// A member that is not part of the policy language.
        case unknownElement
        /// Both an element and its negation, such as `Action` and `NotAction`.
        case contradiction(Element)

        // Errors in a document that can be evaluated, but that AWS or Conclave rejects.
        case tooLong(characterCountMax: Int)
        case limitExceeded(Limit)
        /// A character other than tab, line feed, carriage return and U+0020 to U+00FF.
        case forbiddenCharacter
        case missing(Element)
        case prohibited(Element)
        case oldVersion
        /// A condition value that its operator cannot parse.
        case invalidConditionValue
        case duplicateSid
        case invalidResourceFormat(String)
        case invalidPartition(String, resource: String)
        /// An action or a condition key without `service:`.
        case missingServicePrefix
        case tooManyColons
        case invalidServicePrefix(String)
        /// A trust policy names an action that is not about assuming the role.
        case invalidTrustAction
        /// A principal that no caller can match. Code that resolves principals also throws this for one that does not
        /// exist.
        case unsupportedPrincipal(String)
        /// `Allow` with `NotPrincipal`, which would allow all but a few principals.
        case allowWithNotPrincipal
        /// A `Deny` for a service or provider name that cannot exist.
        case unmatchableDenyPrincipal(String)
        /// A trust policy allows anyone with a token from a public issuer. A condition on one of `keys` would restrict
        /// it.
        case openToPublic(provider: String, keys: [String])
        /// A trust policy allows tokens from all issuers through `"Principal": "*"`.
        case openToAllIssuers
        /// A trust policy allows callers because of the absence of a key that none of its providers can supply.
        case unknownProviderKey(String)
    }

    /// Conclave's own limits, far above what policies need, which keep compilation and evaluation cheap.
    package enum Limit: Int, Sendable {
        case statements = 100
        /// Maximum values in one list.
        case values = 500
        /// Maximum bytes in one pattern.
        case patternBytes = 2_048
    }

    /// All numbers are 1-based.
    enum Location: Equatable, Sendable {
        case text(line: Int, column: Int)
        case statement(Int)
    }

    package let rule: Rule
    package let use: PolicyUse
    /// Nil if the error concerns the document as a whole.
    var location: Location?
    /// The offending name or value, if `rule` does not already carry it.
    var offendingText: String?

    package init(_ rule: Rule, in use: PolicyUse) {
        self.rule = rule
        self.use = use
    }
}

extension PolicyError.Location {
    /// - Parameter offset: A byte offset. The resulting column counts characters.
    init(offset: Int, in document: String) {
        var line = 1
        var column = 1
        for byte in document.utf8.prefix(offset) where !UTF8.isContinuation(byte) {
            (line, column) = byte == UInt8(ascii: "\n") ? (line + 1, 1) : (line, column + 1)
        }
        self = .text(line: line, column: column)
    }
}

extension PolicyError.Rule {
    /// The rule's rank among several errors; the lowest is reported. Mirrors AWS, which checks the whole document one
    /// rule at a time (iam-api.md 6.4 and 7.1).
    var reportingRank: Int {
        switch self {
        case .tooLong: 0
        case .notJSON, .malformed, .unknownElement, .contradiction, .limitExceeded, .forbiddenCharacter,
            .missing(.statement), .missing(.effect):
            1
        case .prohibited, .missing(.principal): 2
        case .oldVersion: 3
        case .invalidConditionValue: 4
        case .duplicateSid: 5
        case .missing(.action), .invalidTrustAction: 6
        case .invalidResourceFormat: 7
        case .invalidPartition: 8
        case .missingServicePrefix: 9
        case .tooManyColons: 10
        case .invalidServicePrefix: 11
        case .missing, .unsupportedPrincipal, .allowWithNotPrincipal: 12
        case .unmatchableDenyPrincipal, .openToPublic, .openToAllIssuers, .unknownProviderKey: 13
        }
    }
}

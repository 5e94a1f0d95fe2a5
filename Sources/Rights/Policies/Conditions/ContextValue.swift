/// Looks up a condition key for a request, returning nil if the request has no such key. Called only for keys that a
/// policy names, once per use.
package typealias RequestContext = (ConditionKey) -> ContextValue?

/// The value of a condition key in a request.
package enum ContextValue: Hashable, Sendable {
    /// A single value. Numbers, IP addresses and Booleans are also given as text.
    case text(String)
    /// The values of a multivalued key, even if it currently has one or none.
    case texts([String])
    case time(millisecondsSince1970: Int64)
    /// The values of tags whose keys differ only in case. A decision evaluates each in turn; see ``TagChoices``.
    case tagCaseVariants([String])
    /// A person's e-mail address or its domain, in lower case. Matching ignores case. An unverified address counts as
    /// absent, except in a Deny that names it.
    case emailAddress(String, isVerified: Bool)
    /// The key has a value that is not available, such as a claim that was unreadable or too large to keep. Any
    /// condition on it holds in a Deny and fails in an Allow.
    case unknown

    /// The value as one string; nil for a multivalued key. A time becomes seconds since 1970, which Date conditions
    /// also accept.
    var singleValue: String? {
        switch self {
        case .text(let text): text
        case .emailAddress(let text, let isVerified): isVerified ? text : nil
        case .texts, .tagCaseVariants, .unknown: nil
        case .time(let milliseconds): String(milliseconds / 1_000)
        }
    }
}

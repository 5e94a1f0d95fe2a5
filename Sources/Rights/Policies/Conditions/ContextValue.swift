/// Answers what a policy asks about a request; nil when the request has no such thing. Called only for keys that a policy names, each time
/// that one does.
package typealias RequestContext = (ConditionKey) -> ContextValue?

/// What a request has under a condition key.
package enum ContextValue: Hashable, Sendable {
    /// Also a number, an address, `true` or `false`.
    case text(String)
    /// Of a key that may have several values, even if it has one or none now.
    case texts([String])
    case time(millisecondsSince1970: Int64)
    /// The values of tags whose keys differ only in case. A decision looks at one after the other: see ``TagChoices``.
    case spellings([String])
    /// A person's e-mail address or its domain, in lower case. It matches in any case. An unverified one is absent, except for a Deny that names it.
    case address(String, isVerified: Bool)
    /// The request has a value, which was not kept. Any condition on it is met in a Deny, and none in an Allow.
    case unknown

    /// Its text, unless the key may have several. Of a time, the seconds since 1970, which Date conditions read, too.
    var single: String? {
        switch self {
        case .text(let text): text
        case .address(let text, let isVerified): isVerified ? text : nil
        case .texts, .spellings, .unknown: nil
        case .time(let milliseconds): String(milliseconds / 1_000)
        }
    }
}

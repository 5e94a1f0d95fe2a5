import IdentityProvider

@testable import Access

/// The result of verifying a token: the identity, or AWS's error.
enum WebIdentityVerdict: Equatable {
    case accepted(WebIdentity)
    case refused(code: String, message: String)

    var identity: WebIdentity? { if case .accepted(let identity) = self { identity } else { nil } }
    var message: String? { if case .refused(_, let message) = self { message } else { nil } }

    init(
        _ token: String, keys: String = TokenMaker.defaultKeySet, audiences: [String] = ["other", "sts.amazonaws.com"],
        now: Int64 = TokenMaker.now
    ) throws {
        let keys = try JSONWebKeySet(keys)
        do throws(WebIdentityFailure) {
            self = .accepted(try WebIdentityToken(token, now: now).verify(by: keys, audiences: audiences))
        } catch {
            self = .refused(code: error.code, message: error.message)
        }
    }
}

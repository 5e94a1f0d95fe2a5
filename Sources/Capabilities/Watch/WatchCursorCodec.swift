internal import API
internal import Crypto
internal import Encodings
internal import State

/// Encodes and decodes the watch cursors of one account. A cursor is a log index, which is the same on every node.
///
/// The index would reveal how busy other accounts are, so it is encrypted with a new salt each time, and all cursors
/// have the same length. Like a `NextToken`, a cursor is valid for a day.
struct WatchCursorCodec: Sendable {
    private static let characterCount = 120
    private static let digitCount = 16

    private let tokens: PageTokens
    private let scope: PageTokens.Scope

    /// A cursor is not bound to its caller, whose session may be renewed, and it grants no access.
    init(of account: AccountID, history: [UInt8], _ tokens: PageTokens) {
        self.tokens = tokens
        scope = PageTokens.Scope(
            operation: "Watch", principal: account.description, parameters: [PageTokens.base64(history)])
    }

    func cursor(at index: UInt64, now: Timestamp) -> String {
        let digits = String(index, radix: 16)
        return tokens.token(
            hiding: String(repeating: "0", count: Self.digitCount - digits.utf8.count) + digits, scope, now: now)
    }

    /// - Returns: Nil if the cursor has expired or belongs to another account, cluster or log history.
    /// - Throws: InvalidParameterException if the text is not a well-formed cursor.
    func index(of cursor: String, now: Timestamp) throws(APIError) -> UInt64? {
        guard cursor.utf8.count == Self.characterCount, Base64.decode(cursor.utf8.span.bytes) != nil else {
            throw APIError(
                .invalidParameter,
                "Cursor is not the cursor of an answer. Send the cursor unchanged, or leave it out to get a new one.")
        }
        return (try? tokens.hiddenCursor(in: cursor, scope, now: now)).flatMap { UInt64($0, radix: 16) }
    }
}

package import Identities

extension PolicyHash {
    package static let shape = StringShape(64...64)

    /// Like ``require(_:of:)``, for services other than IAM.
    package static func require(_ expected: String, matches document: String?) throws(APIError) {
        do { try require(expected) { document } } catch { throw APIError(.identity(error.code), error.message) }
    }
}

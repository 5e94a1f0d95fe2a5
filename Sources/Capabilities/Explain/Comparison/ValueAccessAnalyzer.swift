/// Evaluates the reading of one value, with the policies and the KMS key apart, for an ``AccessComparison``.
protocol ValueAccessAnalyzer: AccessAnalyzer {
    /// Whether the value is under a KMS key other than the default one.
    var hasCustomerKey: Bool { get }

    /// A quick test. False if surely no Deny applies to the principal's reads.
    func mayDenyReading(by principal: AnalyzedPrincipal) -> Bool
    /// Whether the policies may allow some call that returns the value. Ignores the key.
    func allowsReading(by principal: AnalyzedPrincipal) -> Bool
    /// Returns the Deny statements that may apply to the calls that return the value.
    func readDenials(of principal: AnalyzedPrincipal) -> [AnalyzedRequest.Denial]
    /// - Returns: Nil if the key never decrypts the value for the principal.
    func decryptionReasons(of principal: AnalyzedPrincipal) throws -> AccessReasons?
    /// Returns the analyzer of an item that has no policy and no key.
    ///
    /// - Parameter name: As grants write it.
    func item(named name: String, withSameTags: Bool) throws -> Self
}

extension ValueAccessAnalyzer {
    func isReadable(by principal: AnalyzedPrincipal) throws -> Bool {
        try allowsReading(by: principal) && decryptionReasons(of: principal) != nil
    }
}

extension String {
    /// A name in the same folder that no policy is likely to single out. In a name without a slash, the folder ends at
    /// the last other separator, as in `staging-db`.
    var siblingName: String {
        let separator = lastIndex(of: "/") ?? lastIndex { "-_.".contains($0) }
        return (separator.map { self[...$0] } ?? "") + "0Zq"
    }
}

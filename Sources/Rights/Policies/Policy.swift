/// A policy document, compiled for its use. Cheap to copy.
package struct Policy: Sendable {
    package let use: PolicyUse
    /// The ARN of a managed policy, which AWS's error messages include.
    package let arn: String?
    let statements: [Statement]
    /// Set for a stored trust policy that names a public issuer without an owner. Such a policy admits nobody.
    package private(set) var suspension: TrustExposure?
    /// A hash of the document, the same on every node; 0 for a policy that is derived from others. It only tells
    /// watchers when to read again, so it need not resist forgery.
    package private(set) var fingerprint: UInt64 = 0

    /// Parses and validates a newly submitted document.
    ///
    /// - Throws: ``PolicyError``, including for documents that could be evaluated but violate a rule.
    package init(_ document: String, for use: PolicyUse, arn: String? = nil) throws(PolicyError) {
        var reader = PolicyReader(use: use, isStored: false)
        statements = try reader.read(document)
        if let violation = reader.violation { throw violation }
        self.use = use
        self.arn = arn
        fingerprint = Self.fnv1a(document)
    }

    /// Parses a stored document. It may have unique IDs as principals, and anything that an earlier release accepted;
    /// such documents must keep their meaning, except for a ``suspension``.
    ///
    /// - Throws: ``PolicyError`` if the document cannot be evaluated. Requests that depend on the policy must then be
    ///   denied.
    package init(stored document: String, for use: PolicyUse, arn: String? = nil) throws(PolicyError) {
        var reader = PolicyReader(use: use, isStored: true)
        let statements = try reader.read(document)
        let suspension = use == .trust ? statements.flatMap(\.publicExposures).first : nil
        self.statements = suspension == nil ? statements : statements.map { $0.isAllow ? $0.withoutPrincipals : $0 }
        self.suspension = suspension
        self.use = use
        self.arn = arn
        fingerprint = Self.fnv1a(document)
    }

    /// Merges two policies of one resource, so that they are evaluated together.
    package init(_ one: Policy, and other: Policy?) {
        use = one.use
        arn = nil
        statements = one.statements + (other?.statements ?? [])
    }

    init(_ statements: [Statement], for use: PolicyUse) {
        self.use = use
        arn = nil
        self.statements = statements
    }

    private static func fnv1a(_ text: String) -> UInt64 {
        text.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    /// All entries of `Principal` and `NotPrincipal`.
    private var principals: Set<PrincipalPattern> { Set(statements.flatMap { $0.principals?.entries ?? [] }) }

    /// The accounts that the document names as principals, also in ARNs.
    package var principalAccounts: Set<String> {
        Set(
            principals.compactMap { principal in
                switch principal {
                case .account(let account): account
                case .identity(let identity): identity.account
                case .everyone, .id, .service, .federated, .unsupported: nil
                }
            })
    }
}

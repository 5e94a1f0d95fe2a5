/// Policies that belong to one user, group or role (iam-api.md 6.1).
extension AccountIdentities {
    /// Adds an inline policy, replacing any with the same name.
    package mutating func putInlinePolicy(_ name: String, _ document: String, on holder: PolicyHolder)
        throws(IdentityFailure)
    {
        var record = try find(holder)
        let policy = InlinePolicy(name: name, document: try PolicyDocument(identityPolicy: document))
        var policies = record.inlinePolicies.filter { $0.name != name }
        policies.append(policy)

        let recordType = type(of: record)
        let documents = policies.map(\.document)
        guard documents.reduce(0, { $0 + $1.characterCount }) <= recordType.inlinePolicySizeMax else {
            throw IdentityFailure(
                .limitExceeded,
                "Maximum policy size of \(recordType.inlinePolicySizeMax) bytes exceeded for \(recordType.kindName) \(record.name)"
            )
        }
        guard documents.fitsInRecord else { throw .documentsTooLong }
        record.inlinePolicies = policies.sorted { SortKey($0.name) < SortKey($1.name) }
        put(record)
    }

    /// - Returns: The holder's and the policy's names as stored, and the document.
    package func inlinePolicy(_ name: String, on holder: PolicyHolder) throws(IdentityFailure) -> (
        holder: String, name: String, document: String
    ) {
        let record = try find(holder)
        let policy = record.inlinePolicies[try inlinePolicyIndex(of: name, on: record)]
        return (record.name, policy.name, policy.document.text)
    }

    package mutating func deleteInlinePolicy(_ name: String, on holder: PolicyHolder) throws(IdentityFailure) {
        var record = try find(holder)
        record.inlinePolicies.remove(at: try inlinePolicyIndex(of: name, on: record))
        put(droppingUnusedMarks(of: record))
    }

    package func inlinePolicyNames(on holder: PolicyHolder, _ request: PageRequest) throws(IdentityFailure) -> Page<
        String
    > {
        Page(request, of: try find(holder).inlinePolicies.map(\.name)) { SortKey($0) }
    }

    private func inlinePolicyIndex(of name: String, on record: any PolicyHolding) throws(IdentityFailure) -> Int {
        guard let position = record.inlinePolicies.firstIndex(where: { $0.name == name }) else {
            throw .notFound("The \(type(of: record).kindName) policy with name \(name) cannot be found.")
        }
        return position
    }
}

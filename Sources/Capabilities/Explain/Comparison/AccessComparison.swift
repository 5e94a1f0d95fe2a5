internal import Identities
internal import Policies

/// Determines who would gain access if a value got another name: who could read the target, although a Deny, an
/// approval or the policy of a KMS key keeps them from the source.
///
/// A reader of the target who merely has no access to the source does not count. Environments have different readers,
/// and handing a value to those of another is the purpose of a copy.
struct AccessComparison<Analyzer: ValueAccessAnalyzer> {
    private let source: Analyzer
    /// A Deny that applies to it too concerns a whole folder or tag.
    private let sourceSibling: Analyzer
    /// Set for a ``Promotion``. A Deny that applies to it too concerns the source's whole environment.
    private let sourceEnvironment: Analyzer?
    private let target: Analyzer
    private let principals: ComparedPrincipals

    /// - Parameter principals: Those of the target's account.
    init(from source: Analyzer, to target: Analyzer, among principals: ComparedPrincipals) throws {
        self.source = source
        sourceSibling = try source.item(named: source.grantName.siblingName, withSameTags: true)
        sourceEnvironment = try Promotion(from: source.grantName, to: target.grantName).map {
            try source.item(named: $0.sourceEnvironment.siblingName, withSameTags: false)
        }
        self.target = target
        self.principals = principals
    }

    var isPromotion: Bool { sourceEnvironment != nil }

    func endedProtections() throws -> [EndedProtection] { try outcome().ended }

    /// - Returns: Also those ``readers()`` for whom no Deny or key ends.
    func outcome() throws -> (ended: [EndedProtection], rightfulReaders: [AnalyzedPrincipal]) {
        var (ended, rightfulReaders): ([EndedProtection], [AnalyzedPrincipal]) = ([], [])
        for reader in try readers() {
            if let protection = try endedDenyOrKey(for: reader) {
                ended.append(protection)
            } else {
                rightfulReaders.append(reader.analyzed)
            }
        }
        return (try ended + endedApprovals(), rightfulReaders)
    }

    /// Returns those who may read the target, and to whom a Deny or a key could apply.
    private func readers() throws -> [ComparedPrincipal] {
        try principals.all(
            named: source.namedPrincipals() + target.namedPrincipals(), source: source.grantName,
            target: target.grantName
        ) { source.hasResourcePolicies || $0.hasDeny }
        .filter { source.hasCustomerKey || source.mayDenyReading(by: $0.analyzed) }
        .filter { try target.isReadable(by: $0.analyzed) }
    }

    // MARK: Denies and keys

    /// A Deny that singles out the source always counts. One on a whole folder or tag counts only for those who would
    /// read the source without it. For the others it repeats that they have no access, as when a role has an Allow on
    /// `shop/*` and a Deny on `payroll/*`. A Deny that separates the environments does not count in a promotion.
    private func endedDenyOrKey(for reader: ComparedPrincipal) throws -> EndedProtection? {
        let principal = reader.analyzed
        let isAllowed = source.allowsReading(by: principal)
        let remaining = target.readDenials(of: principal)
        let allEnded = source.readDenials(of: principal).filter { !remaining.contains(where: $0.hasSameEffect) }
        let onEnvironment = allEnded.isEmpty ? [] : sourceEnvironment?.readDenials(of: principal) ?? []
        let ended = allEnded.filter { !onEnvironment.contains($0) }
        let onFolder = isAllowed || ended.isEmpty ? [] : sourceSibling.readDenials(of: principal)
        if let denial = ended.first(where: { !onFolder.contains($0) }) { return reader.endedDeny(denial) }
        guard isAllowed else {
            if ended.isEmpty, !allEnded.isEmpty { return nil }
            var undenied = principal
            undenied.ignoresDenies = true
            return source.allowsReading(by: undenied) ? reader.endedDeny(ended.first) : nil
        }
        guard source.hasCustomerKey else { return nil }
        if let before = try source.decryptionReasons(of: principal),
            let after = try target.decryptionReasons(of: principal),
            before.restrictions.isSubset(of: after.restrictions)
        {
            return nil
        }
        return EndedProtection(kind: .key, principal: reader.label)
    }

    // MARK: Approvals

    /// An approval ends if the target can be read without any. The node learns a person's teams only when they sign in,
    /// so unless the requesters need an approval for the target too, they are assumed to be in every team.
    private func endedApprovals() throws -> [EndedProtection] {
        // An approval of `admin` is for emergencies, and protects no value in particular.
        let approvals = principals.grants(on: source.grantName).filter { $0.approval != nil && $0.right != .admin }
        guard !approvals.isEmpty else { return [] }
        let grants = principals.grants(on: source.grantName, or: target.grantName)
        let grantsByGrantee = Dictionary(grouping: grants, by: \.grantee)
        let requesters = Set(approvals.map(\.grantee))
        func session(with grantees: [AccessGrant.Grantee], in role: String) throws -> AnalyzedPrincipal? {
            try principals.session(
                in: role, with: grantees.flatMap { grantsByGrantee[$0] ?? [] }.filter { $0.approval == nil })
        }
        func readsOnlyTarget(_ grantees: [AccessGrant.Grantee], in role: String = AccessGrant.roleName) throws -> Bool {
            guard let session = try session(with: grantees, in: role) else { return false }
            return try !source.allowsReading(by: session) && target.isReadable(by: session)
        }

        var ended: [EndedProtection] = []
        let readers = try grantsByGrantee.keys.sorted { $0.label < $1.label }.filter { try readsOnlyTarget([$0]) }
        for requester in requesters.sorted(by: { $0.label < $1.label }) {
            let own = grantsByGrantee[requester] ?? []
            let requestsTarget = own.contains {
                $0.approval != nil && $0.right != .admin && $0.overlaps(target.grantName)
            }
            let approval = approvals.first { $0.grantee == requester }?.label
            var label = readers.contains(requester) ? requester.label : nil
            if label == nil, !requestsTarget {
                let other = readers.first { $0.kind == .team || requester.kind == .team }
                if let other, try readsOnlyTarget([requester, other]) {
                    label = "whoever has the grants of both \(requester.label) and \(other.label)"
                } else if let role = try principals.grantRoles.first(where: { try readsOnlyTarget([requester], in: $0) }
                ) {
                    label = "\(requester.label) in the role \(role)"
                }
            }
            if let label { ended.append(EndedProtection(kind: .approval, principal: label, place: approval)) }
        }
        guard ended.isEmpty else { return ended }
        return try principals.signedInPeople().compactMap { person in
            guard let approval = approvals.first(where: { person.grantees.contains($0.grantee) }),
                try readsOnlyTarget(Array(person.grantees), in: person.role)
            else { return nil }
            return EndedProtection(kind: .approval, principal: person.label, place: approval.label)
        }
    }
}

/// Something that keeps a principal from the source of a copy, but not from its target.
struct EndedProtection {
    enum Kind: String { case deny, approval, key }

    private static let listedMax = 5

    let kind: Kind
    /// Such as `the user bob`.
    let principal: String
    /// The statement or the grant.
    var place: String?

    /// Returns one phrase for each of the first few, or without names one for each kind.
    static func describe(_ all: [EndedProtection], withNames: Bool) -> [(kind: Kind, text: String)] {
        var seen: Set<String> = []
        let phrases = all.map { withNames ? $0 : EndedProtection(kind: $0.kind, principal: "somebody") }
            .map { (kind: $0.kind, text: $0.text) }.filter { seen.insert($0.text).inserted }
        guard phrases.count > listedMax else { return phrases }
        return phrases.prefix(listedMax) + [(phrases[listedMax].kind, "and \(phrases.count - listedMax) more")]
    }

    private var text: String {
        let subject =
            switch kind {
            case .deny: "a Deny"
            case .approval: "an approval"
            case .key: "the KMS key"
            }
        return "\(subject) keeps \(principal) from the source, but not from the target"
            + (place.map { " (\($0))" } ?? "")
    }
}

extension ComparedPrincipal {
    fileprivate func endedDeny(_ denial: AnalyzedRequest.Denial?) -> EndedProtection {
        let locator = analyzed.locator(resourcePolicy: "the source's policy")
        let who = denial?.exceptions.isEmpty == false ? "some calls of \(label)" : label
        return EndedProtection(kind: .deny, principal: who, place: denial.map { locator.location(of: $0.statement) })
    }
}

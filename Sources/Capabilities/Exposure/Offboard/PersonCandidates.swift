internal import CommandLine
internal import API
internal import AccessRequests
internal import AuditRecords
internal import Identities
internal import SignIn

/// A person's names in one session, access request or recorded sign-in.
struct SignInIdentity {
    let subject: String
    let sessionName: String
    /// The verified address, in lower case.
    let address: String?
    var otherNames: [String] = []
}

extension SignInIdentity {
    init(_ person: Person) {
        self.init(
            subject: person.subject, sessionName: person.name, address: person.email,
            otherNames: person.attributes.names)
    }

    init(_ requester: AccessRequestRecord.Person) {
        self.init(subject: requester.subject, sessionName: requester.name, address: requester.email)
    }

    /// Reads the audit record of a sign-in, whose caller ID is `ISSUER:CLIENT:SUBJECT`.
    init?(signIn fields: AuditFields, _ settings: SignInSettings?) {
        guard let id = fields[.callerID], let sessionName = fields[.sourceIdentity] else { return nil }
        let names = fields.values(.callerName)
        let prefix = settings.map { "\($0.issuer):\($0.clientId):" }
        let subject =
            prefix.flatMap { id.hasPrefix($0) ? String(id.trimmingPrefix($0)) : nil }
            ?? names.last { id.hasSuffix(":" + $0) } ?? String(id.split(separator: ":").last ?? "")
        let addressPrefix = "verifiedEmail="
        let address = fields.values(.detail).first { $0.hasPrefix(addressPrefix) }?.dropFirst(addressPrefix.count)
        self.init(subject: subject, sessionName: sessionName, address: address.map(String.init), otherNames: names)
    }
}

/// Collects the people whom a name may mean, and chooses one of them.
struct PersonCandidates: Codable, Sendable {
    struct Candidate: Codable, Sendable {
        /// Nil for a person who is known only by an address in a grant.
        var subject: String?
        var sessionNames: Set<String> = []
        /// The addresses that the provider has verified, in lower case.
        var addresses: Set<String> = []
        /// Names that the person may have chosen.
        var otherNames: Set<String> = []
    }

    /// Bounds the page token.
    private static let countMax = 10
    private static let subjectPrefix = "subject:"

    let name: String
    private let isSubject: Bool
    private var candidates: [Candidate] = []

    init(for text: String) {
        isSubject = text.hasPrefix(Self.subjectPrefix)
        name = String(text.trimmingPrefix(Self.subjectPrefix))
    }

    mutating func add(_ identity: SignInIdentity) {
        let (subject, sessionName) = (identity.subject, identity.sessionName)
        let (address, otherNames) = (identity.address, identity.otherNames)
        var index = candidates.firstIndex { $0.subject == subject }
        if index == nil {
            // Unverified matches are evicted first, so that they cannot displace a verified one.
            let isVerified = subject == name || [sessionName, address].contains { $0.map(isName) == true }
            guard isVerified || otherNames.contains(where: isName) else { return }
            if candidates.count == Self.countMax {
                guard isVerified else { return }
                candidates.remove(at: candidates.lastIndex { !hasVerifiedName($0) } ?? candidates.count - 1)
            }
            index = candidates.count
            candidates.append(Candidate(subject: subject))
        }
        guard let index else { return }
        candidates[index].sessionNames.insert(sessionName)
        if let address { candidates[index].addresses.insert(address) }
        // Records of release 0.9.0 have an address only as the session name.
        if isName(sessionName), name.contains("@") { candidates[index].addresses.insert(name.lowercased()) }
        if candidates[index].otherNames.count < Self.countMax { candidates[index].otherNames.formUnion(otherNames) }
    }

    /// - Returns: Nil if nobody has the name.
    /// - Throws: If the name is ambiguous, or nobody's verified name.
    func choose() throws(CommandFailure) -> Candidate? {
        if let exact = candidates.first(where: { $0.subject == name }) { return exact }
        guard !isSubject, !candidates.isEmpty else { return nil }
        let verified = candidates.filter(hasVerifiedName)
        if verified.count == 1 { return verified[0] }
        let choices = (verified.isEmpty ? candidates : verified).map { candidate in
            let otherNames = candidate.sessionNames.union(candidate.addresses).filter { $0 != candidate.subject }
            return (candidate.subject ?? "")
                + (otherNames.isEmpty ? "" : " (\(otherNames.sorted().joined(separator: ", ")))")
        }
        throw CommandFailure(
            (verified.isEmpty ? "'\(name)' is not a verified name" : "\(verified.count) people are called '\(name)'")
                + "; \(Self.choiceAdvice): \(choices.joined(separator: " or "))")
    }

    /// Part of the refusal of a name that people have, but that identifies nobody for certain. ``KnownPeople`` looks
    /// for it in the answers of older nodes too, so it must not be reworded.
    static let choiceAdvice = "look the person up at the provider, and give their subject"

    private func isName(_ text: String) -> Bool { text.lowercased() == name.lowercased() }

    private func hasVerifiedName(_ candidate: Candidate) -> Bool {
        candidate.subject == name || candidate.sessionNames.union(candidate.addresses).contains(where: isName)
    }
}

extension PersonCandidates.Candidate {
    /// Returns the address of `other` if it is one of this person's, and `other` has a different subject.
    func addressShared(with other: SignInIdentity) -> String? {
        // Records of release 0.9.0 have an address only as the session name.
        let address = other.address ?? other.sessionName.lowercased()
        return other.subject != subject && addresses.contains(address) ? address : nil
    }

    /// A person who has never signed in, as far as the cluster knows.
    init(grantee text: String) {
        if text.contains("@"), !text.hasPrefix("subject:") {
            self.init(sessionNames: [text.lowercased()], addresses: [text.lowercased()])
        } else {
            self.init(subject: String(text.trimmingPrefix("subject:")))
        }
    }
}

internal import API
internal import AccessRequests
internal import Identities

/// The members that make a grant depend on approval.
struct ApprovalInput: InputStructure {
    private let team: String?
    private let teams: [String]?
    private let people: [String]?
    private let maxSeconds: Int64?
    private let rotatesAfter: Bool
    private let showsNames: Bool

    init(reading members: inout Members) {
        team = members.optional("Approvers", GrantShapes.name)
        teams = members.optional("ApproverTeams", GrantShapes.approverNames)
        people = members.optional("ApproverPeople", GrantShapes.approverNames)
        maxSeconds = members.optional("MaxDurationSeconds", GrantShapes.approvalSeconds)
        rotatesAfter = members.flag("RotateAfter")
        showsNames = members.flag("ShowNames")
    }

    /// - Returns: Nil for a grant that needs no approval.
    func validated(for pattern: SecretPattern) throws(APIError) -> AccessGrant.ApprovalTerms? {
        guard let approvers = try approvers() else {
            guard maxSeconds == nil, !rotatesAfter, !showsNames else {
                throw APIError(.validation, "ShowNames, MaxDurationSeconds and RotateAfter need Approvers.")
            }
            return nil
        }
        guard !pattern.hasVariables else {
            throw APIError(.validation, "A grant that needs approval cannot have a variable in its pattern.")
        }
        guard !rotatesAfter || !pattern.isForParameters else {
            throw APIError(.validation, "Parameters have no rotation, so a grant of them cannot ask for one.")
        }
        let terms = AccessGrant.ApprovalTerms(
            approvers: approvers, maxSeconds: maxSeconds ?? GrantShapes.approvalSecondsDefault,
            rotatesAfter: rotatesAfter, showsNames: showsNames)
        guard terms.approvers.utf8.count <= GrantShapes.approversByteCountMax else {
            throw APIError(.validation, "The names of the approvers are too long together. Name fewer.")
        }
        return terms
    }

    private func approvers() throws(APIError) -> [AccessGrant.Grantee]? {
        guard teams != nil || people != nil else { return team.map { [.team($0)] } }
        guard team == nil, maxSeconds != nil else {
            throw APIError(
                .validation, "Give ApproverTeams and ApproverPeople with MaxDurationSeconds, and no Approvers.")
        }
        var approvers: [AccessGrant.Grantee] = []
        for name in teams ?? [] { approvers.append(try AccessGrant.Grantee(.team, input: name)) }
        for name in people ?? [] { approvers.append(try AccessGrant.Grantee(.person, input: name)) }
        guard (1...GrantShapes.approverCountMax).contains(approvers.count) else {
            throw APIError(.validation, "Name 1 to \(GrantShapes.approverCountMax) teams and people as approvers.")
        }
        return approvers
    }
}

extension AccessGrant {
    /// The terms of a grant that counts only after an approved request. Their JSON is stored; the optional members are
    /// written from feature level 10 on.
    package struct ApprovalTerms: Codable, Equatable, Sendable {
        /// The team whose members approve; with an ``approverList``, that list in words.
        package let approvers: String
        /// The teams and people who approve. Nil if that is a single team.
        package private(set) var approverList: [Grantee]?
        package let maxSeconds: Int64
        /// Whether the secrets that were read are rotated when the access ends.
        package let rotatesAfter: Bool
        /// True or nil.
        private let namesVisible: Bool?

        /// - Parameter approvers: A team.
        package init(approvers: String, maxSeconds: Int64, rotatesAfter: Bool, showsNames: Bool = false) {
            self.approvers = approvers
            self.maxSeconds = maxSeconds
            self.rotatesAfter = rotatesAfter
            namesVisible = showsNames ? true : nil
        }

        /// The order of the approvers and their repetition do not matter, so that repeating a grant changes nothing.
        package init(approvers: [Grantee], maxSeconds: Int64, rotatesAfter: Bool, showsNames: Bool = false) {
            var list: [Grantee] = []
            for approver in approvers where !list.contains(where: approver.isSame) { list.append(approver) }
            list.sort { $0.label.utf8.lexicographicallyPrecedes($1.label.utf8) }
            let isSingleTeam = list.map(\.kind) == [.team]
            self.init(
                approvers: isSingleTeam ? list[0].name : list.map(\.label).joined(separator: " or "),
                maxSeconds: maxSeconds, rotatesAfter: rotatesAfter, showsNames: showsNames)
            approverList = isSingleTeam ? nil : list
        }

        package var allApprovers: [Grantee] { approverList ?? [.team(approvers)] }

        /// Whether the grantees may see the names that the grant matches, without an approval.
        package var showsNames: Bool { namesVisible == true }

        /// Whether a requester's text selects these terms: it is ``approvers``, or the name of one of them.
        package func hasApprover(named text: String) -> Bool {
            text == approvers || allApprovers.contains { $0 == .team(text) || $0 == Grantee(person: text) }
        }
    }
}

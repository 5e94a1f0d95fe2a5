internal import Crypto
internal import RotationClient

extension RotationPlanner {
    /// Records the addresses and the members that the caller has confirmed, and refuses a value whose application would
    /// not log in alike after a rotation. An unchanged set-up goes on after a leak, or if it has rotated without
    /// addresses.
    ///
    /// - Parameter leftAlone: The members that are not for this login, each as `SECRET#MEMBER`.
    func confirmPlaces(of shape: inout LoginShape, hasAdministrator: Bool, leftAlone: [String]) throws(LoginRefusal) {
        guard !situation.keepsFunction else { return }
        let isUnchanged = present?.shape == shape && !input.hasOptions
        if isUnchanged, input.isForced || shape.addresses == nil && situation.hasRotated { return }
        let login = try shape.read(value)
        let alternates = hasAdministrator && login.engine != .valkey
        if isUnchanged, shape.addresses == nil { return try shape.checkOtherPlaces(in: value, alternates: alternates) }
        shape.addresses = present?.shape?.addresses
        // The function's variable separates addresses by spaces, and a plan shows them.
        guard input.sameDatabase.allSatisfy(LoginParts.isAddress) else {
            throw LoginRefusal(.address, "An address of the same database must be HOST[:PORT], as the plan prints it.")
        }
        if !input.sameDatabase.isEmpty { shape.confirm(addresses: input.sameDatabase, of: login) }

        for member in shape.unconfirmedMembers(in: value, alternates: alternates)
        where leftAlone.contains("\(name)#\(member)") || present?.shape?.sources.ignored.contains(member) == true {
            shape.sources.ignore(member)
        }
        try shape.checkUsersAgree(in: value)
        try shape.checkOtherPlaces(in: value, alternates: alternates)
        if alternates { try shape.checkURLsNameDatabase(in: value) }

        if alternates, let members = NamedValues(membersOf: value) {
            shape.sources.userCopies += shape.userURLs(in: members, of: login).map(\.name).filter {
                !shape.sources.userCopies.contains($0) && !$0.contains(",")
            }
        }
        // A plain JSON login keeps a function without variables.
        if shape.addresses == nil, !shape.variables.isEmpty { shape.confirm(addresses: [], of: login) }
    }
}

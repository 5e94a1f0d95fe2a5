internal import API
internal import RotationClient
internal import Secrets
internal import State

extension RotationPlanner {
    /// Searches the account, with the names that the caller or an earlier set-up has ruled out.
    mutating func findCopies(_ shape: inout LoginShape) async throws {
        if !situation.keepsFunction {
            shape.notCopies = Set((present?.shape?.notCopies ?? []) + input.notCopies).sorted()
        } else if !Set(input.notCopies).isSubset(of: shape.notCopies) {
            throw LoginRefusal(
                .rights,
                "A function that you name cannot remember that something is no copy. Leave the function out, or add the "
                    + "names to its variable LOGIN_NOT_COPIES, one on each line.")
        }
        result.copySearch = try await secrets.searchCopies(of: result.arn.secretKey, planned: shape)
    }

    /// Refuses the planned login if another rotation has taken it over.
    func refuseTakenLogin(_ shape: LoginShape) async throws {
        let address = SecretAddress(key: result.arn.secretKey, suffix: result.arn.suffix)
        guard situation.boundLogin != nil,
            let record = try await secrets.perform({ try $0.read { try $0.secrets.record(at: address) } })
        else { return }
        let refusal = try await secrets.perform { [binding = result.binding] in
            try $0.takeoverRefusal(of: record, planned: binding, shape: shape)
        }
        if let refusal { throw LoginRefusal(.takenOver, refusal) }
    }

    /// Refuses a set-up while a copy would stop working. An unchanged one only lists its copies, so that the caller can
    /// go on after a leak, unless nothing shows which of two rotations owns the login.
    func refuseCopies(isUnchanged: Bool) throws(LoginRefusal) {
        let copies = told(isUnchanged ? dependants : unfollowedCopies)
        if let rival = copies.first(where: \.rotates), !isUnchanged || situation.canBind && situation.boundLogin == nil
        {
            let name = result.copySearch.copies.contains(rival) ? rival.name : "Another secret"
            throw LoginRefusal(.copies, "\(name) has this login and rotates too, so each would lock the other out.")
        }
        guard isUnchanged || copies.isEmpty else {
            throw LoginRefusal(.copies, "The login has copies, which a rotation would lock out.")
        }
    }

    /// Adds what the caller may learn of the search to the finished plan.
    mutating func reportCopies() async throws {
        if result.status == .unchanged, result.login == nil, present?.kind?.takesLoginShape == true {
            result.copySearch = try await secrets.searchCopies(of: result.arn.secretKey, planned: nil)
        }
        guard result.status != .refused || result.refusal?.code == .copies else { return }
        let (readable, use) = (result.copySearch.copies, result.copySearch.use)
        let ended = input.endsPrevious ? use.dependantsOfEnding().copies.filter { !isFollower($0) } : dependants
        let blocking = told(result.status == .unchanged ? ended : unfollowedCopies)
        result.copies = readable.filter(Set(blocking).contains).map(\.description)
        result.unreadableCopyCount = blocking.count - result.copies.count
        result.possibleCopies = readable.filter { !$0.isCertain }.map(\.description)
        let others = readable.filter { $0.isCertain && !isFollower($0) && !result.copies.contains($0.description) }
        for (isEnded, text) in [
            (false, "A later rotation will wait for these copies"), (true, "These copies have a login that has ended"),
        ] {
            let names = others.filter { ($0.age == .ended) == isEnded }.map(\.description)
            if !names.isEmpty { result.notes.append("\(text): \(names.joined(separator: ", ")).") }
        }
        if result.status != .refused { reportHolders() }
        guard result.status == .ready else { return }
        let name = result.arn.secretKey.name.rawValue
        if situation.boundLogin == nil, !LoginDetection.mayBeLogin(value, named: name) {
            result.notes.append(
                "Programs that are running now may not hold this login, since its name does not suggest a password. "
                    + "Restart them after the first rotation. To list the readers, run: conclave secret usage \(name)")
        }
        result.notes.append(
            "The search for copies covers this account's secrets and parameters in this region, and no file or other system."
                + (use.unsearchedCount == 0 ? "" : " The node could not decrypt \(use.unsearchedCount) of them."))
    }

    private mutating func reportHolders() {
        var use = result.copySearch.use
        if result.status == .ready, use.ending != nil, let login = result.login {
            use.ending = login.keepsCurrentLogin ? .previous : .current
        }
        let readable = Set(result.copySearch.copies.map(\.arn) + [result.arn.description])
        if !use.hasPassedCheck { use.keepHolders { readable.contains($0.arn) } }
        let dependants = input.endsPrevious ? use.dependantsOfEnding() : use.dependants(for: .manual)
        result.holders = HolderReport(of: use, dependants, namesHolders: true)
    }

    private var dependants: [PasswordCopy] {
        result.copySearch.use.dependants(for: .manual).copies.filter { $0.obstacle != nil || !isFollower($0) }
    }

    /// The copies that any rotation of the planned set-up would end. None stops the repair of an unfinished rotation.
    private var unfollowedCopies: [PasswordCopy] {
        guard !situation.hasPendingPassword else { return [] }
        return result.copySearch.use.copies.filter { $0.isCertain && $0.age != .ended && !isFollower($0) }
    }

    private func isFollower(_ copy: PasswordCopy) -> Bool {
        result.followers.live.contains { $0.name == copy.name } || result.followers.unreadable.contains(copy.name)
    }

    /// Leaves out the copies whose existence the caller must not learn.
    private func told(_ copies: [PasswordCopy]) -> [PasswordCopy] {
        result.copySearch.use.hasPassedCheck ? copies : copies.filter(Set(result.copySearch.copies).contains)
    }
}

extension ReadableSecrets {
    /// Searches as the node, and then authorizes and audits only the matches.
    fileprivate func searchCopies(of secret: SecretKey, planned: LoginShape?) async throws -> CopySearchResult {
        try await perform { call in
            guard let source = call.services.state.loginUses else { return .now(CopySearchResult()) }
            return try call.loginUse(of: secret, planned: planned).flatMap { use in
                var result = CopySearchResult(use: use)
                var isReadable: [String: Bool] = [:]
                for copy in use.copies.filter(\.canFollow) + use.copies.filter({ !$0.canFollow })
                where result.copies.count < CopySearchResult.listedCountMax
                    && isReadable.count < CopySearchResult.authorizedCountMax
                {
                    isReadable[copy.arn] = isReadable[copy.arn] ?? source.authorizeRead(of: copy, call)
                    if isReadable[copy.arn] == true { result.copies.append(copy) }
                }
                return .now(result)
            }
        }
    }
}

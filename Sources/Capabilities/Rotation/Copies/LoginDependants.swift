internal import CommandLine
internal import Encodings
package import Secrets

/// Running programs that have a login, through its own secret or any other value.
package struct LoginHolder: Sendable {
    package let hold: Hold
    /// The held versions that have one of the secret's passwords.
    package var values: [PasswordCopy]

    package func has(_ age: PasswordCopy.Age?) -> Bool { values.contains { $0.age == age } }
}

extension Hold {
    /// Of another account's holder, the owner of a secret or parameter learns only that account.
    func shown(toOwnerOf item: String) -> Hold {
        guard let arn = ARN(caller), arn.account != ARN(item)?.account else { return self }
        var hold = self
        (hold.host, hold.program) = ("(another account)", "a program")
        hold.caller = "arn:\(arn.partition):iam::\(arn.account):root"
        return hold
    }
}

extension [LoginHolder] {
    package var processCount: Int { reduce(0) { $0 + $1.hold.count } }

    /// Names the first few, like `gunicorn on web-1 (2 processes)`.
    package var summary: String {
        let listed = prefix(5).map(\.hold).map {
            "\($0.program) on \($0.host)".asOneLine + ($0.count > 1 ? " (\($0.count) processes)" : "")
        }
        let restCount = Array(dropFirst(listed.count)).processCount
        return (listed + (restCount > 0 ? ["\(restCount) more"] : [])).joined(separator: ", ")
    }
}

/// What the next rotation of a secret would lock out.
package struct LoginDependants: Sendable {
    /// Why the rotation starts, which decides what it waits for.
    package enum Purpose: Equatable, Sendable {
        case schedule
        /// Waits for no follower, since such a rotation is how a follower catches up.
        case manual
        /// Nor for people, CI jobs, and the copies with these ARNs, since any of them may be the leak.
        case endingLogin(ignoredCopies: Set<String>)
        case forced
    }

    package var copies: [PasswordCopy] = []
    package var holders: [LoginHolder] = []
    package var readers: [String] = []
    /// False while further holders may exist.
    package var isComplete = true

    /// Whether the rotation may start.
    package var isEmpty: Bool { copies.isEmpty && holders.isEmpty && readers.isEmpty && isComplete }

    /// Returns what the rotation waits for, each as the object of "waits for".
    package func phrases(namingHolders: Bool) -> [String] {
        let programs = namingHolders ? holders.summary : holders.processCount.counted("running program")
        let readerNames =
            namingHolders && readers.count <= 5 ? readers.joined(separator: ", ") : readers.count.counted("caller")
        return [
            holders.isEmpty ? nil : "a restart or the end of \(programs)",
            copies.isEmpty ? nil : "the removal of the login from \(copies.count.counted("other value"))",
            isComplete ? nil : "running programs to report again, since a node has started or does not answer",
            readers.isEmpty
                ? nil : "a read of the new login by \(readerNames), for at most ten minutes after the rotation",
        ].compactMap { $0 }
    }
}

extension LoginUse {
    package func dependants(for purpose: LoginDependants.Purpose) -> LoginDependants {
        guard let ending, purpose != .forced else { return LoginDependants(readers: purpose == .forced ? [] : readers) }
        var result = LoginDependants(readers: readers, isComplete: areHoldersComplete || endedLogin == nil)
        // Two rotations of one login end each other's passwords, so a copy that rotates itself always counts.
        result.copies = copies.filter {
            $0.isCertain && (purpose == .schedule || !$0.follows)
                && ($0.age == .current ? $0.rotates || ending == .current && !$0.follows : $0.age == ending)
        }
        // With one user nobody can move first, so following at once is the best that a program can do.
        result.holders = holders.filter { $0.has(endedLogin) && !(ending == .current && $0.hold.followsAtOnce) }
        if case .endingLogin(let ignoredCopies) = purpose {
            result.copies.removeAll { ignoredCopies.contains($0.arn) }
            result.holders.removeAll { $0.hold.callerKind != .application }
        }
        return result
    }

    /// Returns what all rotations of `EndPrevious` would lock out if they did not wait.
    func dependantsOfEnding() -> LoginDependants {
        var result = dependants(for: .endingLogin(ignoredCopies: []))
        guard ending != .current else { return result }
        var later = self
        later.ending = .current
        let last = later.dependants(for: .endingLogin(ignoredCopies: []))
        let listed = Set(result.holders.map(\.hold))
        result.copies += last.copies.filter { [copies = Set(result.copies)] in !copies.contains($0) }
        result.holders += last.holders.filter { !listed.contains($0.hold) }
        return result
    }

    /// Finds the programs that hold one of ``heldVersions``.
    package mutating func addHolders(from holds: ClusterHolds) {
        var seen: Set<Hold> = []
        areHoldersComplete = holds.isComplete
        holders = Set(heldVersions.keys.map(\.arn)).sorted().flatMap { holds.byARN[$0] ?? [] }.compactMap { hold in
            let values = hold.versions.flatMap { heldVersions[$0] ?? [] }
            guard let item = values.first?.arn, seen.insert(hold).inserted else { return nil }
            return LoginHolder(hold: hold.shown(toOwnerOf: item), values: values)
        }
    }

    /// Drops the matches that a caller must not learn of, since they could confirm a guessed password.
    package mutating func keepHolders(where isTold: (PasswordCopy) -> Bool) {
        for index in holders.indices { holders[index].values.removeAll { !isTold($0) } }
        holders.removeAll(where: \.values.isEmpty)
    }
}

internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import RotationClient

/// `secret rotate --end-previous`: the cluster starts the rotations, and the command only watches them.
extension SecretRotate {
    /// How long a node may answer without a request that the cluster has stored.
    private static let lagMax = Duration.seconds(30)

    /// Returns DescribeRotation's `EndPrevious`. Nil without `--resume`, and for a follower.
    func requestToResume(of name: String, _ secret: SingleSecretClient) async throws -> JSONValue? {
        guard resume else { return nil }
        let status = try await secret.client.callConclave("DescribeRotation", ["SecretId": secret.id])
        guard status["Owner"] == nil else { return nil }
        guard let request = status["EndPrevious"], request["OldLogin"]?.text != "givenUp" else {
            throw CommandFailure("\(name) has no request to resume. To end its logins, leave out --resume.")
        }
        return request
    }

    /// Returns the token of the last rotation, and the notes of its steps, once the old login has ended.
    ///
    /// - Parameter requestDate: Nil if the node did not know `EndPrevious`.
    func waitForEnd(
        of name: String, since requestDate: JSONValue?, _ waiter: RotationWaiter, _ secret: SingleSecretClient,
        timeoutSeconds: Int?
    ) async throws -> (token: String, notes: String?) {
        guard let requestedAt = requestDate?.seconds else {
            throw CommandFailure(
                "A node of an older release has started a single rotation instead. Finish the upgrade, and run this "
                    + "command again.")
        }
        var wait = EndingWait(timeoutSeconds: timeoutSeconds)
        let start = ContinuousClock.now
        var missingSince: ContinuousClock.Instant?
        while true {
            let status = try await rotationStatus(secret)
            // An answer from before the request proves nothing.
            let ending = status?["EndPrevious"].flatMap { $0["RequestDate"]?.seconds ?? 0 >= requestedAt ? $0 : nil }
            let oldLogin = ending?["OldLogin"]?.text
            missingSince = status != nil && ending == nil ? missingSince ?? .now : nil
            if let missingSince, .now - missingSince > Self.lagMax {
                throw CommandFailure("The cluster has lost the request, as in a restore or a promotion. Repeat it.")
            }
            if let status, ending != nil {
                let lastToken = status.list("Events").last { $0["Kind"]?.text == "succeeded" }?["VersionId"]?.text
                if oldLogin == "ended" {
                    return (lastToken ?? "", lastToken.flatMap { waiter.notes(of: $0, in: status) })
                }
                guard oldLogin != "givenUp" else { throw CommandFailure("The cluster has given the request up.") }
                if let token = status["VersionId"]?.text, status.list("Events").last?["Kind"]?.text != "testStarted" {
                    do {
                        try await waiter.wait(
                            for: token, timeoutSeconds: timeoutSeconds ?? RotationWaiter.defaultTimeoutSeconds
                        ) { Interruption.isRequested }
                    } catch {
                        // A rotation that was withdrawn for a new holder starts again by itself.
                        guard try await rotationStatus(secret)?.isWithdrawn(token) == true else { throw error }
                    }
                    continue
                }
                guard status["State"]?.text != "off", !RotationWaiter.isHeldBack(status) else {
                    throw CommandFailure(
                        "Its rotation is off or held back; 'conclave rotation show \(name)\(ConnectionFlags().suffix)' says why."
                    )
                }
            }
            let obstacles = status.map(RotationObstacles.init) ?? RotationObstacles()
            guard !Interruption.isRequested, wait.continues(for: name, obstacles) else {
                throw CommandFailure(EndingWait.advice(for: name, obstacles))
            }
            try await Task.sleep(for: min(.milliseconds(100) + (.now - start) / 10, .seconds(1)))
        }
    }

    /// Returns whether the login from before the command still works, and a sentence for the result.
    func reportOldLogin(of name: String, _ secret: SingleSecretClient) async -> (works: Bool?, text: String) {
        let command = "'conclave secret rotate \(name) --end-previous\(ConnectionFlags().suffix)'"
        guard let status = try? await rotationStatus(secret, listsDependants: endPrevious) else {
            return endPrevious ? (false, "") : (nil, " A previous login may still work; after a leak, run \(command).")
        }
        guard case .bool(let works)? = status["PreviousLoginWorks"] else {
            return (
                nil, endPrevious ? " Your function has rotated it twice; check that this has ended the old value." : ""
            )
        }
        if status["HasEarlierUser"] != nil {
            return (nil, " The secret's earlier user may still log in. After a leak, drop that user.")
        }
        if endPrevious { return (false, " The old value no longer works.") }
        return (works, works ? " The previous login still works; after a leak, run \(command)." : "")
    }

    /// Returns nil during an election, which the wait outlasts.
    private func rotationStatus(_ secret: SingleSecretClient, listsDependants: Bool = true) async throws -> JSONValue? {
        do throws(ClientFailure) {
            return try await secret.client.call("DescribeRotation", of: "Conclave") { json in
                json.member("SecretId", secret.id)
                json.member("ListDependants", listsDependants)
            }.successBody()
        } catch {
            guard error.isRetryable else {
                throw CommandFailure("The cluster goes on, but cannot be watched: \(error)")
            }
            return nil
        }
    }
}

extension JSONValue {
    /// Whether DescribeRotation's response shows that the rotation was abandoned, and the next one not postponed.
    fileprivate func isWithdrawn(_ token: String) -> Bool {
        let events = list("Events").drop { $0["VersionId"]?.text != token || $0["Kind"]?.text != "abandoned" }
        guard let date = events.first?["Date"]?.seconds else { return false }
        return events.count > 1 || self["NextTryDate"]?.seconds ?? .infinity <= date
    }

    fileprivate var seconds: Double? { if case .number(let number) = self { Double(number.text) } else { nil } }
}

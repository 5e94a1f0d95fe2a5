internal import AWSClient
internal import CommandLine
package import JSON

/// What keeps an owed rotation from starting.
package struct RotationObstacles: Codable, Equatable, Sendable {
    package var phrases: [String] = []
    /// Whether all of them are readers from the audit trail, which stop counting ten minutes after a rotation.
    package var areOnlyReaders = false

    package init(phrases: [String] = [], areOnlyReaders: Bool = false) {
        (self.phrases, self.areOnlyReaders) = (phrases, areOnlyReaders)
    }

    /// - Parameter status: DescribeRotation's response to a request with `ListDependants`.
    package init(status: JSONValue) {
        self.init(
            phrases: status.list("WaitsFor").compactMap(\.text), areOnlyReaders: status["WaitsOnlyForReaders"] != nil)
    }
}

/// Limits a command's wait for the end of a login, and shows what the cluster waits for.
package struct EndingWait {
    package static let defaultTimeoutSeconds = 600
    /// Lets the rotation that the last reader has delayed finish.
    private static let rotationTime = Duration.seconds(60)

    private let timeoutSeconds: Int?
    private var deadline: ContinuousClock.Instant
    private var shown = RotationObstacles()

    /// - Parameter timeoutSeconds: Nil for the default, which also outlasts the wait for readers.
    package init(timeoutSeconds: Int?) {
        self.timeoutSeconds = timeoutSeconds
        deadline = .now + .seconds(timeoutSeconds ?? Self.defaultTimeoutSeconds)
    }

    /// Prints the obstacles if they have changed. Returns false once the time is up.
    package mutating func continues(for secret: String, _ obstacles: RotationObstacles) -> Bool {
        if obstacles.areOnlyReaders, timeoutSeconds == nil { deadline = max(deadline, .now + Self.rotationTime) }
        guard .now < deadline else { return false }
        if obstacles != shown, !obstacles.phrases.isEmpty {
            FileHandles.printToStandardError("The next rotation of \(secret) waits for:\(Self.list(obstacles))")
            if shown.phrases.isEmpty {
                FileHandles.printToStandardError(
                    "If one of these is not your application, revoke its key. \(Self.forcing(secret))")
            }
        }
        shown = obstacles
        return true
    }

    /// Says what to do about a login that outlasts the command.
    package static func advice(for secret: String, _ obstacles: RotationObstacles) -> String {
        let name = secret.asShellWord
        guard !obstacles.phrases.isEmpty else {
            return
                "The cluster goes on, and 'conclave rotation show \(name)\(ConnectionFlags().suffix)' shows its state."
        }
        return "The cluster ends it by itself once it no longer waits for:\(list(obstacles))\n"
            + forcing(secret)
    }

    private static func forcing(_ secret: String) -> String {
        "To end the login now and lock them out, run 'conclave secret rotate \(secret.asShellWord) "
            + "--end-previous --force --resume\(ConnectionFlags().suffix)'."
    }

    private static func list(_ obstacles: RotationObstacles) -> String {
        obstacles.phrases.map { "\n  " + $0.asOneLine }.joined()
    }
}

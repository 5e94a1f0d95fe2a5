package import API
package import Identities
internal import NIOCore
internal import Operator
internal import Rotation
internal import State

/// A personal login that a revoked grant has covered, as `conclave access revoke` reports it.
package struct CoveredLogin: Encodable, Sendable {
    private static let countMax = 1_000

    package let name: String
    /// The cause and the remedy if the last rotation says that open sessions may remain; otherwise nil.
    package let sessionsMayRemain: String?

    package init(name: String, sessionsMayRemain: String?) {
        self.name = name
        self.sessionsMayRemain = sessionsMayRemain
    }

    /// Returns the logins whose sessions may remain first.
    ///
    /// Logins that the caller may not describe are not even counted, since the caller chooses the pattern.
    package static func all(matching pattern: SecretPattern, _ call: Call) throws(APIError) -> Reply<[Self]> {
        let list = call.services.state.component(PersonalLoginGuard.self).list
        return try call.readOffloaded { store -> [(arn: String, login: Self)] in
            try list.logins(in: call.account).filter { pattern.matches($0.name) }.map {
                let reason = try store.exposure.rotationRemark(on: $0.arn)?.sessionsMayRemain
                return ($0.arn, Self(name: $0.name, sessionsMayRemain: reason))
            }
        }.flatMap { found throws(APIError) -> Reply<[Self]> in
            guard !found.isEmpty else { return .now([]) }
            return .later(
                call.eventLoop.makeFutureWithTask {
                    let visible = await Viewer(inAccountOf: call).describableARNs(among: found.map(\.arn))
                    let logins = found.filter { visible.contains($0.arn) }.map(\.login)
                    let ordered =
                        logins.filter { $0.sessionsMayRemain != nil } + logins.filter { $0.sessionsMayRemain == nil }
                    return Array(ordered.prefix(countMax))
                })
        }
    }

    /// Returns one sentence for each reason why sessions may remain.
    package static func sessionWarnings(_ logins: some Sequence<Self>) -> [String] {
        RotationRemark.sentences(
            logins.map { RotationRemark(name: $0.name, sessionsMayRemain: $0.sessionsMayRemain, notes: []) })
    }
}

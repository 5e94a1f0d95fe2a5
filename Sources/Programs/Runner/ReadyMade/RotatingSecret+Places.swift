internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient

/// Repeats the plan's checks of how the application logs in, since values are edited later and RotateSecret makes no
/// plan. A set-up without confirmed addresses may work although it fails them, so it only gets a note.
extension RotatingSecret {
    func checkPlaces(alternates: Bool) async throws {
        let (shape, value) = (try shape, try await currentBytes())
        do throws(LoginRefusal) {
            // Only a check fails for this: the next rotation gives both members the same user of the pair.
            if invocation.isDryRun { try shape.checkUsersAgree(in: value) }
            if shape.addresses != nil { try shape.checkOtherPlaces(in: value, alternates: alternates) }
        } catch {
            throw FunctionFailure.configuration("\(error.message) \(Self.advice(for: error)).")
        }
    }

    func placesNote(for value: SecretBytes, alternates: Bool) -> String? {
        guard let shape = try? shape, shape.addresses == nil else { return nil }
        do { try shape.checkOtherPlaces(in: value, alternates: alternates) } catch {
            return "\(error.message) \(Self.advice(for: error))"
        }
        return nil
    }

    /// Returns the member `clientDefaults` of a request to ``DatabaseHelper``; nil if the client has nothing to fill in.
    func clientDefaults(in value: SecretBytes) async throws -> JSONValue? {
        let shape = try shape
        guard let defaults = try? shape.clientDefaults(in: value), defaults != ClientDefaults() else { return nil }
        let description = try await secrets.call("DescribeSecret") { $0.member("SecretId", secretID) }.json
        let flags = [
            ("omitsDatabase", defaults.omitsDatabase), ("urlOmitsDatabase", defaults.urlOmitsDatabase),
            ("mayUseSocket", defaults.mayUseSocket),
            ("isEstablished", shape.addresses == nil && description?["LastRotatedDate"] != nil),
        ]
        return .object(flags.map { JSONMember(name: $0, value: .bool($1)) })
    }

    private static func advice(for refusal: LoginRefusal) -> String {
        switch refusal.code {
        case .address:
            "If so, confirm it with --same-database of 'conclave secret rotate'; if not, name the member in --not-a-copy"
        case .value where !refusal.members.isEmpty:
            "If it is not for this login, name it in --not-a-copy of 'conclave secret rotate'"
        default: "Then run 'conclave rotation check' again"
        }
    }
}

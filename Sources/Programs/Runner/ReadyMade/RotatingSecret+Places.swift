internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient

/// Repeats the plan's checks of how the application logs in, since values are edited later and RotateSecret makes no
/// plan. They fail no step, since nothing may hold the answer to a leak: the node holds other rotations instead.
extension RotatingSecret {
    private static let comparedVersionCount = 10

    func checkPlaces(alternates: Bool) async throws {
        let (shape, value) = (try shape, try await currentBytes())
        do throws(LoginRefusal) {
            try shape.checkUsersAgree(in: value)
            // A set-up without confirmed addresses may work although it fails this, so it only gets a note.
            if shape.addresses != nil { try shape.checkOtherPlaces(in: value, alternates: alternates) }
        } catch {
            throw FunctionFailure.configuration("\(error.message) \(Self.advice(for: error)).")
        }
    }

    func placesNote(for value: SecretBytes, alternates: Bool) -> String? {
        guard let shape = try? shape else { return nil }
        do { try shape.checkOtherPlaces(in: value, alternates: alternates) } catch {
            return "\(error.message) \(Self.advice(for: error))"
        }
        return nil
    }

    /// Returns the member `clientDefaults` of a request to ``DatabaseHelper``; nil if the client has nothing to fill in.
    func clientDefaults(in value: SecretBytes) async throws -> JSONValue? {
        let shape = try shape
        guard let defaults = try? shape.clientDefaults(in: value), defaults != ClientDefaults() else { return nil }
        let flags = [
            ("omitsDatabase", defaults.omitsDatabase), ("urlOmitsDatabase", defaults.urlOmitsDatabase),
            ("mayUseSocket", defaults.mayUseSocket),
            ("isEstablished", try await isEstablished(defaults, shape)),
        ]
        return .object(flags.map { JSONMember(name: $0, value: .bool($1)) })
    }

    /// Whether rotations have run with these defaults. A login that named its database lately has lost it by an edit.
    private func isEstablished(_ defaults: ClientDefaults, _ shape: LoginShape) async throws -> Bool {
        guard shape.addresses == nil,
            try await secrets.call("DescribeSecret", { $0.member("SecretId", secretID) }).json?["LastRotatedDate"]
                != nil
        else { return false }
        guard defaults.omitsDatabase else { return true }
        return try await !newestValues { $0.count >= Self.comparedVersionCount }.contains {
            (try? shape.clientDefaults(in: $0))?.omitsDatabase == false
        }
    }

    /// Fails if a URL member at an unconfirmed address refuses the login that rotations have written into it. An address
    /// that does not answer proves nothing, and ends the test, since each one costs a timeout.
    func checkUnconfirmedAddresses(in value: SecretBytes, logIn: (DatabaseLogin) async throws -> Void) async throws {
        for (name, login) in try shape.loginsAtUnconfirmedAddresses(in: value) {
            do { try await logIn(login) } catch let failure as FunctionFailure {
                guard failure.isWrongPassword else { return }
                throw FunctionFailure.configuration(
                    "The server of the member \(name) refuses its password, so it is not the database that rotates. Store "
                        + "that server's own password there, and name the member in --not-a-copy of 'conclave secret rotate'."
                )
            }
        }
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

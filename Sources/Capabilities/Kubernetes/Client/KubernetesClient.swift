internal import Access
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import HTTPClient
internal import Keyring
internal import NIOCore
internal import Telemetry

/// Calls the Kubernetes API server as the pod's service account, for objects in the release's namespace.
struct KubernetesClient: Sendable {
    enum Kind: String {
        /// A PersistentVolumeClaim.
        case claim = "persistentvolumeclaims"
        case configMap = "configmaps"
        case secret = "secrets"
        case statefulSet = "statefulsets"
    }

    private enum Method: String { case get, post, patch }
    private struct Status: Decodable { let message: String }

    let plan: ChartPlan

    /// Returns the object as JSON, or nil if it does not exist.
    func get(_ kind: Kind, _ name: String) async throws -> SecretBytes? {
        try await send(.get, "\(path(kind))/\(name)", ByteBuffer(), nilOnStatus: 404)
    }

    func read<Object: Decodable>(_ type: Object.Type, _ kind: Kind, _ name: String) async throws -> Object {
        guard let json = try await get(kind, name) else {
            throw ClientFailure("\(kind.rawValue)/\(name) is missing; run 'helm upgrade'")
        }
        return try JSONDecoder().decode(type, from: json.withUnsafeBytes { Data($0) })
    }

    /// Creates the object, unless one with that name already exists.
    func create(_ kind: Kind, _ object: ByteBuffer) async throws {
        _ = try await send(.post, path(kind), object, nilOnStatus: 409)
    }

    /// - Parameter patch: A JSON merge patch (RFC 7386).
    /// - Returns: False if the patch names a `resourceVersion`, and the object has changed since.
    func patch(_ kind: Kind, _ name: String, _ patch: some Encodable) async throws -> Bool {
        try await send(
            .patch, "\(path(kind))/\(name)", ByteBuffer(bytes: try JSONEncoder().encode(patch)), nilOnStatus: 409)
            != nil
    }

    /// The issuer URL that Kubernetes puts in service account tokens.
    func issuer() throws -> String {
        // The pod's own token may have several audiences, as on k3s and AKS, so it is not parsed as a full web identity
        // token.
        guard let issuer = WebIdentityToken.issuer(of: try token()), issuer.hasPrefix("https://") else {
            throw ClientFailure(
                "the tokens of this Kubernetes cannot serve as web identities: their issuer is not an https URL")
        }
        return issuer
    }

    private func path(_ kind: Kind) -> String {
        "\(kind == .statefulSet ? "/apis/apps/v1" : "/api/v1")/namespaces/\(plan.namespace)/\(kind.rawValue)"
    }

    /// Reads the token anew for each call, because Kubernetes replaces it every few minutes.
    private func token() throws -> String {
        try PrivateFile.readText(plan.credentials + "/token").unwipedString.trimmed
    }

    private func send(_ method: Method, _ path: String, _ body: ByteBuffer, nilOnStatus nilStatus: Int) async throws
        -> SecretBytes?
    {
        let endpoint = try RawSetting(text: plan.server, origin: EnvironmentVariables.kubernetes).parse(
            APIEndpoint.parse)
        let headers = [
            ("host", endpoint.hostHeader), ("authorization", "Bearer \(try token())"), ("accept", "application/json"),
            ("user-agent", "conclave"),
            ("content-type", method == .patch ? "application/merge-patch+json" : "application/json"),
        ]
        let tls = ClientTLS(
            caPath: plan.credentials + "/ca.crt",
            unknownCAAdvice: "is the ConfigMap kube-root-ca.crt that of this API server?")
        let connection = try await HTTPSConnection.open(endpoint, tls: tls, responseTimeout: .seconds(5))
        // A connection that fails closes itself.
        let answer =
            switch method {
            case .get: try await connection.get(path, headers: headers)
            case .post: try await connection.post(path, headers: headers, body: body)
            case .patch: try await connection.patch(path, headers: headers, body: body)
            }
        await connection.close()
        if (200..<300).contains(answer.status) { return answer.body }
        if answer.status == nilStatus { return nil }
        let errorBody = try? JSONDecoder().decode(Status.self, from: answer.body.withUnsafeBytes { Data($0) })
        throw ClientFailure(
            "Kubernetes refuses to \(method.rawValue) \(path) with status \(answer.status)"
                + (errorBody.map { ": \($0.message)" } ?? ""))
    }
}

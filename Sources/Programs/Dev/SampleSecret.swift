internal import AWSClient
internal import FoundationEssentials
internal import HTTPClient
internal import JSON

/// The sample secret that a new cluster gets, so that there is something to read.
enum SampleSecret {
    static let name = "conclave/hello"

    static func store(
        at endpoint: APIEndpoint, caFile: String, as credentials: AccessCredentials, region: String
    ) async throws {
        let connection = try await HTTPSConnection.open(endpoint, caFile: caFile)
        let result: Result<SecretsAnswer, ClientFailure>
        do throws(ClientFailure) {
            let answer = try await connection.call("CreateSecret", as: credentials, region: region) { json in
                json.member("Name", name)
                json.member("SecretString", "Hello from Conclave")
                json.member("ClientRequestToken", UUID().uuidString.lowercased())
            }
            result = .success(answer)
        } catch { result = .failure(error) }
        await connection.close()
        let answer = try result.get()
        guard answer.status == 200 else {
            throw ClientFailure(status: answer.status, code: answer.code, message: answer.message)
        }
    }
}

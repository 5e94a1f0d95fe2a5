import Foundation

@testable import HTTPServer

/// An HTTP response from the API.
struct TestAnswer: Sendable {
    var status: Int
    var contentType: String
    var headers: [HTTPHeader] = []
    var body: String
    /// Whether the request was unauthenticated, which counts toward throttling its connection.
    var isUnauthenticated = false

    /// The parsed body, or empty if it is not a JSON object.
    var json: [String: Any] { (try? JSONSerialization.jsonObject(with: Data(body.utf8))) as? [String: Any] ?? [:] }
    func string(_ name: String) -> String? { json[name] as? String }
    func list(_ name: String) -> [[String: Any]] { json[name] as? [[String: Any]] ?? [] }
    var names: Set<String> { Set(json.keys) }

    /// The answer parsed as a JSON error.
    var refusal: TestRefusal {
        let message = string("Message")
        let other = string("message")
        return TestRefusal(
            status: status, type: string("__type") ?? "",
            message: message == other ? message : "\(json): the spellings differ")
    }
}

/// An error response. On the wire, its text appears under both `Message` and `message`.
struct TestRefusal: Equatable, Sendable, CustomStringConvertible {
    var status = 400
    var type: String
    var message: String?

    static func service(_ type: String, _ message: String) -> TestRefusal { TestRefusal(type: type, message: message) }
    static func validation(_ message: String) -> TestRefusal { service("ValidationException", message) }
    static func serialization(_ message: String? = nil) -> TestRefusal {
        TestRefusal(type: "SerializationException", message: message)
    }
    /// An error without a message.
    static func bare(_ type: String) -> TestRefusal { TestRefusal(type: type) }

    static let notFound = TestRefusal.service(
        "ResourceNotFoundException", "Secrets Manager can't find the specified secret.")
    static let invalidName = TestRefusal.validation(
        "Invalid name. Must be a valid name containing alphanumeric characters, or any of the following: -/_+=.@!")
    static let markedForDeletion = TestRefusal.service(
        "InvalidRequestException", "You can't perform this operation on the secret because it was marked for deletion.")
    static let nextToken = TestRefusal.service("InvalidNextTokenException", "The pagination token is no longer valid.")
    static func parameter(_ message: String) -> TestRefusal { service("InvalidParameterException", message) }
    static func request(_ message: String) -> TestRefusal { service("InvalidRequestException", message) }
    static func malformedPolicy(_ message: String) -> TestRefusal {
        service("MalformedPolicyDocumentException", message)
    }

    var description: String { "\(status) \(type): \(message ?? "(no text)")" }
}

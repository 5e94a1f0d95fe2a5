import Foundation

func newToken() -> String { UUID().uuidString.lowercased() }

func jsonText(_ members: [String: any Sendable]) -> String {
    guard let data = try? JSONSerialization.data(withJSONObject: members) else {
        preconditionFailure("tests build valid JSON")
    }
    return String(decoding: data, as: UTF8.self)
}

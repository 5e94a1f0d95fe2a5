import Foundation
import Testing

@testable import Node

@Suite("A node's answer to a verification")
struct VerificationAnswerTests {
    @Test("both releases read each other's answers", arguments: [VerificationResult.passed, .damaged(cause: "c")])
    func compatibility(result: VerificationResult) throws {
        let new = try JSONEncoder().encode(VerificationAnswer(result: result, repairedFiles: ["log"]))
        #expect(try JSONDecoder().decode(VerificationResult.self, from: new) == result)
        #expect(try JSONDecoder().decode(VerificationAnswer.self, from: new).repairedFiles == ["log"])
        #expect(try JSONDecoder().decode(VerificationAnswer.self, from: JSONEncoder().encode(result)).result == result)
    }
}

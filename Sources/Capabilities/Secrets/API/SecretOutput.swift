package import API
package import JSON
package import State

/// The input of operations that take only a `SecretId`.
package struct SecretIDInput: SecretInput {
    package let secretID: String

    package init(reading members: inout Members) {
        secretID = members.required("SecretId", Shapes.secretID)
    }
}

extension SecretAnswer {
    /// - Throws: AWS's error for a command that was refused.
    package init(_ outcome: Outcome) throws(APIError) {
        if case .failed(let failure) = outcome { throw APIError(failure) }
        guard let answer = outcome.secretAnswer else { throw .internalFailure }
        self = answer
    }
}

/// ARN and Name, the entire response of many operations.
package struct SecretOutput: OutputStructure {
    package let arn: String
    let name: String

    package init(_ arn: SecretARN) {
        self.arn = arn.description
        name = arn.name.rawValue
    }

    /// For commands that answer with ARN and name.
    package init(_ outcome: Outcome) throws(APIError) {
        guard case .secret(let arn) = try SecretAnswer(outcome) else { throw .internalFailure }
        self.init(arn)
    }

    package func write(to json: inout JSONWriter) {
        json.member("ARN", arn)
        json.member("Name", name)
    }
}

extension JSONWriter {
    /// Writes the labels of a version as an array.
    package mutating func member(_ name: StaticString, texts labels: [StagingLabel]) {
        self.name(name)
        beginArray()
        for label in labels { string(label.rawValue) }
        endArray()
    }
}
